package e2e

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/internal/ttl"
	"lockd/test/real"
)

// endsWith runs a command of lockd on a stopped node, and checks its exit code and its words.
func endsWith(t *testing.T, n *real.Node, code int, words, command string, args ...string) {
	t.Helper()
	n.Command, n.Args = command, args
	_ = os.Remove(n.Log) // there may be none
	n.Launch()
	n.Command, n.Args = "", nil
	if got := n.ExitCode(); got != code || !n.Said(words) {
		t.Fatalf("%s: lockd %s %s: exit code %d, want %d and %q", n.Name, command, args, got, code, words)
	}
}

// listing has the size and the time of each file below dir.
func listing(dir string) (text string) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			text += fmt.Sprintln(path, info.Size(), info.ModTime())
		}
		return err
	})
	return text
}

func TestAClusterIsRestoredFromOneFileAndNothingRepeats(t *testing.T) {
	t.Parallel()
	old, file := real.Start(t, binaries, 3), filepath.Join(t.TempDir(), "backup")
	k, ctl := newCaller(t, old), newTool(t, old)
	kept := k.acquireKey("kept", "first")
	numbered := api.KeyAcquire{Key: "leased", RunID: "second", Session: k.openSession(time.Hour), Once: api.Once{Seq: 1}}
	k.post(http.StatusOK, "/v1/keys/acquire", numbered)
	check := []string{"check", "--backup-age=1h", "--disk-warning=0", "--disk-critical=0", "--read-warning=9s", "--addr", old.Followers()[0].URL}
	ctl.run(1, check...)
	ctl.run(0, "resource", "set", "lab/pixel", "os=android")
	ctl.run(0, "snapshot", "save", file, "--addr", old.Followers()[0].URL)
	ctl.run(0, check...)
	awaitMetrics(old, old.Leader(), "backup_timestamp_seconds .*e.09")
	lost := k.acquireKey("lost", "third")
	status, _ := old.Leader().Status()
	content, _ := os.ReadFile(file)
	if err := os.WriteFile(file+".short", content[:len(content)-1], 0o600); err != nil {
		t.Fatal(err)
	}
	ctl.run(0, "snapshot", "inspect", file)
	ctl.run(1, "snapshot", "inspect", file+".short")

	c := real.New(t, binaries, 3)
	n1 := c.Nodes[0]
	if endsWith(t, n1, 1, "cut short", "init", "--from", file+".short"); listing(n1.Dir) != "" {
		t.Error("a damaged backup has left files")
	}
	n1.Command, n1.Args = "init", []string{"--from", file, "--jumps=3"}
	floor := uint64(time.Now().UnixMicro())
	c.StartAll()
	n1.Kill()
	endsWith(t, n1, 1, "has the data of", "init", "--from", file)
	c.StartAll()
	k, ctl = newCaller(t, c), newTool(t, c)
	for _, n := range c.Nodes {
		for path, body := range map[string]any{"/v1/keys/acquire": numbered, "/v1/sessions/" + numbered.Session + "/keepalive": struct{}{}} {
			if code, text := post(t, c, n, path, body); code != http.StatusServiceUnavailable || !strings.Contains(string(text), `"frozen"`) {
				t.Errorf("%s: %s: %s", n.Name, path, text)
			}
		}
		resume, _ := http.NewRequest(http.MethodGet, n.URL+"/v1/events", nil)
		resume.Header.Set("Last-Event-ID", fmt.Sprint(status.AppliedIndex, "-1"))
		if answer, err := c.HTTP.Do(resume); err != nil || answer.Body.Close() != nil || answer.StatusCode != http.StatusGone {
			t.Errorf("%s resumes events of the lost future: %v", n.Name, err)
		}
	}
	ctl.run(2, "check")
	awaitMetrics(c, n1, "frozen 1")
	if _, said := ctl.run(69, "run", "x", "--", "true"); !strings.Contains(said, "lockctl thaw") {
		t.Errorf("run says %s", said)
	}
	whyNamesTheRestore(t, ctl)
	if _, said := ctl.run(0, "thaw", "--now"); !strings.Contains(said, "leased") || !strings.Contains(said, "does not know") {
		t.Errorf("thaw says %s", said)
	}
	k.post(http.StatusNotFound, "/v1/keys/acquire", numbered)
	next := k.acquireKey("leased", "fourth")
	if next.Token < max(floor, lost.Token+3*gate.Jump) || next.Token > uint64(time.Now().UnixMicro()) ||
		k.key("kept").Holders[0].Token != kept.Token {
		t.Errorf("token %d follows %d, and kept is %+v", next.Token, lost.Token, k.key("kept"))
	}
	ctl.run(0, "run", "--where", "os=android", "lab", "--", "true")
	c.AwaitEqualTables(10*time.Second, c.Nodes...)
}

// whyNamesTheRestore needs a cluster that is not yet thawed, in which x is free and the key "kept" is held.
func whyNamesTheRestore(t *testing.T, ctl *tool) {
	t.Helper()
	if out, _ := ctl.run(0, "why", "x"); strings.Contains(out, "is free") || !strings.Contains(out, "lockctl thaw") {
		t.Errorf("why says %s", out)
	}
	if out, _ := ctl.run(0, "why", "--key", "kept"); !strings.Contains(out, "is held") ||
		!strings.Contains(out, "lockctl thaw") {
		t.Errorf("of a held key, why says %s", out)
	}
	if _, said := ctl.run(0, "why", "x", "-o", "plain"); !strings.Contains(said, "lockctl thaw") {
		t.Errorf("why -o plain says %s", said)
	}
}

func TestOldMembersStopAfterARecovery(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	n1, others, k := c.Nodes[0], c.Nodes[1:], newCaller(t, c)
	k.acquireKey("kept", "first")
	k.openSession(4 * time.Second)
	c.AwaitEqualTables(10*time.Second, c.Nodes...)
	n1.Kill()
	before := listing(n1.Dir)
	others[0].Kill()
	endsWith(t, n1, 1, "answers at "+others[1].PeerAddr, "recover", "--apply")
	others[1].Kill()
	if endsWith(t, n1, 0, "with 1 holds", "recover"); listing(n1.Dir) != before {
		t.Error("the directory has changed without --apply")
	}
	n1.Command, n1.Args = "recover", []string{"--apply"}
	n1.Start()
	c.AwaitReady(n1)
	recovered, _ := n1.Status()
	for _, n := range others {
		log := listing(filepath.Join(n.Dir, "raft.db"))
		if endsWith(t, n, 1, "lockd join", ""); listing(filepath.Join(n.Dir, "raft.db")) != log {
			t.Errorf("%s has opened its votes", n.Name)
		}
	}
	if n1.Said("`lockd set-aside` here") {
		t.Error("the recovered node's log advises setting its own data aside")
	}
	if now, _ := n1.Status(); now.StateHash != recovered.StateHash || !now.Frozen || now.AppliedIndex < gate.Jump {
		t.Errorf("n1 went from %+v to %+v", recovered, now)
	}
	n1.Kill()
	n1.Command, n1.Args = "", nil
	for _, n := range others { // they remember
		endsWith(t, n, 1, "continued without this node", "")
		if err := os.RemoveAll(n.Dir); err != nil {
			t.Fatal(err)
		}
	}
	c.StartAll()
	thawed := time.Now()
	newTool(t, c).run(0, "thaw")
	for _, n := range c.Nodes { // why reads the status of any node, and that is the node's own view
		c.Await(time.Minute, n.Name+" knows of the thaw", func() bool {
			s, err := n.Status()
			return err == nil && (s.Thawing || !s.Frozen)
		})
	}
	if out, _ := newTool(t, c).run(0, "why", "x"); strings.Contains(out, "lockctl thaw") {
		t.Errorf("after the thaw, why says %s", out)
	}
	c.Leader().Kill()
	wait := ttl.Job
	if testing.Short() { // the next leader must still be waiting
		wait = 0
		if s, err := c.Leader().Status(); err != nil || !s.Thawing {
			t.Errorf("the next leader has %+v, %v", s, err)
		}
		newTool(t, c).run(0, "thaw", "--now", "--addr="+c.Leader().URL)
	}
	c.Await(wait+time.Minute, "grants begin", func() bool {
		s, err := c.Leader().Status()
		return err == nil && !s.Frozen
	})
	k = k.only(c.Leader())
	took := time.Since(thawed)
	if took < wait || k.acquireKey("new", "r").Token < gate.Jump || k.key("kept").HolderRunID != "first" {
		t.Errorf("grants began after %v, and kept is %+v", took, k.key("kept"))
	}
}

func TestRecoverMayBeKilledAtEachWrite(t *testing.T) {
	t.Parallel()
	real.NeedRoot(t, "e2e", "strace")
	c := real.Start(t, binaries, 1)
	n, k := c.Nodes[0], newCaller(t, c)
	token := k.acquireKey("kept", "first").Token
	writes := rand.Perm(28)
	if !real.Long() {
		writes = writes[:2]
	}
	for _, write := range writes {
		n.Kill()
		n.Command, n.Args = "recover", []string{"--apply"}
		call := []string{"fsync", "fdatasync"}[write%2] // strace counts each by itself
		fault := fmt.Sprint(call, ":signal=KILL:when=", write/2+1)
		n.Prefix = []string{"strace", "-D", "-f", "-o/dev/null", "-etrace=" + call, "-einject=" + fault}
		n.Launch()
		c.Await(time.Minute, "recover ends or serves", func() bool { return !n.Running() || n.Ready() })
		t.Logf("%s: killed: %t", fault, !n.Running())
		if n.Prefix = nil; n.Running() {
			_ = syscall.Kill(n.PID(), syscall.SIGKILL) // unless strace has been faster
			n.ExitCode()
		}
		c.StartAll()
		if k.key("kept").Holders[0].Token != token {
			t.Fatalf("%s: %+v", fault, k.key("kept"))
		}
	}
}
