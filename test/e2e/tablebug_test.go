package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/test/real"
)

func TestABugInTheTableIsNotTheEndOfACluster(t *testing.T) {
	build := buildWithBugs(t) // before t.Parallel, so that the compiler starves no other test's nodes
	t.Parallel()
	for name, test := range map[string]func(*testing.T, buggyBuild){
		"the advice brings three nodes back":  adviceBringsThreeNodesBack,
		"a healthy majority keeps its data":   healthyMajorityKeepsItsData,
		"a change of users is dropped":        changeOfUsersIsDropped,
		"recover warns of an expiry":          recoverWarnsOfAnExpiry,
		"left-over work needs another build":  leftOverWorkNeedsAnotherBuild,
		"a cluster that cannot start is kept": clusterThatCannotStartIsKept,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, build)
		})
	}
}

// printed returns the words of the first group of pattern in the log of n.
func printed(t *testing.T, n *real.Node, pattern string) []string {
	t.Helper()
	log, _ := os.ReadFile(n.Log)
	match := regexp.MustCompile(pattern).FindSubmatch(log)
	if match == nil {
		t.Fatalf("%s has not printed %s", n.Name, pattern)
	}
	return strings.Fields(string(match[1]))
}

// exitsAt waits until n has exited at the work that matches the pattern. It returns the entry's index.
func exitsAt(t *testing.T, n *real.Node, work string) string {
	t.Helper()
	if code := n.ExitCode(); code != 1 || !n.Said("plantedBug") {
		t.Fatalf("%s: exit code %d, want 1 and the stack of the bug", n.Name, code)
	}
	log, _ := os.ReadFile(n.Log)
	if _, after, _ := strings.Cut(string(log), "cannot apply log entry"); strings.Contains(after, "lockd: stopping") {
		t.Errorf("%s has begun a graceful stop with a half-changed table", n.Name)
	}
	return printed(t, n, `\nlockd: cannot apply log entry (\d+) .*`+work+`.*index out of range.*'lockd recover'`)[0]
}

// sendPoison sends the acquire that hits the bug. A node that exits may not respond.
func sendPoison(k *caller) {
	_, _ = k.attempt(http.MethodPost, "/v1/keys/acquire", api.KeyAcquire{Key: "bad", Persistent: true, RunID: "poison"})
}

// plannedFlags runs recover without flags, and returns those that the plan asks for.
func plannedFlags(t *testing.T, n *real.Node, words string) []string {
	t.Helper()
	endsWith(t, n, 0, words, "recover")
	return printed(t, n, `To continue, add (.*)\.\n`)
}

func wantHolder(t *testing.T, k *caller, key string, token uint64) {
	t.Helper()
	if holders := k.key(key).Holders; len(holders) != 1 || holders[0].Token != token {
		t.Errorf("%s is held by %+v, want token %d", key, holders, token)
	}
}

func adviceBringsThreeNodesBack(t *testing.T, build buggyBuild) {
	c := real.Found(t, binaries)
	k := newCaller(t, c)
	kept := k.acquireKey("kept", "first")
	build.install("acquire", c.Nodes...)
	for _, n := range c.Nodes {
		n.Stop()
	}
	c.HTTP.CloseIdleConnections()
	c.StartAll()
	latest := k.acquireKey("latest", "second")
	sendPoison(k)
	var exited []*real.Node
	c.Await(time.Minute, "a majority exits", func() bool { // the third may never learn of the commit
		exited = slices.DeleteFunc(slices.Clone(c.Nodes), (*real.Node).Running)
		return len(exited) >= 2
	})
	const work = `Acquire key "bad" for run "poison" by user "test" at "127.0.0.1`
	first := exited[0]
	index := exitsAt(t, first, work)
	if other := exitsAt(t, exited[1], work); other != index {
		t.Errorf("the nodes name the entries %s and %s", index, other)
	}
	for _, n := range c.Nodes {
		if n.Running() {
			_ = syscall.Kill(n.PID(), syscall.SIGTERM) // it may just have exited
			n.ExitCode()
		}
	}

	before := listing(first.Dir)
	flags := plannedFlags(t, first, "entry "+index+": "+work)
	endsWith(t, first, 1, "add --drop-from "+index, "recover", "--apply")
	endsWith(t, first, 1, "add --drop-from "+index, "recover", "--apply", "--drop-from", "1")
	endsWith(t, first, 0, "Nothing was changed", "recover", "--drop-from", index)
	if listing(first.Dir) != before {
		t.Error("the directory has changed without consent")
	}
	beginAnew(t, c, first, "recover", flags...)
	for _, n := range c.Nodes {
		if n != first {
			endsWith(t, n, 0, "Nothing was deleted", "set-aside")
			n.Command, n.Args = "join", printed(t, first, `lockd join (\S+ `+n.Name+`-\S+)`)
		}
	}
	c.StartAll()
	ctl, socket := newTool(t, c), "--addr=unix:"+first.Socket()
	ctl.run(0, "thaw", "--now", socket)
	ctl.run(0, "snapshot", "save", filepath.Join(t.TempDir(), "backup"), socket)
	c.Await(time.Minute, "grants begin", func() bool {
		status, err := first.Status()
		return err == nil && !status.Frozen
	})
	wantHolder(t, k, "kept", kept.Token)
	wantHolder(t, k, "latest", latest.Token)
	if next := k.acquireKey("bad", "third"); next.Token <= latest.Token+1 {
		t.Errorf("token %d follows %d and the one that the dropped entry would have granted", next.Token, latest.Token)
	}
	c.AwaitEqualTables(time.Minute, c.Nodes...)
}

func healthyMajorityKeepsItsData(t *testing.T, build buggyBuild) {
	c := real.Start(t, binaries, 3)
	n := c.Followers()[0]
	n.Stop()
	k := newCaller(t, c).only(c.Leader())
	poison, later := k.acquireKey("bad", "poison"), k.acquireKey("later", "second")
	build.install("acquire", n)
	n.Launch()
	index := exitsAt(t, n, "Acquire")
	before := listing(n.Dir)
	endsWith(t, n, 1, "do not recover", "recover", "--apply", "--drop-from", index)
	if listing(n.Dir) != before {
		t.Error("recover has changed the directory beside a majority")
	}
	n.Prefix = nil
	c.StartAll()
	c.AwaitEqualTables(time.Minute, c.Nodes...)
	wantHolder(t, k.only(n), "bad", poison.Token)
	wantHolder(t, k.only(n), "later", later.Token)
}

// startAlone returns a cluster of one node with the bug, and the token of its key "kept".
func startAlone(t *testing.T, build buggyBuild, bug string) (*real.Cluster, *real.Node, uint64) {
	c := real.New(t, binaries, 1)
	build.install(bug, c.Nodes...)
	c.StartAll()
	return c, c.Nodes[0], newCaller(t, c).acquireKey("kept", "first").Token
}

func changeOfUsersIsDropped(t *testing.T, build buggyBuild) {
	c, n, token := startAlone(t, build, "users")
	add := start(t, newTool(t, c).command("user", "add", "poison", "--allow", "admin", "--addr", "unix:"+n.Socket(),
		"--file", filepath.Join(t.TempDir(), "poison.lockd")))
	const work = `AddUser "poison" by user "root"`
	index := exitsAt(t, n, work)
	_ = add.cmd.Process.Kill() // it would repeat the command
	add.end()
	endsWith(t, n, 1, "cannot apply log entry "+index, "")
	flags := plannedFlags(t, n, work)
	for range 2 { // as after an interruption
		beginAnew(t, c, n, "recover", flags...)
		wantHolder(t, newCaller(t, c), "kept", token)
	}
}

func recoverWarnsOfAnExpiry(t *testing.T, build buggyBuild) {
	c, n, token := startAlone(t, build, "expire")
	_, _ = newCaller(t, c).attempt(http.MethodPost, "/v1/sessions", api.SessionOpen{TTL: api.Duration(gate.MinTTL)})
	exitsAt(t, n, "Expire by the leader")
	beginAnew(t, c, n, "recover", plannedFlags(t, n, "WARNING: the bug will strike again")...)
	wantHolder(t, newCaller(t, c), "kept", token)
}

func leftOverWorkNeedsAnotherBuild(t *testing.T, build buggyBuild) {
	c, n, token := startAlone(t, build, "left-over work")
	sendPoison(newCaller(t, c))
	onlyAnotherBuildHelps(t, c, exitsAt(t, n, "work left over from earlier entries"))
	wantHolder(t, newCaller(t, c), "bad", token+1)
}

func clusterThatCannotStartIsKept(t *testing.T, build buggyBuild) {
	c, n, token := startAlone(t, build, "new term")
	n.Stop()
	n.Launch()
	onlyAnotherBuildHelps(t, c, exitsAt(t, n, "StartTerm by the leader"))
	wantHolder(t, newCaller(t, c), "kept", token)
}

func onlyAnotherBuildHelps(t *testing.T, c *real.Cluster, index string) {
	t.Helper()
	n := c.Nodes[0]
	before := listing(n.Dir)
	endsWith(t, n, 1, "this build cannot start a cluster", "recover", "--apply", "--drop-from", index)
	if listing(n.Dir) != before {
		t.Error("recover has dropped entries in vain")
	}
	n.Prefix = nil
	c.StartAll()
}
