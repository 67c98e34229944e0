package lockctl

import (
	"bufio"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/real"
)

// A waiting job says why it waits, and checks that every few seconds. A hundred jobs must not keep a node busy.
func TestWhatAWaitingJobReadsDoesNotGrowWithThePool(t *testing.T) {
	t.Parallel()
	const small, large = 50, 300
	url := real.Start(t, binaries, 1).URLs()
	cluster, err := client.New(client.Config{Addrs: []string{url}})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close(t.Context())
	freeze := func(ref string) error {
		_, err := cluster.Freeze(t.Context(), api.FreezeSet{Ref: ref, Reason: "broken"})
		return err
	}
	freezeWithPool := func(ref string) error {
		if pool, isFirst := strings.CutSuffix(ref, "/000"); isFirst {
			return freeze(pool)
		}
		return freeze(ref)
	}
	runAndFail := func(acquire api.LockAcquire) func(string) error {
		return func(ref string) error {
			acquire := acquire
			acquire.Ref, acquire.RunID, acquire.TTL = ref, strings.ReplaceAll(ref, "/", "-"), api.Duration(time.Minute)
			if _, err := cluster.LockAcquire(t.Context(), acquire); err != nil {
				return err
			}
			release := api.LockRelease{Ref: ref, RunID: acquire.RunID}
			release.Failure = "exit code 1"
			_, err := cluster.LockRelease(t.Context(), release)
			return err
		}
	}
	hour := api.Duration(time.Hour)
	for name, c := range map[string]struct {
		stop func(ref string) error
		says string
	}{
		"frozen":  {freezeWithPool, "is frozen"},
		"blocked": {runAndFail(api.LockAcquire{MinHold: hour}), "blocked until"},
		"kept":    {runAndFail(api.LockAcquire{KeepOnFailure: hour}), "exit code 1"},
	} {
		for _, size := range []int{small, large} {
			var devices sync.WaitGroup
			for i := range size {
				devices.Go(func() {
					ref := fmt.Sprintf("%s-%03d/%03d", name, size, i)
					_, err := cluster.ResourceSet(t.Context(), ref, api.Labels{"os": "linux"})
					if err == nil {
						err = c.stop(ref)
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
			devices.Wait()
		}
		for _, flag := range []string{"--select", "--tree"} {
			few := bytesOfAWait(t, url, c.says, flag, fmt.Sprintf("%s-%03d", name, small))
			many := bytesOfAWait(t, url, c.says, flag, fmt.Sprintf("%s-%03d", name, large))
			if many > few*3/2 {
				t.Errorf("%s, %s: %d bytes for %d devices, and %d for %d", name, flag, few, small, many, large)
			}
		}
	}
}

// bytesOfAWait starts a job, and returns its traffic until it has printed a line that contains says.
func bytesOfAWait(t *testing.T, url, says string, args ...string) int64 {
	t.Helper()
	proxy := real.StartProxy(t, strings.TrimPrefix(url, "http://"))
	args = append([]string{"run", "--addr", "http://" + proxy.Addr(), "--wait", "30s"}, args...)
	job := exec.CommandContext(t.Context(), binaries.Lockctl(), append(args, "--", "true")...)
	stderr, err := job.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := job.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = job.Process.Signal(syscall.SIGTERM) // it may have exited
		_ = job.Wait()
	}()
	said := ""
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		said += lines.Text() + "\n"
		if strings.Contains(lines.Text(), says) && strings.Contains(said, "waiting for") {
			return proxy.Bytes()
		}
	}
	t.Fatalf("%q has not said %q:\n%s", args, says, said)
	return 0
}
