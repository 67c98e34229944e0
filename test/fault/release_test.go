package fault

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/gate"
	"lockd/test/real"
)

const (
	// idleSpell is long enough for an idle leader to slow down its messages, and for several
	// election timeouts after that.
	idleSpell = 8 * time.Second
	// busyEntries is how many log entries each leader must commit.
	busyEntries = 100
)

// buildRelease builds the release's lockd and returns its path.
func buildRelease(t *testing.T, r real.Release) string {
	dir := r.Source(t)
	cmd := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-X main.version="+r.Version, "-o", "bin/",
		"./cmd/lockd")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v: %s", err, out)
	}
	syscall.Sync() // as real.Build does
	return filepath.Join(dir, "bin", "lockd")
}

// program returns the file that the node's process runs.
func (u *upgraded) program(n *real.Node) string {
	path, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", n.PID()))
	if err != nil {
		u.t.Fatal(err)
	}
	return path
}

// roll restarts the node with lockd.
func (u *upgraded) roll(lockd string, n *real.Node) {
	u.t.Helper()
	u.restart(lockd, n)
	if want, _ := filepath.EvalSymlinks(lockd); u.program(n) != want {
		u.t.Fatalf("%s runs %s, want %s", n.Name, u.program(n), want)
	}
	u.AwaitReady(u.Nodes...)
}

// lead makes n the leader.
func (u *upgraded) lead(n *real.Node) {
	u.t.Helper()
	u.Await(lagTime, n.Name+" leads", func() bool {
		// A transfer is refused while n is catching up.
		return n.Leads() || exec.Command(binaries.Lockctl(), "--addr", u.URLs(), "leader", "transfer", n.Name).Run() == nil && n.Leads()
	})
}

// awaitProgress waits until all nodes have applied busyEntries more entries.
func (u *upgraded) awaitProgress() {
	u.t.Helper()
	before, err := u.Leader().Status()
	if err != nil {
		u.t.Fatal(err)
	}
	for _, n := range u.Nodes {
		u.Await(lagTime, n.Name+" applies new entries", func() bool {
			now, err := n.Status()
			return err == nil && now.AppliedIndex > before.AppliedIndex+busyEntries
		})
	}
}

// crash kills the leader n, and starts its program again when another node leads.
func (u *upgraded) crash(n *real.Node) {
	u.t.Helper()
	u.install(u.program(n))
	n.Kill()
	u.Leader()
	u.StartAll()
	u.awaitProgress()
}

// candidacies counts in the logs how often a node became a candidate. A candidate that loses the
// pre-vote begins no term. Lines that only sum up earlier ones end in another field.
func (u *upgraded) candidacies() (count int) {
	candidacy := regexp.MustCompile(`entering candidate state: .* term=\d+\n`)
	for _, n := range u.Nodes {
		log, err := os.ReadFile(n.Log)
		if err != nil {
			u.t.Fatal(err)
		}
		count += len(candidacy.FindAll(log, -1))
	}
	return count
}

// expectQuietIdleSpell fails if a node begins an election while no client calls.
func (u *upgraded) expectQuietIdleSpell() {
	u.t.Helper()
	leader := u.Leader()
	before, err := leader.Status()
	if err != nil {
		u.t.Fatal(err)
	}
	candidacies := u.candidacies()
	real.Pause(u.t.Context(), idleSpell)
	if more := u.candidacies() - candidacies; more > 0 {
		u.t.Errorf("%s led an idle cluster, and nodes became candidates %d times", leader.Name, more)
	}
	for _, n := range u.Nodes {
		if now, err := n.Status(); err != nil || now.Term != before.Term || now.Leader == nil {
			u.t.Errorf("%s led in term %d. After an idle spell, %s has term %d and the leader %v: %v",
				leader.Name, before.Term, n.Name, now.Term, now.Leader, err)
		}
	}
}

// reads are the requests that a node may pass on to the leader.
var reads = []string{
	"keys", "keys/k", "locks", "locks/a", "history?ref=a", "breaks", "losses", "runs", "runs/r", "sessions", "sessions/s",
	"access", "can?action=lock&ref=a", "users", "users/root", "status", "voters", "leader", "members", "overview", "activity",
	"freezes", "work?ref=a", "timeline?ref=a",
}

// expectMixedClusterServes calls one node, with the lockctl of this build, before the upgrade is finished.
func (u *upgraded) expectMixedClusterServes(n *real.Node) {
	u.t.Helper()
	for _, path := range reads {
		if status, body := n.Get("/v1/" + path); status == http.StatusInternalServerError {
			u.t.Errorf("GET /v1/%s at %s: %s", path, n.Name, body)
		}
	}
	lockctl := func(code int, words, line string) {
		u.t.Helper()
		expectExit(u.t, code, words, append([]string{binaries.Lockctl(), "--addr", n.URL}, strings.Fields(line)...)...)
	}
	lockctl(1, "", "run old/a -- false")
	lockctl(0, "", "run --wait 0 old/a -- true")
	lockctl(0, "", "run old/a -- "+binaries.Lockctl()+" --addr "+n.URL+" run --wait 0 old/b -- true")
	lockctl(0, "", "why old/a")
}

func (u *upgraded) expectLevel(level uint32) {
	u.t.Helper()
	u.AwaitEqualTables(lagTime, u.Nodes...)
	for _, n := range u.Nodes {
		if status, err := n.Status(); status.Level != level {
			u.t.Errorf("%s is at level %d, want %d: %v", n.Name, status.Level, level, err)
		}
	}
}

// The nodes have the default timing. They take snapshots often, so that each build reads those of the other.
func TestOperationsUpgradeFromTheLastReleaseGoBackAndFinishUnderLoad(t *testing.T) {
	inMemoryAndParallel(t)
	r := real.Releases[len(real.Releases)-1]
	old, current := buildRelease(t, r), binaries.Lockd()
	u := newUpgraded(t, old)
	u.Cluster = real.Start(t, u.bin, 3, "--snapshot-entries=50", "--trailing-logs=100", "--snapshot-interval=200ms")
	n1, n3 := u.Nodes[0], u.Nodes[2]
	stop := u.load()
	defer func() { stop() }()

	// n1 gets each build first and n3 last, so in between they run different ones.
	for round, build := range []string{current, old, current} {
		for _, n := range u.Nodes[:2] {
			u.roll(build, n)
			for _, leader := range []*real.Node{n1, n3} {
				u.lead(leader)
				u.awaitProgress()
				switch round {
				case 0:
					u.expectMixedClusterServes(n1)
					u.expectMixedClusterServes(n3)
					stop()
					u.expectQuietIdleSpell()
					stop = u.load()
					u.awaitProgress()
				case 1:
					u.crash(leader)
				}
			}
		}
		if build == current && gate.MaxLevel > r.Level {
			u.lockctl(1, "n3 runs", "upgrade", "finish")
		}
		u.roll(build, n3)
		u.awaitProgress()
		stop()
		u.expectLevel(r.Level)
		if build == current && gate.MaxLevel == r.Level {
			out, _ := exec.Command(binaries.Lockctl(), "--addr", u.URLs(), "check").CombinedOutput()
			if !strings.Contains(string(out), "LOCKD") || strings.Contains(string(out), "upgrade finish") {
				t.Errorf("the level stays, so there is nothing to finish: %s", out)
			}
		}
		stop = u.load()
	}
	u.lockctl(0, fmt.Sprint("level ", gate.MaxLevel), "upgrade", "finish")
	u.awaitProgress()
	u.crash(u.Leader())
	stop()
	u.expectLevel(gate.MaxLevel)
	if r.Level == gate.MaxLevel {
		u.expectWayBack(old)
	}
}

// expectWayBack returns to a release of the same level after the upgrade has been finished.
func (u *upgraded) expectWayBack(old string) {
	backup := filepath.Join(u.t.TempDir(), "backup")
	u.lockctl(0, "", "freeze", "frozen", "--for", "30min", "--reason", "set before the way back")
	u.lockctl(0, "", "snapshot", "save", backup)
	stop := u.load()
	defer stop()
	for _, n := range u.Nodes {
		u.roll(old, n)
		u.awaitProgress()
	}
	stop()
	u.expectLevel(gate.MaxLevel)
	u.lockctl(75, "set before the way back", "run", "--wait", "0", "frozen", "--", "true")

	restored := real.NewClosed(u.t, u.bin, 1)
	n := restored.Nodes[0]
	n.Command, n.Args = "init", []string{"--from", backup}
	restored.StartAll()
	if _, freezes := n.Get("/v1/freezes?ref=frozen"); !strings.Contains(string(freezes), "set before the way back") {
		u.t.Errorf("the release has not restored today's backup: %s", freezes)
	}
}
