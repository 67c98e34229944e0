package fault

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/client"
	"lockd/gate"
	"lockd/test/httpcall"
	"lockd/test/real"
	"lockd/test/testenv"
)

// nextLevel is an invented level, made by the recipe in CONTRIBUTING.md. An acquire may be urgent. From
// that level on, holds count their age in a new field, and tokens grow by ten. after is a regular expression.
var nextLevel = []struct{ file, after, insert string }{
	{"gate/level.go", "const MaxLevel = ", "1 + "},
	{"gate/level.go", `Acquire\) needs.*`, `if op.Urgent { return MaxLevel, "urgent" }`},
	{"gate/command.go", "type Acquire struct {", "Urgent bool"},
	{"gate/records.go", "type Hold struct {", "Age uint32"},
	{"gate/acquire.go", `t.nextToken\(\)`, "; if t.counters.Level() >= MaxLevel { h.Age++; t.counters.Token += 9 }"},
	{"fsm/messages.go", `func acquireFields[^}]*`, "boolean(c, 99, &x.Urgent)"},
	{"fsm/messages.go", `func holdFields[^}]*`, "integer(c, 99, &x.Age)"},
	{"api/keys.go", "type KeyAcquire struct {", "Urgent bool `json:\"urgent,omitzero\"`"},
	{"transport/httpapi/keys.go", "Limit: b.Limit", ", Urgent: b.Urgent"},
	{"cmd/lockd/main.go", "var version = ", `"next-" + `},
}

// nextLevelBuild makes parallel tests build in turn, so that all but the first find the packages in Go's cache.
var nextLevelBuild sync.Mutex

// buildNextLevel returns the path of a lockd that has nextLevel.
func buildNextLevel(t *testing.T) string {
	nextLevelBuild.Lock()
	defer nextLevelBuild.Unlock()
	dir, replaced := t.TempDir(), make(map[string]string)
	for i, change := range nextLevel {
		path := filepath.Join(real.Root(), change.file)
		text, err := os.ReadFile(cmp.Or(replaced[path], path))
		at := regexp.MustCompile(change.after).FindIndex(text)
		if err != nil || at == nil {
			t.Fatalf("%s has no %q: %v", change.file, change.after, err)
		}
		replaced[path] = filepath.Join(dir, fmt.Sprint(i, ".go"))
		writeFile(t, replaced[path], string(text[:at[1]])+change.insert+string(text[at[1]:]))
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replaced})
	writeFile(t, dir+"/overlay.json", string(overlay))
	if out, err := exec.Command("go", "build", "-overlay", dir+"/overlay.json", "-o", dir, "lockd/cmd/lockd").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	syscall.Sync() // as real.Build does
	return dir + "/lockd"
}

func writeFile(t *testing.T, path, content string) {
	if err := testenv.WriteProgram(path, content); err != nil {
		t.Fatal(err)
	}
}

func inMemoryAndParallel(t *testing.T) {
	real.KeepDataInMemory()
	t.Parallel()
}

// upgraded is a cluster whose program file can be replaced.
type upgraded struct {
	*real.Cluster
	t   *testing.T
	bin real.Binaries
}

// newUpgraded returns an upgraded that has lockd installed, and no cluster yet.
func newUpgraded(t *testing.T, lockd string) *upgraded {
	if os.Getenv("LOCKD_BINARY") != "" {
		t.Skip("the test replaces the program file, so it cannot use LOCKD_BINARY")
	}
	u := &upgraded{t: t, bin: real.Binaries(t.TempDir())}
	u.install(lockd)
	return u
}

func (u *upgraded) install(lockd string) {
	_ = os.Remove(u.bin.Lockd()) // there is none at first
	if err := os.Symlink(lockd, u.bin.Lockd()); err != nil {
		u.t.Fatal(err)
	}
}

func expectExit(t *testing.T, code int, words string, command ...string) {
	t.Helper()
	cmd := exec.Command(command[0], command[1:]...)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), words) {
		t.Errorf("%s: %v, want %d and %q: %s", command[1:], cmd.ProcessState, code, words, out)
	}
}

func (u *upgraded) lockctl(code int, words string, args ...string) {
	u.t.Helper()
	expectExit(u.t, code, words, append([]string{binaries.Lockctl(), "--addr", u.URLs()}, args...)...)
}

// restart tells the nodes at the same moment. By their logs, they must have been down one after the other.
func (u *upgraded) restart(lockd string, nodes ...*real.Node) {
	u.install(lockd)
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() { expectExit(u.t, 0, "has restarted", lockd, "restart", "--socket", n.Socket()) })
	}
	all.Wait()
	var times []string
	for _, n := range nodes {
		log, _ := os.ReadFile(n.Log)
		lines := regexp.MustCompile(`\S+ \S+ +lockd: (stopping|serving)`).FindAllString(string(log), -1)
		times = append(times, lines[max(0, len(lines)-2):]...)
	}
	slices.Sort(times)
	for i, line := range times {
		if strings.HasSuffix(line, "stopping") != (i%2 == 0) {
			u.t.Fatalf("the restarts overlap: %q", times)
		}
	}
}

// urgent sends a command of the next level and returns the answer.
func (u *upgraded) urgent(n *real.Node) string {
	const body = `{"key":"k","run_id":"r","persistent":true,"urgent":true}`
	answer := httpcall.Client{HTTP: u.HTTP}.Do(u.t.Context(), http.MethodPost, n.URL+"/v1/keys/acquire", body)
	if answer.Err != nil {
		u.t.Fatal(answer.Err)
	}
	return string(answer.Body)
}

// load takes one lock from several goroutines, and holds another all the time, until stop is called.
func (u *upgraded) load() (stop func()) {
	sdk, err := client.New(client.Config{Addrs: client.SplitAddrs(u.URLs()), TTL: 15 * time.Second})
	if err != nil {
		u.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(u.t.Context(), 5*time.Minute)
	kept, err := sdk.Lock(ctx, "kept")
	if err != nil {
		u.t.Fatal(err)
	}
	var stopped atomic.Bool
	var token atomic.Uint64
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for !stopped.Load() {
				guard, err := sdk.Lock(ctx, "busy")
				if err != nil || token.Swap(guard.Token()) >= guard.Token() || guard.Release(ctx) != nil {
					u.t.Errorf("a cycle failed after token %d: %v", token.Load(), err)
					return
				}
			}
		})
	}
	return sync.OnceFunc(func() {
		defer cancel()
		stopped.Store(true)
		all.Wait()
		if err := cmp.Or(kept.Context().Err(), kept.Release(ctx), sdk.Close(ctx)); err != nil || token.Load() < 100 {
			u.t.Errorf("after token %d: %v", token.Load(), err)
		}
	})
}

func TestOperationsUpgradeGoBackAndFinishUnderLoad(t *testing.T) {
	inMemoryAndParallel(t)
	old, next := binaries.Lockd(), buildNextLevel(t)
	u := newUpgraded(t, old)
	// Each start reads a snapshot of the other build, and a node that was away is sent one.
	u.Cluster = real.Start(t, u.bin, 3, "--timing-multiplier=3", "--snapshot-entries=50", "--trailing-logs=100", "--snapshot-interval=200ms", "--proxy=10.9.9.1", "--proxy=10.9.9.2")
	n1, file := u.Nodes[0], filepath.Join(t.TempDir(), "backup")
	stop := u.load()
	defer stop()
	u.restart(next, n1)
	u.lockctl(1, "n2 runs", "upgrade", "finish")
	u.restart(next, u.Nodes...)
	u.lockctl(1, "lockctl upgrade finish", "check", "--disk-critical=0")
	if answer := u.urgent(n1); !strings.Contains(answer, "lockctl upgrade finish") {
		t.Errorf("before the finish: %s", answer)
	}
	for _, build := range []string{old, next} {
		if err := os.Truncate(n1.Log, 0); err != nil {
			t.Fatal(err)
		}
		if u.restart(build, u.Nodes...); !n1.Said("restored from snapshot") || n1.Said("version=next-") != (build == next) {
			t.Errorf("n1 does not run %s from a snapshot", build)
		}
	}
	u.lockctl(0, fmt.Sprint("level ", gate.MaxLevel+1), "upgrade", "finish")
	for _, n := range u.Nodes {
		if answer := u.urgent(n); !strings.Contains(answer, `"acquired"`) {
			t.Errorf("after the finish: %s", answer)
		}
	}
	stop()
	u.AwaitEqualTables(20*time.Second, u.Nodes...)
	u.lockctl(0, "", "snapshot", "save", file)
	expectExit(t, 75, "install the version", old, "restart", "--socket", n1.Socket())
	expectExit(t, 1, "finished the upgrade", old, "init", "--from", file, "--data-dir", t.TempDir())

	line, _ := exec.Command(binaries.Lockctl(), "member", "invite", "n4", "--socket", n1.Socket()).Output()
	expectExit(t, 1, "too old", append([]string{old, "join", "--data-dir", t.TempDir()}, strings.Fields(string(line))[3:]...)...)
	for _, n := range u.Nodes {
		n.Kill()
	}
	u.install(old)
	if n1.Launch(); n1.ExitCode() != 1 || !n1.Said("install the version") {
		t.Error("the old build does not refuse to start")
	}
	u.install(next)
	u.StartAll()
	if status, err := real.Start(t, u.bin, 1).Nodes[0].Status(); status.Level != gate.MaxLevel+1 {
		t.Errorf("a new cluster begins at level %d: %v", status.Level, err)
	}
}

func TestOperationsRestartGivesUpIfTheOthersNeedTheNode(t *testing.T) {
	inMemoryAndParallel(t)
	c := real.Start(t, binaries, 3, "--timing-multiplier=10")
	c.Nodes[2].Kill()
	expectExit(t, 75, "the old process is still running: without n1 there would be no majority; down or behind: n3",
		binaries.Lockd(), "restart", "--socket", c.Nodes[0].Socket())
	if _, key := c.Nodes[0].Get("/v1/keys/lockd/restart"); c.Nodes[0].Said("stopping") || !strings.Contains(string(key), `"occupied":false`) {
		t.Errorf("the node was stopped, or the lock is left: %s", key)
	}
}
