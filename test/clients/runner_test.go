package clients

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/badnode"
	"lockd/test/real"
)

var binaries real.Binaries

// drivers is the folder that install.sh has filled.
var drivers = os.Getenv("LOCKD_DRIVERS")

// python is the interpreter that has pip, pytest and the other packages that the tests need.
var python = cmp.Or(os.Getenv("TEST_PYTHON"), "/usr/bin/python3")

func TestMain(m *testing.M) {
	binaries = real.Binaries(os.Getenv(ownNetworkVariable))
	if drivers == "" || binaries != "" {
		os.Exit(m.Run())
	}
	real.KeepDataInMemory()
	os.Exit(real.BuildAndRun(m, &binaries, false))
}

const (
	// patience limits each wait. It is far below longTTL, in seconds, so that no expiry can do what a scenario
	// expects of the client.
	patience = 40 * time.Second
	longTTL  = 300
	// measuredTTL is the TTL that the times of the fault tests and of the comparison assume.
	measuredTTL = 15 * time.Second
	// keepalivePeriod is the time between two keepalives with that TTL or a longer one.
	keepalivePeriod = 5 * time.Second
)

var languages = []struct {
	name    string
	command []string
}{
	{"Go", []string{"./driver"}},
	{"Python", []string{python, "driver.py"}},
	{"TypeScript", []string{"node", "driver.mjs"}},
	{"Java", java},
}

// The JVM decodes its arguments by the locale, and cannot handle a signal that its parent ignores.
var java = []string{"env", "--default-signal=INT", "LC_ALL=C.UTF-8", "java", "@java/driver.args"}

func TestAllClientsKeepTheSamePromises(t *testing.T) {
	needDrivers(t)
	results := make([][]string, len(scenarios))
	t.Cleanup(func() {
		fmt.Println("| scenario | Go | Python | TypeScript | Java |\n|---|---|---|---|---|")
		for i, s := range scenarios {
			fmt.Printf("| %s | %s |\n", s.name, strings.Join(results[i], " | "))
		}
	})
	for i, s := range scenarios {
		results[i] = make([]string, len(languages))
		for j, language := range languages {
			t.Run(s.name+"/"+language.name, func(t *testing.T) {
				t.Parallel()
				t.Cleanup(func() { results[i][j] = map[bool]string{false: "pass", true: "FAIL"}[t.Failed()] })
				x := newTrial(t, language.command, s.closed)
				x.language = language.name
				s.run(x)
			})
		}
	}
}

func needDrivers(t *testing.T) {
	if drivers == "" {
		t.Skip("this test needs the installed clients: run 'make clients'")
	}
}

// trial is one scenario in one language, with a cluster of its own.
type trial struct {
	*testing.T
	*real.Cluster
	language string
	command  []string
	// dir has the drivers, if they are not those of this clone.
	dir string
	// env has the variables of the next driver. Later ones win.
	env   []string
	admin *client.Client
}

func newTrial(t *testing.T, command []string, closed bool) *trial {
	x, config := &trial{T: t, command: command}, client.Config{PlainHTTP: true}
	if closed {
		x.Cluster, config.Credentials = real.NewClosed(t, binaries, 3), real.Credentials()
		x.ServeTLS()
	} else {
		x.Cluster = real.New(t, binaries, 3)
	}
	x.StartAll()
	x.connect(config)
	return x
}

// connect gives all addresses to the drivers and to admin.
func (x *trial) connect(config client.Config) {
	x.env, config.Addrs = []string{"PYTHONPATH=site", "LOCKD_ADDR=" + x.URLs()}, client.SplitAddrs(x.URLs())
	var err error
	x.admin, err = client.New(config)
	x.must(err)
	x.Cleanup(func() { _ = x.admin.Close(x.Context()) }) // which is done: the cluster may be dead
}

func (x *trial) must(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}

// job tells a driver what to lock. Times are seconds. With Limit, the name is a key.
type job struct {
	Names                   []string
	Reason, Run             string
	Shared, Tree, Latest    bool
	Limit, Workers          int
	TTL, LockDelay, MinHold float64
	Wait                    *float64 `json:",omitempty"`
	// Console makes the driver read steps instead.
	Console bool
}

// name is what a job locks unless it says otherwise.
const name = "prod/db"

type driver struct {
	x     *trial
	cmd   *exec.Cmd
	in    io.WriteCloser
	out   *os.File
	lines *bufio.Scanner
}

func (x *trial) start(j job) *driver {
	if j.TTL = cmp.Or(j.TTL, longTTL); j.Names == nil {
		j.Names = []string{name}
	}
	text, err := json.Marshal(j)
	x.must(err)
	cmd := exec.CommandContext(x.Context(), x.command[0], slices.Concat(x.command[1:], []string{string(text)})...)
	cmd.Dir, cmd.Stderr = cmp.Or(x.dir, drivers), x.Output()
	// No driver needs the machine's extra CAs, and Node.js would parse them at each start.
	cmd.Env = slices.Concat(os.Environ(), []string{"NODE_EXTRA_CA_CERTS="}, x.env)
	in, err := cmd.StdinPipe()
	x.must(err)
	out, err := cmd.StdoutPipe()
	x.must(err)
	x.must(cmd.Start())
	x.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	return &driver{x, cmd, in, out.(*os.File), bufio.NewScanner(out)}
}

// hold starts a driver and waits until it has the lock.
func (x *trial) hold(j job) *driver {
	x.Helper()
	d := x.start(j)
	d.want("held .*")
	return d
}

// next returns the driver's next line, or "exit" after the last.
func (d *driver) next() string {
	d.x.Helper()
	d.x.must(d.out.SetReadDeadline(time.Now().Add(patience)))
	if !d.lines.Scan() {
		d.x.must(d.lines.Err())
		return "exit"
	}
	return d.lines.Text()
}

func (d *driver) want(pattern string) {
	d.x.Helper()
	if line := d.next(); !regexp.MustCompile("^(" + pattern + ")$").MatchString(line) {
		d.x.Fatalf("the driver says %q, want %q", line, pattern)
	}
}

func (d *driver) tell(line string) *driver {
	_, err := fmt.Fprintln(d.in, line)
	d.x.must(err)
	return d
}

func (d *driver) signal(s os.Signal) { d.x.must(d.cmd.Process.Signal(s)) }

// await waits until name has that many holders and waiting requests.
func (x *trial) await(holders, waiters int) (state *api.LockState) {
	x.Helper()
	x.Await(patience, fmt.Sprintf("%d hold and %d wait", holders, waiters), func() bool {
		var err error
		state, err = x.admin.LockGet(x.Context(), name)
		return err == nil && len(state.Holders) == holders && len(state.Waiters) == waiters
	})
	return state
}

// useProxy gives the next drivers one address, of a proxy before the leader.
func (x *trial) useProxy(serve func(node http.Handler, w http.ResponseWriter, r *http.Request)) {
	x.env = append(x.env, "LOCKD_ADDR="+badnode.Proxy(serve)(x.T, x.Leader().URL))
}
