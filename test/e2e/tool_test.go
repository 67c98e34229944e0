package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"lockd/test/real"
)

// lockctlTimeout is when a lockctl that does not end is killed.
const lockctlTimeout = 45 * time.Second

// tool runs lockctl with one cluster.
type tool struct {
	tb   testing.TB
	env  []string
	path string
}

func newTool(tb testing.TB, c *real.Cluster) *tool {
	return &tool{tb: tb, path: binaries.Lockctl(), env: append(os.Environ(), "LOCKD_ADDR="+c.URLs(), "LOCKD_RUN_ID=")}
}

func (k *tool) command(args ...string) *exec.Cmd {
	cmd := exec.Command(k.path, args...)
	cmd.Env = k.env
	return cmd
}

// run runs lockctl and expects the given exit code.
func (k *tool) run(want int, args ...string) (stdout, stderr string) {
	k.tb.Helper()
	var out, err bytes.Buffer
	cmd := k.command(args...)
	cmd.Stdout, cmd.Stderr = &out, &err
	if startErr := cmd.Start(); startErr != nil {
		k.tb.Fatal(startErr)
	}
	if got := exit(cmd); got != want {
		k.tb.Fatalf("lockctl %s: exit %d, want %d\n%s%s", strings.Join(args, " "), got, want, &out, &err)
	}
	return out.String(), err.String()
}

// exit waits for a started command and returns its exit code.
func exit(cmd *exec.Cmd) int {
	timer := time.AfterFunc(lockctlTimeout, func() { _ = cmd.Process.Kill() })
	defer timer.Stop()
	err := cmd.Wait()
	var ended *exec.ExitError
	if err != nil && !errors.As(err, &ended) {
		return -2
	}
	return cmd.ProcessState.ExitCode()
}

// holding is a program that holds a lock while it works, such as "lockctl run".
type holding struct {
	cmd   *exec.Cmd
	in    io.WriteCloser
	lines *bufio.Reader
	err   *bytes.Buffer
}

// start starts a program that writes a line when it holds its lock.
func start(tb testing.TB, cmd *exec.Cmd) *holding {
	tb.Helper()
	h := &holding{cmd: cmd, err: new(bytes.Buffer)}
	out, err := h.cmd.StdoutPipe()
	if err != nil {
		tb.Fatal(err)
	}
	if h.in, err = h.cmd.StdinPipe(); err != nil {
		tb.Fatal(err)
	}
	h.cmd.Stderr = h.err
	if err := h.cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if h.cmd.ProcessState == nil {
			_ = h.cmd.Process.Kill()
			_ = h.cmd.Wait()
		}
	})
	h.lines = bufio.NewReader(out)
	return h
}

// awaitLine waits for the next line of output.
func (h *holding) awaitLine(tb testing.TB) string {
	tb.Helper()
	line, err := h.lines.ReadString('\n')
	if err != nil {
		tb.Fatalf("%v: %s", err, h.err)
	}
	return line
}

// end closes stdin and waits until the program and all processes that share its stdout have
// ended. It returns the exit code.
func (h *holding) end() int {
	_ = h.in.Close()                    // fails if the program has ended
	_, _ = io.Copy(io.Discard, h.lines) // the last writer closes the pipe
	return exit(h.cmd)
}

func parsed[T any](tb testing.TB, text string) T {
	tb.Helper()
	var value T
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		tb.Fatalf("%v: %s", err, text)
	}
	return value
}
