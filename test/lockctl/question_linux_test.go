package lockctl

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockd/test/real"
)

// openTerminal returns both ends of a new pseudo-terminal.
func openTerminal(t *testing.T) (user, program *os.File) {
	t.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	user = os.NewFile(uintptr(fd), "ptmx")
	t.Cleanup(func() { _ = user.Close() })
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err == nil {
		program, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return user, program
}

const question = "Type y or n"

// ahead begins an answer that is typed before the script starts.
const ahead = "ahead:"

// atTerminal runs a script at a terminal, and types answer if lockctl asks. It returns the exit code
// and what the terminal has shown.
func atTerminal(t *testing.T, env []string, script, answer string) (code int, shown string) {
	t.Helper()
	user, program := openTerminal(t)
	if input, ok := strings.CutPrefix(answer, ahead); ok {
		if _, err := user.WriteString(input); err != nil {
			t.Fatal(err)
		}
		answer = ""
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = env, program, program, program
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = program.Close()
	if err := user.SetReadDeadline(time.Now().Add(2 * waitTime)); err != nil {
		t.Fatal(err)
	}
	for buffer := make([]byte, 4096); ; {
		n, err := user.Read(buffer)
		if shown += string(buffer[:n]); os.IsTimeout(err) {
			t.Fatalf("%s does not end:\n%s", script, shown)
		} else if err != nil { // the last process has closed the terminal
			break
		}
		if answer != "" && strings.Contains(shown, question) {
			if _, err := user.WriteString(answer); err != nil {
				t.Fatal(err)
			}
			answer = ""
		}
	}
	_ = cmd.Wait() // how it ended is in ProcessState
	return exitCode(cmd.ProcessState), shown
}

func TestADoubtfulCommandAsksAtATerminal(t *testing.T) {
	cluster := real.Start(t, binaries, 1)
	const (
		hold = "exec lockctl hold $N --tree --reason test $N-before $N-prod"
		run  = "lockctl run $N kubectl exec $N-pod -- true"
	)
	for i, c := range []struct {
		script, answer string
		code           int
		asks, locks    bool
	}{
		{hold, "n\n", 64, true, false},
		{hold, "\n", 64, true, false},
		{hold, "\x04", 0, true, true},    // the end of the input
		{hold, "\x03", 130, true, false}, // Ctrl-C
		{hold, "y\n", 0, true, true},
		{run, "no\n", 64, true, false},
		{run, "YES\n", 0, true, true},
		{"lockctl run --any 1 --reason training $N-a $N-b $N-c -- lockctl run $N -- true", "", 0, false, true},
		{`eval "$(lockctl lock acquire --persistent $N --export --reason two $N-words)"`, "n\n", 64, true, false},
		// CMD gets what is typed after the answer.
		{`lockctl run $N ssh -- sh -c 'read line; test "$line" = next'`, "y\nnext\n", 0, true, true},
		// Input that is already waiting belongs to CMD, and so does its end.
		{`lockctl run $N ssh -- sh -c 'read line; test "$line" = first'`, ahead + "first\n", 0, false, true},
		{"lockctl run $N ssh -- cat", ahead + "\x04", 0, false, true},
		{run + " </dev/null", "", 0, false, true},
		{run + " 2>/dev/null", "", 0, false, true},
		{"set -m; " + run + " & wait $!", "", 0, false, true},
		{"lockctl hold $N $N-prod --reason 'test before'", "", 0, false, true},
	} {
		name := fmt.Sprint("case", i)
		env := []string{
			"N=" + name, "LOCKD_ADDR=" + cluster.URLs(), "HOME=" + t.TempDir(),
			"PATH=" + string(binaries) + ":" + os.Getenv("PATH"),
		}
		code, shown := atTerminal(t, env, c.script, c.answer)
		_, traces := atTerminal(t, env, "lockctl list $N -o plain; lockctl history $N -o plain 2>/dev/null", "")
		if code != c.code || strings.Contains(shown, question) != c.asks || (traces != "") != c.locks {
			t.Errorf("%s, answer %q: exit code %d, holds %q\n%s", c.script, c.answer, code, traces, shown)
		}
	}
}
