package fault

import (
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockd/gate"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// The last releases of levels 1, 4 and 5, and the release whose cluster may still be at level 5.
var level1, level4, level5, level6 = real.Releases[0], real.Releases[3], real.Releases[9], real.Releases[10]

func (u *upgraded) post(n *real.Node, path, body string) (status int, response string) {
	u.t.Helper()
	answer := httpcall.Client{HTTP: u.HTTP}.Do(u.t.Context(), http.MethodPost, n.URL+path, body)
	if answer.Err != nil {
		u.t.Fatal(answer.Err)
	}
	return answer.Status, string(answer.Body)
}

func (u *upgraded) expectAcquire(n *real.Node, ref, run string, want int) {
	u.t.Helper()
	body := fmt.Sprintf(`{"ref":%q,"run_id":%q,"persistent":true}`, ref, run)
	if status, response := u.post(n, "/v1/locks/acquire", body); status != want {
		u.t.Errorf("%s gives %s for %s the status %d, want %d: %s", n.Name, ref, run, status, want, response)
	}
}

// replaceAll stops all nodes, and starts them again with lockd.
func (u *upgraded) replaceAll(lockd string) {
	for _, n := range u.Nodes {
		if n.Running() {
			n.Stop()
		}
	}
	u.install(lockd)
	u.StartAll()
}

func TestOperationsUpgradeAllNodesOfAnOldLevelTogether(t *testing.T) {
	inMemoryAndParallel(t)
	for _, r := range []real.Release{level1, level4, level5} {
		t.Run(r.Version, func(t *testing.T) {
			t.Parallel()
			old := buildRelease(t, r)
			u := newUpgraded(t, old)
			u.Cluster = real.Start(t, u.bin, 3)
			u.expectAcquire(u.Nodes[0], "prod", "before", http.StatusOK)

			expectExit(t, 75, "stop all nodes, upgrade them together",
				binaries.Lockd(), "restart", "--data-dir", u.Nodes[1].Dir, "--socket", u.Nodes[1].Socket())

			// The member with the lower id dials a meeting, so n1 and n3 try both directions.
			u.upgradeOnlyOne(u.Nodes[0], old, r.Level)
			u.upgradeOnlyOne(u.Nodes[2], old, r.Level)
			u.expectNoNewMember(r.Level)

			u.replaceAll(binaries.Lockd())
			u.expectLevel(gate.MinLevel)
			for _, n := range u.Nodes {
				for _, ref := range []string{"prod", "during/n1", "during/n3"} {
					u.expectAcquire(n, ref, "after", http.StatusConflict)
				}
			}
			u.lockctl(0, "", "run", "--build-number", "1", "shop", "--", "true")

			forgotten := u.Nodes[1]
			forgotten.Stop()
			u.install(old)
			forgotten.Launch()
			if forgotten.ExitCode() != 1 || !forgotten.Said("install the version that the others run") {
				t.Error("the old build does not refuse to start")
			}
		})
	}
}

// upgradeOnlyOne begins a rolling upgrade with n. The others must keep serving, and n must be able to go back.
func (u *upgraded) upgradeOnlyOne(n *real.Node, old string, level uint32) {
	n.Stop()
	u.install(binaries.Lockd())
	n.Start()
	others := slices.DeleteFunc(slices.Clone(u.Nodes), func(other *real.Node) bool { return other == n })
	step := fmt.Sprintf("knows only level %d, and %s needs level 6; stop all nodes, upgrade them together", level, n.Name)
	u.Await(lagTime, n.Name+" names the upgrade step", func() bool { return n.Said(step) })
	real.Pause(u.t.Context(), idleSpell)
	for _, at := range []*real.Node{n, others[0]} {
		expectExit(u.t, map[bool]int{true: 69, false: 0}[at == n], step, binaries.Lockctl(), "--addr", at.URL, "status")
	}
	u.AwaitReady(others...)
	u.expectAcquire(others[0], "during/"+n.Name, "during", http.StatusOK)
	u.expectAcquire(n, "elsewhere", "during", http.StatusServiceUnavailable)
	n.Stop()
	u.install(old)
	u.StartAll()
	u.expectLevel(level)
}

func (u *upgraded) expectNoNewMember(level uint32) {
	line, err := exec.Command(binaries.Lockctl(), "member", "invite", "n4", "--socket", u.Nodes[0].Socket()).Output()
	if err != nil {
		u.t.Fatal(err)
	}
	peer := fmt.Sprint("127.0.0.1:", real.Ports(u.t, 1))
	join := []string{binaries.Lockd(), "join", "--data-dir", u.t.TempDir(), "--peer-listen", peer, "--peer-advertise", peer,
		"--listen", fmt.Sprint("127.0.0.1:", real.Ports(u.t, 1))}
	step := fmt.Sprintf("knows only level %d, and n4 needs level 6; stop all nodes", level)
	expectExit(u.t, 1, step, append(join, strings.Fields(string(line))[3:]...)...)
}

// The operator of such a cluster has installed the last release, and never run "lockctl upgrade finish".
func TestOperationsUpgradeAClusterAtLevel5(t *testing.T) {
	inMemoryAndParallel(t)
	_, last := level6.Built(t)
	start := func(t *testing.T) *upgraded {
		t.Parallel()
		u := newUpgraded(t, buildRelease(t, level5))
		u.Cluster = real.Start(t, u.bin, 3)
		u.expectAcquire(u.Nodes[0], "prod", "before", http.StatusOK)
		u.replaceAll(last.Lockd())
		u.expectLevel(5)
		expectExit(t, 75, "first run `lockctl upgrade finish`",
			binaries.Lockd(), "restart", "--data-dir", u.Nodes[1].Dir, "--socket", u.Nodes[1].Socket())
		return u
	}
	t.Run("finished first", func(t *testing.T) {
		u := start(t)
		expectExit(t, 0, "level 6", last.Lockctl(), "--addr", u.URLs(), "upgrade", "finish")
		stop := u.runJobs(last.Lockctl())
		defer stop()
		for _, n := range u.Nodes {
			u.roll(binaries.Lockd(), n)
			u.awaitProgress()
		}
		stop()
		u.expectLevel(gate.MinLevel)
		u.expectAcquire(u.Nodes[2], "prod", "after", http.StatusConflict)
	})
	t.Run("all stopped", func(t *testing.T) {
		u := start(t)
		u.replaceAll(binaries.Lockd())
		u.expectLevel(gate.MinLevel)
		u.expectAcquire(u.Nodes[2], "prod", "after", http.StatusConflict)
		if !slices.ContainsFunc(u.Nodes, func(n *real.Node) bool { return n.Said("now works for one more week") }) {
			t.Error("no node logs what the new level means for former tokens")
		}
	})
}

// runJobs runs jobs for one lock, beginning at each node, until stop is called. A job fails if it meets another.
func (u *upgraded) runJobs(lockctl string) (stop func()) {
	busy := u.t.TempDir() + "/busy"
	var stopped atomic.Bool
	var all sync.WaitGroup
	for _, n := range u.Nodes {
		all.Go(func() {
			for !stopped.Load() && !u.t.Failed() {
				expectExit(u.t, 0, "", lockctl, "--addr", n.URL+","+u.URLs(), "run", "busy", "--",
					"sh", "-c", `mkdir "$0" && rmdir "$0"`, busy)
			}
		})
	}
	return sync.OnceFunc(func() {
		stopped.Store(true)
		all.Wait()
	})
}
