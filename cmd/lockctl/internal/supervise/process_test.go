package supervise

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/test/testenv"
)

// TestMain lets the test binary be the supervisor, too.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == SupervisorCommand {
		if _, err := RunSupervisor(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		os.Exit(0)
	}
	testenv.AppendSystemPath()
	os.Exit(m.Run())
}

// shellConfig runs a script, and gives it a minute to end.
func shellConfig(t *testing.T, script string) Config {
	t.Helper()
	path, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}
	return Config{
		Path: path, Args: []string{"sh", "-c", script}, Env: os.Environ(),
		Policy: Policy{StopSignal: syscall.SIGTERM, KillAfter: time.Minute},
		Say: func(format string, args ...any) {
			if !strings.HasPrefix(format, "killed") && !strings.Contains(format, "was cancelled") {
				t.Errorf(format, args...)
			}
		},
	}
}

func prepare(t *testing.T, stdin, stdout, stderr *os.File) *Process {
	t.Helper()
	p, err := Prepare([3]*os.File{stdin, stdout, stderr}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// start starts the command and waits for the first line that it prints, if any. The
// rest of the output ends when the last process ends that can write to it.
func start(t *testing.T, config Config) (p *Process, rest *bufio.Reader) {
	t.Helper()
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = read.Close() })
	if err := read.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	p = prepare(t, os.Stdin, write, os.Stderr)
	if err := p.Start(t.Context(), config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Close()
		for _, d := range newTree(0, 0).list() {
			_ = syscall.Kill(d.pid, syscall.SIGKILL) // the test may have ended it
		}
	})
	if err := write.Close(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(read)
	if _, err := lines.ReadString('\n'); err != nil && err != io.EOF {
		t.Fatal(err)
	}
	return p, lines
}

func TestExitCodeIsTheCommandsOwn(t *testing.T) {
	for script, want := range map[string]int{"exit 0": 0, "exit 7": 7, "kill -9 $$": 128 + 9, "kill -TERM $$": 128 + 15} {
		p, _ := start(t, shellConfig(t, script))
		if code := p.Outcome().ExitCode(); code != want {
			t.Errorf("%s: exit code %d, want %d", script, code, want)
		}
		p.Close()
	}
}

func TestStopEndsTheCommandAndAllItStarted(t *testing.T) {
	soon := 500 * time.Millisecond
	for _, c := range []struct {
		name, script string
		killAfter    time.Duration
		code         int
		killed       bool
		output       string
	}{
		{name: "a command that handles the signal", script: `trap 'exit 3' TERM; echo ready; while :; do sleep 0.1; done`, killAfter: time.Minute, code: 3},
		{name: "a command that ignores the signal", script: `trap '' TERM; sleep 600 & echo ready; sleep 600; sleep 600`, killAfter: soon, code: 128 + 9, killed: true},
		{
			name: "a child that needs time", killAfter: time.Minute, code: 128 + 15, output: "done\n",
			script: `(trap 'sleep 0.2; echo done; exit' TERM; echo ready; while :; do sleep 0.01; done) & wait`,
		},
		{
			name: "a child in a session of its own", killAfter: soon, code: 128 + 15, killed: true,
			script: `setsid sh -c 'trap "" TERM; echo ready; sleep 600; sleep 600' & wait`,
		},
		{
			name: "a daemon", killAfter: time.Minute, code: 128 + 15,
			script: `(setsid sh -c 'echo ready; exec sleep 600' &); exec sleep 600`,
		},
		{
			name: "a daemon that is started meanwhile", killAfter: time.Minute, code: 4,
			script: `trap '(setsid sleep 600 &); exit 4' TERM; echo ready; while :; do sleep 0.01; done`,
		},
		{
			name: "a clean-up", killAfter: time.Minute, code: 4, output: "done\n",
			script: `trap 'sh -c "sleep 0.3 && echo done"; exit 4' TERM; echo ready; while :; do sleep 0.01; done`,
		},
		{name: "a stopped command", script: `echo ready; kill -STOP $$; exit 5`, killAfter: time.Minute, code: 128 + 15},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := shellConfig(t, c.script)
			config.KillAfter = c.killAfter
			p, rest := start(t, config)
			survivors := p.Abort(c.killAfter)
			killed := p.Outcome().Killed
			if survivors != "" {
				t.Errorf("%s survive", survivors)
			}
			if code := p.Outcome().ExitCode(); code != c.code || killed != c.killed {
				t.Errorf("exit code %d, killed %v", code, killed)
			}
			if text, err := io.ReadAll(rest); err != nil || string(text) != c.output {
				t.Errorf("%q, %v", text, err)
			}
		})
	}
}

func TestStopKillsAtOnceWhenNoTimeIsLeft(t *testing.T) {
	var left atomic.Int64
	left.Store(int64(time.Minute))
	config := shellConfig(t, `trap '' TERM; echo ready; while :; do sleep 600; done`)
	config.TimeLeft = func() time.Duration { return time.Duration(left.Load()) }
	p, _ := start(t, config)
	left.Store(0)
	if p.Abort(time.Minute); !p.Outcome().Killed {
		t.Error("it was not killed")
	}
}

func TestAStoppedCommandDoesNotContinueAfterItsDeadline(t *testing.T) {
	stopped := exec.Command("sh", "-c", "kill -STOP $$")
	if err := stopped.Start(); err != nil {
		t.Fatal(err)
	}
	awaitStopped(t, stopped.Process.Pid)
	s := newSupervisor(newLink(new(bytes.Buffer)))
	s.tree, s.launch = newTree(stopped.Process.Pid, 0), launch{Deadline: uptime(), Policy: Policy{Mixed: true}}
	resume := []sighting{{signal: syscall.SIGCONT, by: atParent}}
	if s.deliverAll(resume); stateOf(stopped.Process.Pid) != "T" {
		t.Error("it continues")
	}
	s.Deadline += time.Minute
	s.deliverAll(resume)
	_ = stopped.Wait() // an earlier test may have left a goroutine that reaps it
}

// stateOf returns the state of a process as in proc_pid_stat(5).
func stateOf(pid int) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(text), ") ")
	return rest[:min(1, len(rest))]
}

func awaitStopped(t *testing.T, pid int) {
	t.Helper()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(10 * time.Second); time.Now().Before(deadline); <-ticker.C {
		if stateOf(pid) == "T" {
			return
		}
	}
	t.Fatal("the command does not stop")
}

func TestSignalsReachTheWholeGroup(t *testing.T) {
	p, rest := start(t, shellConfig(t, `trap 'echo usr1; exit 4' USR1; sleep 600 & echo ready; wait`))
	if err := syscall.Kill(os.Getpid(), syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	if code := p.Outcome().ExitCode(); code != 4 {
		t.Errorf("exit code %d", code)
	}
	if text, err := rest.ReadString('\n'); err != nil || text != "usr1\n" {
		t.Errorf("%q, %v", text, err)
	}
}

func TestStartDoesNothingAfterASignal(t *testing.T) {
	why := errors.New("interrupted")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(why)
	if err := prepare(t, nil, nil, nil).Start(ctx, shellConfig(t, "exit 0")); !errors.Is(err, why) {
		t.Errorf("%v", err)
	}
}

func TestParentsAreListedBeforeTheirChildren(t *testing.T) {
	p, _ := start(t, shellConfig(t, `sh -c 'sh -c "sleep 600 & sleep 600 & echo ready; wait"; true'; true`))
	all := newTree(0, 0).list()
	if !HasProc() {
		t.Skip("this system does not list processes: run the test on Linux, with /proc mounted")
	}
	seen := map[int]bool{os.Getpid(): true}
	for _, d := range all {
		if seen[d.pid] = true; !seen[d.parent] {
			t.Errorf("%d comes before its parent %d", d.pid, d.parent)
		}
	}
	if len(all) < 6 || !seen[p.PID()] { // the supervisor, three shells and two children
		t.Errorf("%v", all)
	}
}

func TestADaemonSurvivesTheEndOfTheCommand(t *testing.T) {
	p, rest := start(t, shellConfig(t, `(setsid sh -c 'echo $$; sleep 0.3; echo done' &); exit 0`))
	if p.Outcome().ExitCode() != 0 {
		t.Error("the command did not end by itself")
	}
	p.Close()
	if text, err := io.ReadAll(rest); err != nil || string(text) != "done\n" {
		t.Errorf("%q, %v", text, err)
	}
}

func TestTheSupervisorKillsWhenTheDeadlineIsOver(t *testing.T) {
	var left atomic.Int64
	left.Store(int64(time.Minute))
	config := shellConfig(t, `trap '' TERM; (setsid sleep 600 &); echo ready; sleep 600; sleep 600`)
	config.TimeLeft = func() time.Duration { return time.Duration(left.Load()) }
	p, rest := start(t, config)
	left.Store(int64(10 * time.Millisecond)) // and nothing calls Stop, as if this process were stopped
	if code := p.Outcome().ExitCode(); code != 128+int(syscall.SIGKILL) {
		t.Errorf("exit code %d", code)
	}
	if _, err := io.ReadAll(rest); err != nil { // ends with the last process that can write
		t.Error(err)
	}
}

func TestTheSupervisorLooksForANewDeadlineBeforeItKills(t *testing.T) {
	const noProcess = 1 << 30 // higher than any pid
	s := newSupervisor(newLink(new(bytes.Buffer)))
	s.tree, s.Deadline = newTree(noProcess, 0), uptime()-time.Second
	if s.act(); s.pause() > orderDelay || s.state != running {
		t.Errorf("pause %v, %s", s.pause(), s.state)
	}
	s.obey(order{Kind: orderHeartbeat, Deadline: uptime() + time.Minute})
	if s.act(); s.pause() != wakeInterval || s.state != running {
		t.Errorf("pause %v, %s", s.pause(), s.state)
	}
}

func TestNothingSurvivesASupervisorThatIsKilled(t *testing.T) {
	config, warnings := shellConfig(t, `setsid sleep 600 & (setsid sleep 600 &); echo ready; wait`), make(chan string, 1)
	config.Say = func(format string, _ ...any) { warnings <- format }
	p, rest := start(t, config)
	if err := p.supervisor.Kill(); err != nil {
		t.Fatal(err)
	}
	if code := p.Outcome().ExitCode(); code != 128+int(syscall.SIGKILL) {
		t.Errorf("exit code %d", code)
	}
	if killed, survivors := p.Outcome().Killed, p.Abort(0); !killed || survivors != "" {
		t.Errorf("killed %v, survivors %q", killed, survivors)
	}
	if len(warnings) != 1 {
		t.Error("the user is not told why the command was killed")
	}
	if _, err := io.ReadAll(rest); err != nil {
		t.Error(err)
	}
}

func TestASignalToTheSupervisorReachesTheCommand(t *testing.T) {
	p, _ := start(t, shellConfig(t, `trap 'exit 4' TERM; echo ready; while :; do sleep 0.01; done`))
	if err := p.supervisor.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := p.Outcome().ExitCode(); code != 4 {
		t.Errorf("exit code %d", code)
	}
}

func TestASignalToAllProcessesArrivesOnce(t *testing.T) {
	p, rest := start(t, shellConfig(t, `trap 'echo term' TERM; trap 'over=1' USR1; echo ready; while test -z "$over"; do sleep 0.01; done; sleep 0.1; exit 4`))
	// As systemd does when it stops a service.
	for _, pid := range []int{os.Getpid(), p.supervisor.Pid, p.PID()} {
		if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGUSR1); err != nil { // forwarded after TERM
		t.Fatal(err)
	}
	if code := p.Outcome().ExitCode(); code != 4 {
		t.Errorf("exit code %d", code)
	}
	if text, err := io.ReadAll(rest); err != nil || string(text) != "term\n" {
		t.Errorf("%q, %v", text, err)
	}
}
