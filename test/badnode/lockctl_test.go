package badnode_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/test/badnode"
	"lockd/test/real"
)

// binaries are built once for all tests.
var binaries real.Binaries

func TestMain(m *testing.M) {
	real.KeepDataInMemory()
	os.Exit(real.BuildAndRun(m, &binaries, false))
}

// runsPerKind is how often lockctl runs beside each kind. It asks a random node first.
const runsPerKind = 2

// CMD runs for longer than the TTL, so that the lock must be kept alive.
func TestLockctlRunsACommandBesideOneBadNode(t *testing.T) {
	cluster := real.Start(t, binaries, 3)
	leader := cluster.Leader()
	ca := authority(t)
	var all sync.WaitGroup
	for k, kind := range badnode.Kinds() {
		addrs := []string{kind.Start(t, leader.URL)}
		for _, n := range cluster.Followers() {
			addrs = append(addrs, n.URL)
		}
		for i := range runsPerKind {
			all.Go(func() {
				code, output := lockctl(t, []string{"LOCKD_ADDR=" + strings.Join(addrs, ","), "LOCKD_CACERT=" + ca},
					"run", "--ttl", "4s", fmt.Sprintf("kind/%d/%d", k, i), "--", "sleep", "5")
				if code != 0 {
					t.Errorf("%s: exit code %d: %s", kind.Name, code, output)
				}
			})
		}
	}
	all.Wait()
}

// Each command takes longer than the default of --timeout, and than the TTL.
func TestLockctlWaitsForSlowDisksUnlessItHasATimeout(t *testing.T) {
	t.Parallel()
	good := real.Start(t, binaries, 1).Nodes[0].URL
	direct := []string{"LOCKD_ADDR=" + good}
	slow := []string{"HOME=" + t.TempDir(), "LOCKD_ADDR=" + badnode.SlowDisks(func(*http.Request) {
		<-time.After(6 * time.Second)
	})(t, good)}
	var all sync.WaitGroup
	expect := func(want int, args string) {
		if code, output := lockctl(t, slow, strings.Fields(args)...); code != want {
			t.Errorf("%s: exit code %d, want %d: %s", args, code, want, output)
		}
	}
	wasReleased := func(name string) {
		if _, output := lockctl(t, direct, "history", name, "-o", "plain"); !strings.Contains(output, "released") {
			t.Errorf("%s was not released: %s", name, output)
		}
	}
	all.Go(func() {
		expect(0, "run --nonblock --ttl 4s job -- true")
		wasReleased("job")
	})
	all.Go(func() {
		expect(0, "hold --reason why --run-id r held")
		expect(75, "lock acquire --run-id other --ttl 1m --wait 1s held")
		expect(0, "release --run-id r held")
	})
	all.Go(func() { expect(69, "key acquire --persistent --run-id r --timeout 5s impatient") })
	all.Wait()
}

func TestLockctlDoesNotWaitForAClusterWithoutALeader(t *testing.T) {
	t.Parallel()
	cluster := real.Start(t, binaries, 3)
	survivor := cluster.Followers()[0]
	for _, n := range cluster.Nodes {
		if n != survivor {
			n.Kill()
		}
	}
	began := time.Now()
	code, output := lockctl(t, []string{"LOCKD_ADDR=" + cluster.URLs()}, "key", "acquire", "--persistent", "--run-id", "r", "k")
	if took := time.Since(began); code != 69 || took > 15*time.Second {
		t.Errorf("exit code %d after %v: %s", code, took, output)
	}
}

// A machine without a clock battery starts with an old date.
func TestLockctlWaitsUntilACertificateIsValid(t *testing.T) {
	cluster := real.Start(t, binaries, 1)
	validFrom := time.Now().Add(3 * time.Second).Truncate(time.Second)
	addr := badnode.StartTLS(t, cluster.Nodes[0].URL, validFrom, validFrom.Add(time.Hour))
	code, output := lockctl(t, []string{"LOCKD_ADDR=" + addr, "LOCKD_CACERT=" + authority(t)},
		"run", "--wait", "30s", "--timeout", "1s", "early", "--", "true")
	if code != 0 || time.Now().Before(validFrom) {
		t.Errorf("exit code %d %v before the certificate is valid: %s", code, time.Until(validFrom), output)
	}
}

// Without an answer nobody knows whether the lock is held, and without the run nobody can release it.
func TestLockctlSaysHowToReleaseALockWhoseAnswerWasLost(t *testing.T) {
	good := real.Start(t, binaries, 1).Nodes[0].URL
	for _, args := range []string{
		"hold --reason why", "lock acquire --persistent --run-id l", "key acquire --persistent --run-id r",
	} {
		args := append(strings.Fields(args), "--timeout", "2s")
		env := []string{"HOME=" + t.TempDir(), "LOCKD_ADDR=" + badnode.LosesAnswers(1)(t, good)}
		if code, output := lockctl(t, env, append(args, args[0]+"/once")...); code != 0 || strings.Contains(output, "already") {
			t.Errorf("%s, one answer is lost: exit code %d: %s", args, code, output)
		}
		env[1] = "LOCKD_ADDR=" + badnode.LosesAnswers(100)(t, good)
		code, output := lockctl(t, env, append(args, args[0]+"/never")...)
		_, release, said := strings.Cut(output, "This releases it: lockctl ")
		release, _, _ = strings.Cut(release, "\n")
		if code != 69 || !said {
			t.Errorf("%s, all answers are lost: exit code %d: %s", args, code, output)
		} else if code, output := lockctl(t, []string{"LOCKD_ADDR=" + good}, strings.Fields(release)...); code != 0 {
			t.Errorf("%s: exit code %d: %s", release, code, output)
		}
	}
}

// authority returns the file with the certificate that signs those of badnode.
func authority(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "ca")
	if err := os.WriteFile(file, badnode.Authority(), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestLockctlNamesTheProxyThatDeniesAccess(t *testing.T) {
	denies := badnode.Says(403, "text/html", "<h1>403 Forbidden</h1>")(t, "")
	for _, tc := range []struct {
		name, says string
		env        []string
	}{
		{"before the node", "something other than lockd answered 403", []string{"LOCKD_ADDR=" + denies}},
		{"HTTP_PROXY", "the proxy " + denies + " that HTTP_PROXY names answered 403", []string{"LOCKD_ADDR=http://node.test:7410", "HTTP_PROXY=" + denies}},
		{"HTTPS_PROXY", "the proxy " + denies + " that HTTPS_PROXY names answered 403", []string{"LOCKD_ADDR=https://node.test:7410", "HTTPS_PROXY=" + denies}},
	} {
		began := time.Now()
		code, output := lockctl(t, tc.env, "lock", "list")
		if code != 77 || !strings.Contains(output, tc.says) || strings.Contains(output, "<") {
			t.Errorf("%s: exit code %d after %v: %s", tc.name, code, time.Since(began), output)
		}
	}
}

// lockctl runs lockctl with nothing but env as its environment.
func lockctl(t *testing.T, env []string, args ...string) (code int, output string) {
	cmd := exec.CommandContext(t.Context(), binaries.Lockctl(), args...)
	cmd.Env = append(env, "PATH="+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Error(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}
