package fault

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockd/gate"
	"lockd/test/real"
)

// The steps are those of docs/UPGRADING.md. The cluster at level 5 has missed the last step of the previous upgrade.
func TestOperationsUpgradeKeepsCronJobsFailuresAndRotatedTokens(t *testing.T) {
	inMemoryAndParallel(t)
	_, last := level6.Built(t)
	for _, founder := range []real.Release{level5, level6} {
		t.Run(founder.Version, func(t *testing.T) {
			t.Parallel()
			u := newUpgraded(t, buildRelease(t, founder))
			u.Cluster = real.Start(t, u.bin, 3)
			u.replaceAll(last.Lockd())
			u.expectLevel(founder.Level)
			dir := t.TempDir()
			former, current := filepath.Join(dir, "former"), filepath.Join(dir, "current")
			oldLockctl := func(code int, line ...string) {
				expectExit(t, code, "", append([]string{last.Lockctl(), "--addr", u.URLs()}, line...)...)
			}
			oldLockctl(0, "user", "add", "ci", "--allow", "lock *", "--file", former)
			oldLockctl(0, "user", "rotate", "ci", "--file", current)
			oldLockctl(1, "--credentials", former, "run", "--keep-on-failure=1h", "--run-id=v1", "schema", "--", "false")

			stopCron, stopLoad := u.runCron(last.Lockctl(), former, "before"), u.runJobs(last.Lockctl())
			oldLockctl(0, "upgrade", "finish")
			u.awaitProgress()
			stopLoad()
			stopCron(1)

			stopCron, stopLoad = u.runCron(binaries.Lockctl(), former, "before"), u.runJobs(binaries.Lockctl())
			stopOtherCron := u.runCron(binaries.Lockctl(), current, "during")
			for _, n := range u.Nodes {
				u.roll(binaries.Lockd(), n)
			}
			u.lockctl(0, fmt.Sprint("level ", gate.MaxLevel), "upgrade", "finish")
			stopLastCron := u.runCron(binaries.Lockctl(), former, "after")
			u.awaitProgress()
			stopLoad()
			stopCron(0)
			stopOtherCron(1)
			stopLastCron(1)

			u.expectLevel(gate.MaxLevel)
			u.expectAcquire(u.Nodes[0], "schema", "v2", http.StatusConflict)
			u.lockctl(0, "false exited with 1", "--credentials", current, "run", "-n", "--run-id=v1", "schema", "--", "true")
			u.expectAcquire(u.Nodes[0], "schema", "v2", http.StatusOK)
		})
	}
}

// runCron attempts a nightly job again and again, until stop is called. stop expects that many runs of the job.
func (u *upgraded) runCron(lockctl, credentials, name string) (stop func(runs int)) {
	output := filepath.Join(u.t.TempDir(), "runs")
	writeFile(u.t, output, "")
	var stopped atomic.Bool
	var attempts sync.WaitGroup
	attempts.Go(func() {
		for isLast := false; !isLast && !u.t.Failed(); {
			isLast = stopped.Load()
			expectExit(u.t, 0, "", lockctl, "--addr", u.URLs(), "--credentials", credentials,
				"run", "-n", "-E0", "--min-hold=12h", "--until-success", name, "--", "sh", "-c", `echo ran >>"$0"`, output)
		}
	})
	u.t.Cleanup(func() {
		stopped.Store(true)
		attempts.Wait()
	})
	return func(runs int) {
		u.t.Helper()
		stopped.Store(true)
		attempts.Wait()
		if got, err := os.ReadFile(output); err != nil || strings.Count(string(got), "ran") != runs {
			u.t.Errorf("the job %s has written %q, want %d runs: %v", name, got, runs, err)
		}
	}
}
