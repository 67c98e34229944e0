package fault

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// An operator needs three commands on three machines. The first prints the other two.
func TestThreeCommandsMakeACluster(t *testing.T) {
	needNamespaces(t)
	net := newNetwork(t, 3)
	began := time.Now()
	homes := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	lines := net.run(t, 0, homes[0], "init")
	joins := regexp.MustCompile(`sudo lockd (join \S+ \S+)\n`)
	var commands [][]string
	for len(commands) < 2 {
		line, err := lines.ReadString('\n')
		if err != nil {
			t.Fatalf("init printed only %v: %v", commands, err)
		}
		if found := joins.FindStringSubmatch(line); found != nil {
			commands = append(commands, strings.Fields(found[1]))
		}
	}
	for i, command := range commands {
		net.run(t, i+1, homes[i+1], command...)
	}
	said := ""
	lockctl := func(node int, args ...string) bool {
		cmd := exec.Command("ip", append([]string{"netns", "exec", net.space(node), binaries.Lockctl()}, args...)...)
		cmd.Dir = homes[node]
		out, err := cmd.CombinedOutput()
		said = string(out)
		return err == nil
	}
	for node := range 3 {
		real.Await(t, time.Minute, "three healthy voters", func() bool {
			return lockctl(node, "check") && strings.Contains(said, "3 of 3 voters")
		})
	}
	took := time.Since(began)
	t.Logf("a healthy cluster after %v: %s", took, said)
	if took > time.Minute {
		t.Errorf("it took %v", took)
	}
	if !lockctl(1, "key", "acquire", "--persistent", "k", "--run-id", "a") || lockctl(2, "key", "acquire", "--persistent", "k", "--run-id", "b") {
		t.Errorf("the cluster does not lock: %s", said)
	}
	if !lockctl(1, "user", "add", "ci", "--allow", "lock prod", "--file", "ci.lockd") {
		t.Fatal(said)
	}
	checkFromOutside(t, net, filepath.Join(homes[1], "ci.lockd"))
}

// checkFromOutside checks that a client on another machine needs the credentials file and nothing else.
func checkFromOutside(t *testing.T, net *network, credentials string) {
	t.Setenv("LOCKD_CREDENTIALS", credentials)
	for ref, want := range map[string]int{"prod/api": 0, "staging": 77} {
		run := exec.Command(binaries.Lockctl(), "run", ref, "--", "true")
		if out, _ := run.CombinedOutput(); run.ProcessState.ExitCode() != want {
			t.Errorf("run %s: %v, want %d: %s", ref, run.ProcessState, want, out)
		}
	}
	stranger := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer stranger.CloseIdleConnections()
	const noAnswer = 0
	for url, want := range map[string][]int{
		"http://%s:7410/readyz":    {noAnswer, http.StatusBadRequest}, // Go's server says to use HTTPS
		"http://%s:7411/readyz":    {noAnswer},
		"https://%s:7410/v1/locks": {http.StatusUnauthorized},
	} {
		status := noAnswer
		if answer, err := stranger.Get(fmt.Sprintf(url, net.address(1))); err == nil {
			status = answer.StatusCode
			_ = answer.Body.Close()
		}
		if !slices.Contains(want, status) {
			t.Errorf("%s: status %d, want %v", url, status, want)
		}
	}
}

// run runs lockd with args on a node, as an operator would, until the test ends. It returns the
// output.
func (n *network) run(t *testing.T, node int, dir string, args ...string) *bufio.Reader {
	t.Helper()
	return n.runProgram(t, node, dir, binaries.Lockd(), args...)
}

// runProgram is run for any build of lockd.
func (n *network) runProgram(t *testing.T, node int, dir, lockd string, args ...string) *bufio.Reader {
	t.Helper()
	cmd := exec.Command("ip", append([]string{"netns", "exec", n.space(node), lockd}, args...)...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	log := new(bytes.Buffer)
	cmd.Stderr = log
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_, _ = io.Copy(io.Discard, out)
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("lockd %v:\n%s", args, log)
		}
	})
	return bufio.NewReader(out)
}
