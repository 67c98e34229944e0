package lockctl

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// One run waits already. The others start at the moment of the loss, while
// the last node still believes in its leader.
func TestALimitedWaitEndsWithoutAQuorum(t *testing.T) {
	const slack = 15 * time.Second // 5 s each for --timeout, the end of a session, and a busy machine
	for name, c := range map[string]struct{ leaderSurvives, paused bool }{
		"followers killed": {true, false}, "followers paused": {true, true},
		"leader killed": {false, false}, "leader paused": {false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := real.Start(t, binaries, 3)
			lost := cluster.Followers()
			if !c.leaderSurvives {
				lost[0] = cluster.Leader()
			}
			env := []string{"LOCKD_ADDR=" + cluster.URLs(), "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
			lockctl := func(line string) (code int, said string) {
				cmd := exec.CommandContext(t.Context(), binaries.Lockctl(), strings.Fields(line)...)
				cmd.Env = env
				output, _ := cmd.CombinedOutput() // the exit code follows
				return cmd.ProcessState.ExitCode(), string(output)
			}
			var all sync.WaitGroup
			defer all.Wait()
			fails := func(wait time.Duration, line string) {
				all.Go(func() {
					began := time.Now()
					code, said := lockctl(line)
					took := time.Since(began)
					if t.Logf("%s: exit code %d after %v", line, code, took); code != 69 || took > wait+slack {
						t.Errorf("%s: %s", line, said)
					}
				})
			}
			if code, said := lockctl("hold held --reason r"); code != 0 {
				t.Fatal(said)
			}
			fails(8*time.Second, "run --wait 8s --run-id early held -- true")
			cluster.Await(waitTime, "a run waits", func() bool {
				_, said := lockctl("list --waiters")
				return strings.Contains(said, "early")
			})
			for _, n := range lost {
				if c.paused {
					n.Signal(syscall.SIGSTOP)
					t.Cleanup(n.Kill)
				} else {
					n.Kill()
				}
			}
			fails(0, "run -n a -- true")
			fails(0, "key acquire e --run-id e --persistent")
			fails(time.Second, "run --wait 1s b -- true")
			fails(time.Second, "hold c --reason r --wait 1s")
			fails(time.Second, "lock acquire d --run-id d --ttl 1m --wait 1s")
		})
	}
}
