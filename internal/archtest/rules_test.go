package archtest

// layer says what a package may import. Its tests may import anything.
type layer struct {
	// inside lists the allowed packages of this module.
	inside []string
	// outside lists the allowed packages of other modules, with all below them.
	outside []string
	// never lists the forbidden packages of the standard library.
	never []string
}

const (
	hclog      = "github.com/hashicorp/go-hclog"
	raft       = "github.com/hashicorp/raft"
	jsonSchema = "github.com/santhosh-tekuri/jsonschema/v6"
	cli        = "github.com/urfave/cli/v2"
	yaml       = "go.yaml.in/yaml/v4"
	prom       = "github.com/prometheus"
	xsys       = "golang.org/x/sys"

	applyguard = "internal/applyguard"
	atomicfile = "internal/atomicfile"
	attributes = "internal/attributes"
	backup     = "internal/backup"
	cilog      = "internal/cilog"
	coalesce   = "internal/coalesce"
	turns      = "internal/turns"
	clusterid  = "internal/clusterid"
	clusterkey = "internal/clusterkey"
	lasterror  = "internal/lasterror"
	duration   = "internal/duration"
	hostname   = "internal/hostname"
	joblease   = "internal/joblease"
	memberid   = "internal/memberid"
	waitgroup  = "internal/waitgroup"
	patience   = "internal/patience"
	refusal    = "internal/refusal"
	secret     = "internal/secret"
	setaside   = "internal/setaside"
	socket     = "internal/unixsocket"
	textfile   = "internal/textfile"
	ttl        = "internal/ttl"
	usertoken  = "internal/usertoken"
)

// chans may be imported by each layer that may know package context.
const chans = "internal/chans"

// ctl is the folder of the packages of lockctl. Each imports only those whose rows follow its own.
const ctl = "cmd/lockctl/internal/"

// nondeterminism lists the standard packages whose results differ between
// replicas or runs.
var nondeterminism = []string{"math/rand", "math/rand/v2", "crypto/rand", "hash/maphash"}

// layers holds one row for each package with a rule. A package without a row
// follows the row of the nearest package above it, and may be imported from there.
var layers = map[string]layer{
	"gate": {
		inside:  []string{ttl},
		outside: []string{"golang.org/x/text/unicode/norm"},
		never: append([]string{"sync", "sync/atomic", "log", "log/slog", "os", "net", "net/http",
			"encoding/json", "context", "runtime"}, nondeterminism...),
	},
	joblease: {inside: []string{ttl}},
	"fsm": {
		inside:  []string{"gate", memberid, "internal/twocores"},
		outside: []string{raft, hclog, "google.golang.org/protobuf/encoding/protowire"},
		never:   append([]string{"net/http", "encoding/json", "log", "log/slog", "os"}, nondeterminism...),
	},
	applyguard: {inside: []string{"fsm", "fsm/access", "gate"}, outside: []string{raft},
		never: []string{"net", "os", "log", "log/slog"}},
	"cluster": {
		inside: []string{
			"fsm", "fsm/access", "fsm/membership", "gate", "internal/limiter", applyguard, coalesce, memberid, waitgroup,
			lasterror,
		},
		outside: []string{raft, hclog},
		never:   []string{"net/http", "log", "log/slog"},
	},
	// These parts of a node work without raft, and without the other parts.
	"cluster/internal/batcher": {inside: []string{"cluster/internal/env", "fsm", "gate"},
		never: []string{"net", "os", "log", "log/slog"}},
	"cluster/internal/events": {inside: []string{"cluster/internal/env", "fsm", "gate"}},

	"cluster/internal/env": {inside: []string{"gate", waitgroup}, outside: []string{raft, hclog},
		never: []string{"net", "os", "log", "log/slog"}},
	"cluster/internal/election": {outside: []string{raft, hclog}, never: []string{"net", "os", "log", "log/slog"}},
	"cluster/internal/votestore": {inside: []string{"cluster/raftstore"}, outside: []string{raft},
		never: []string{"net", "os", "log", "log/slog"}},

	"cluster/internal/parallelwrite": {outside: []string{raft}, never: []string{"net", "os", "log", "log/slog"}},
	"cluster/raftstore": {
		inside:  []string{"cluster/datadir", atomicfile, setaside},
		outside: []string{raft, "github.com/hashicorp/raft-boltdb/v2", "github.com/hashicorp/raft-wal", "go.etcd.io/bbolt", hclog, xsys},
		never:   []string{"net", "log", "log/slog"},
	},
	"cluster/datadir": {inside: []string{atomicfile, setaside}, outside: []string{hclog, xsys},
		never: []string{"net", "log", "log/slog"}},
	"cluster/internal/quiesce":   {inside: []string{coalesce}, outside: []string{raft}, never: []string{"net", "os", "log", "log/slog"}},
	"cluster/internal/readindex": {outside: []string{raft}, never: []string{"net", "os", "log", "log/slog"}},
	"cluster/timekeeper":         {inside: []string{"gate"}, never: []string{"sync", "net", "os", "log", "log/slog"}},
	"internal/othercluster": {
		inside: []string{atomicfile, clusterid}, never: []string{"net", "log", "log/slog"},
	},
	"transport/peer": {
		inside: []string{"cluster", "internal/limiter", atomicfile, clusterid, clusterkey, coalesce, memberid, turns,
			lasterror, patience, waitgroup, "internal/othercluster"},
		outside: []string{raft, hclog, xsys},
		never:   []string{"net/http", "log", "log/slog"},
	},
	"transport/httpapi": {
		inside: []string{
			"api", "cluster", "fsm/access", "fsm/membership", "gate", "web", backup, cilog, hostname, memberid,
			usertoken, waitgroup,
		},
		outside: []string{hclog, prom},
		never:   []string{"log/slog"},
	},
	"transport/httpapi/internal/admission": {
		inside:  []string{"api", "gate", "internal/limiter", turns},
		outside: []string{hclog, prom, "golang.org/x/time/rate"},
		never:   []string{"log", "log/slog"},
	},
	"transport/httpapi/internal/operation": {
		inside: []string{"api", "cluster", "fsm/access", "gate", attributes, cilog, refusal,
			"transport/httpapi/internal/admission", "transport/httpapi/internal/problem",
			"transport/httpapi/internal/readmodel"},
		never: []string{"log", "log/slog"},
	},
	"transport/httpapi/internal/problem": {inside: []string{"api", "fsm/access", "gate"}, never: []string{"net/http"}},
	"transport/httpapi/internal/readmodel": {
		inside: []string{"api", "fsm/access", "gate", attributes, memberid, "transport/httpapi/internal/problem"},
		never:  []string{"context", "net", "net/http", "os", "sync", "log", "log/slog"},
	},
	"transport/httpapi/internal/stream": {
		inside: []string{"api", "cluster", "gate", waitgroup, "transport/httpapi/internal/admission",
			"transport/httpapi/internal/operation", "transport/httpapi/internal/problem",
			"transport/httpapi/internal/readmodel"},
		outside: []string{hclog, prom, "github.com/coder/websocket"},
		never:   []string{"log", "log/slog"},
	},
	"transport/httpapi/httpapitest": {
		inside:  []string{"api"},
		outside: []string{jsonSchema, yaml},
	},
	"metrics": {inside: []string{"api", "cluster", "fsm", "gate", memberid}, outside: []string{prom}},
	"web":     {never: []string{"net/http"}},
	cilog:     {never: []string{"net", "os", "log", "log/slog"}},
	hostname:  {never: []string{"os", "log", "log/slog"}},
	secret:    {never: []string{"net", "os", "log", "log/slog"}},
	textfile: {
		outside: []string{"golang.org/x/text/encoding/unicode", "golang.org/x/text/transform"},
		never:   []string{"net", "log", "log/slog"},
	},
	"api": {
		inside: []string{duration, secret},
		never:  []string{"net/http", "os", "log"}, // it needs log/slog to hide its secrets from a logger
	},
	"client": {
		inside:  []string{"api", hostname, joblease, patience, refusal, secret, socket, textfile, usertoken, waitgroup},
		outside: []string{"github.com/coder/websocket", "golang.org/x/text/unicode/norm", xsys},
		never:   []string{"log"},
	},
	"cmd/lockctl": {inside: []string{"internal/buildinfo"}, outside: []string{cli}, never: []string{"log"}},

	ctl + "cmd/job":      family(ctl+"request", ctl+"run", ctl+"ssh", ctl+"fence", ctl+"supervise", joblease),
	ctl + "cmd/lock":     family(ctl+"request", ctl+"why", ctl+"supervise", joblease),
	ctl + "cmd/stop":     family(),
	ctl + "cmd/inspect":  family(ctl + "why"),
	ctl + "cmd/resource": family(ctl+"inventory", ctl+"why", duration, textfile),
	ctl + "cmd/operate":  family(atomicfile, backup),
	ctl + "cmd/user":     family(ctl+"credentials", ctl+"lazyregexp", "internal/auditlog", textfile),

	ctl + "request": {
		inside:  []string{"api", "client", ctl + "cmdutil", ctl + "advice", ctl + "render", ctl + "locks", ctl + "exit"},
		outside: []string{cli},
		never:   []string{"log"},
	},
	ctl + "cmdutil": {
		inside: []string{"api", "client", ctl + "cmdline", ctl + "credentials", ctl + "run", ctl + "health",
			ctl + "advice", ctl + "lockenv", ctl + "render", ctl + "locks", ctl + "exit", patience, socket},
		outside: []string{cli},
		never:   []string{"log"},
	},
	ctl + "cmdline": {
		inside: []string{ctl + "advice", ctl + "render", ctl + "exit", ctl + "lazyregexp", ctl + "locks",
			duration, textfile},
		outside: []string{cli, "golang.org/x/term", xsys},
		never:   []string{"log"},
	},
	ctl + "credentials": {inside: []string{"api", atomicfile, textfile}, never: []string{"log"}},
	ctl + "inventory": {
		inside:  []string{"api", "gate", ctl + "lazyregexp", duration},
		outside: []string{"go.yaml.in/yaml/v4"},
		never:   []string{"log"},
	},
	ctl + "lazyregexp": {never: []string{"log", "net"}},
	ctl + "run": {
		inside: []string{"api", "client", ctl + "why", ctl + "advice", ctl + "lockenv", ctl + "supervise",
			ctl + "render", ctl + "locks", ctl + "exit", joblease, patience},
		outside: []string{xsys},
		never:   []string{"log"},
	},
	ctl + "fence": {
		inside:  []string{ctl + "advice", ctl + "supervise", ctl + "render", ctl + "exit", atomicfile},
		outside: []string{xsys},
		never:   []string{"log", "net"},
	},
	ctl + "ssh": {inside: []string{ctl + "lockenv", ctl + "render", ctl + "exit"}, never: []string{"log", "net"}},
	ctl + "why": {
		inside: []string{"api", "client", ctl + "advice", ctl + "render", ctl + "locks"}, never: []string{"log"},
	},
	ctl + "health": {
		inside: []string{"api", "client", ctl + "render", ctl + "exit", hostname}, never: []string{"log"},
	},
	ctl + "advice": {
		outside: []string{"github.com/xrash/smetrics"},
		inside:  []string{"api", "client", ctl + "render", ctl + "locks", ctl + "exit", "fsm/access", refusal},
		never:   []string{"log"},
	},
	ctl + "lockenv": {
		inside: []string{"api", "client", ctl + "supervise", ctl + "render", ctl + "locks", ctl + "exit"},
		never:  []string{"log"},
	},
	ctl + "render": {
		inside:  []string{"api", "client", ctl + "locks", ctl + "lazyregexp", cilog, refusal},
		outside: []string{"github.com/mattn/go-runewidth", "golang.org/x/term"},
		never:   []string{"log"},
	},
	ctl + "locks": {
		inside: []string{"api", "client"}, outside: []string{"golang.org/x/text/unicode/norm"}, never: []string{"log"},
	},
	ctl + "supervise": {
		inside: []string{ctl + "exit"}, outside: []string{"golang.org/x/term", xsys}, never: []string{"log"},
	},
	ctl + "exit": {inside: []string{"api", "client"}, outside: []string{xsys}, never: []string{"log"}},
	"cmd/lockd": {
		inside:  []string{"internal/buildinfo", "cluster/datadir", clusterkey, memberid, secret, textfile},
		outside: []string{cli},
		never:   []string{"net", "net/http", "log/slog"},
	},
	"cmd/lockd/internal/config": {
		inside: []string{"cluster", "cluster/datadir", "transport/peer/bootstrap", duration, hostname, memberid,
			secret, textfile},
		outside: []string{cli, yaml, hclog},
		never:   []string{"net/http", "os/exec", "syscall", "log/slog"},
	},
	"cmd/lockd/internal/enroll": {
		inside: []string{"cmd/lockd/internal/config", "cluster", "cluster/datadir", "fsm", "gate", "transport/peer",
			"transport/peer/addressbook", "transport/peer/bootstrap", backup, clusterid, clusterkey, memberid,
			"cmd/lockd/internal/host", "cluster/raftstore", "fsm/access", "internal/buildinfo", applyguard, setaside},
		outside: []string{raft, hclog},
		never:   []string{"net/http", "os/exec", "log/slog"},
	},
	"cmd/lockd/internal/daemon": {
		inside: []string{"cmd/lockd/internal/config", "cmd/lockd/internal/enroll", "cmd/lockd/internal/memory",
			"api", "cluster", "cluster/datadir", "fsm", "fsm/access", "fsm/membership", "gate", "internal/auditlog",
			"internal/logdedupe", "metrics", "transport/httpapi", "transport/peer",
			"transport/peer/addressbook", "transport/peer/bootstrap", "transport/peer/clonecheck",
			"internal/othercluster",
			"cmd/lockd/internal/host", applyguard, attributes, clusterid, clusterkey, hostname, lasterror, memberid,
			socket, textfile},
		outside: []string{hclog, prom, xsys, "github.com/coreos/go-systemd/v22/daemon"},
		never:   []string{"os/exec", "log/slog"},
	},
	"cmd/lockd/internal/host": {
		inside:  []string{"cmd/lockd/internal/config", "cluster/datadir", "internal/auditlog", socket},
		outside: []string{xsys}, never: []string{"net/http", "log/slog"},
	},
	"cmd/lockd/internal/service": {
		inside: []string{"api", "client", "cmd/lockd/internal/config", "cmd/lockd/internal/host", "cluster/datadir",
			"gate", socket},
		never: []string{"log/slog"},
	},
	"cmd/lockd/internal/memory":    {inside: []string{"cluster"}, never: []string{"net", "log/slog"}},
	"cmd/lockd/internal/logwriter": {inside: []string{lasterror}, never: []string{"net", "log/slog"}},
}

// family is the layer of a package of lockctl's commands. No family may be among more.
func family(more ...string) layer {
	return layer{
		inside: append(more, "api", "client", ctl+"cmdutil", ctl+"cmdline", ctl+"health", ctl+"advice", ctl+"lockenv",
			ctl+"render", ctl+"locks", ctl+"exit"),
		outside: []string{cli, "github.com/mattn/go-runewidth", "golang.org/x/term", xsys},
		never:   []string{"log"},
	}
}

// deterministic lists the packages that must give the same result on every replica.
// Packages below them follow the same rule.
var deterministic = []string{"gate", "fsm"}

// clockCalls are the functions of package time that read or wait for a clock.
var clockCalls = map[string]bool{
	"Now": true, "Since": true, "Until": true, "Sleep": true, "After": true,
	"AfterFunc": true, "Tick": true, "NewTimer": true, "NewTicker": true,
}

// anyOrder marks a range over a map whose result does not depend on the order. The
// rest of the comment says why.
const anyOrder = "//archtest:any-order "

const (
	maxFunctionLines = 70
	maxFileLines     = 700
)
