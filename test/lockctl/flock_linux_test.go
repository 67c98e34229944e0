package lockctl

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
	"lockd/test/testenv"
)

const ctrlC, ctrlZ, ctrlBackslash = "\x03", "\x1a", "\x1c"

// jobs are the programs of the scenes. They start no process while they wait, so no signal finds them in a fork.
var jobs = map[string]string{
	"deploy": `echo deploy $1 >>log; echo "<$1>"; exec sleep 600`,
	// count records each signal for a moment after the first.
	"count": `mkfifo idle$$; exec 3<>idle$$; for s in INT TERM QUIT HUP USR1; do trap "echo $s >>log; got=1" $s; done
		echo $$ >pid; echo "<counting>"; until [ $got ]; do read -t 0.05 -u 3; done; read -t 0.5 -u 3; read -t 0.1 -u 3
		echo over >>log`,
	"ask": `printf "<name?>"; read name; echo hello $name >>log; echo "<asked>"`,
	// later does not read while it is being stopped, or it could take a line that is meant for the shell.
	"later":    `mkfifo go; echo "<running>"; read <go; exec ask`,
	"password": `stty -echo </dev/tty; printf "<password?>" >/dev/tty; read word </dev/tty; stty echo </dev/tty; echo $word`,
}

// A scene is a script that locks with $L, and what a user types meanwhile.
type scene struct {
	name string
	// script is run by a shell. If it is empty, the shell is interactive.
	script string
	// dialogue has, in turn, what the user waits to see and then types. With "began" the user waits for that file.
	dialogue []string
	// want is the content of the file log.
	want string
}

var scenes = []scene{
	{"Ctrl-C stops a script", `for host in a b; do $L deploy $host; done; echo switch >>log`,
		[]string{"<a>", ctrlC}, "deploy a\n"},
	{"Ctrl-C stops a loop at the prompt", "", []string{
		"<prompt>", "for host in a b; do $L deploy $host; done\n", "<a>", ctrlC, "<prompt>", "echo $? >>log; exit\n",
	}, "deploy a\n130\n"},
	{"Ctrl-C stops a script that waits for the lock",
		`$L deploy holder & until test -s log; do sleep 0.02; done; (sleep 1; echo "<waiting>") &
		for host in a b; do $L deploy $host; done; echo switch >>log`,
		[]string{"<waiting>", ctrlC}, "deploy holder\n"},
	{"Ctrl-C stops xargs", `printf '%s\n' a a a a | xargs -P 2 -n 1 $L deploy; echo switch >>log`,
		[]string{"<a>", ctrlC}, "deploy a\n"},
	{"Ctrl-C arrives once", `trap : INT; $L count; until grep -q over log; do sleep 0.05; done`,
		[]string{"<counting>", ctrlC}, "INT\nover\n"},
	{`Ctrl-\ arrives once`, `ulimit -c 0; trap : QUIT; $L count; until grep -q over log; do sleep 0.05; done`,
		[]string{"<counting>", ctrlBackslash}, "QUIT\nover\n"},
	{"Ctrl-Z and fg", "", []string{
		"<prompt>", "$L later\n", "<running>", ctrlZ, "<prompt>", "echo $? >>log; (echo >go &); fg\n",
		"<name?>", "Ann\n", "<prompt>", "exit\n",
	}, "148\nhello Ann\n"},
	{"Ctrl-Z stops a script", "", []string{
		"<prompt>", "sh -c '$L later; echo after >>log'\n", "<running>", ctrlZ,
		"<prompt>", "echo $? >>log; (echo >go &); fg\n", "<name?>", "Ann\n", "<prompt>", "exit\n",
	}, "148\nhello Ann\nafter\n"},
	{"Ctrl-Z does nothing without a shell, as under ssh -t", `exec $L ask`,
		[]string{"<name?>", ctrlZ, "^Z", "Ann\n"}, "hello Ann\n"},
	{"Ctrl-C without a shell", `exec $L deploy a`, []string{"<a>", ctrlC}, "deploy a\n"},
	{"a prompt before a pipe", `password | $L sh -c 'touch began; cat >>log'`,
		[]string{"<password?>", "began", "", "secret\n"}, "secret\n"},
	{"a prompt behind a pipe", `echo data | $L sh -c 'password; cat' | cat >>log`,
		[]string{"<password?>", "secret\n"}, "secret\ndata\n"},
	{"a pager", `$L sh -c 'touch began; seq 100; until test -e shown; do sleep 0.02; done' | { until test -e began; do sleep 0.02; done
		password >>log; touch shown; wc -l >>log; }`, []string{"<password?>", "q\n"}, "q\n100\n"},
	{"a background job leaves the terminal to its script",
		`$L sh -c 'touch began; until test -s log; do sleep 0.02; done' & until test -e began; do sleep 0.02; done
		ask; wait $!; echo $? >>log`, []string{"<name?>", "Ann\n"}, "hello Ann\n0\n"},
	{"a background job that reads waits for fg", "", []string{
		"<prompt>", "$L ask & until ps -o stat= -p $! | grep -q T; do sleep 0.02; done; echo '<'stopped'>'; fg\n",
		"<stopped>", "", "ask", "Ann\n", "<asked>", "", "<prompt>", "exit\n",
	}, "hello Ann\n"},
	{"kill %1 arrives once", "", []string{
		"<prompt>", "$L count &\n", "<counting>", "kill %1; until grep -q over log; do sleep 0.05; done; exit\n",
	}, "TERM\nover\n"},
	{"timeout arrives once",
		`timeout 600 $L count & until test -s pid; do sleep 0.02; done; kill -ALRM $!; wait $!; code=$?
		until grep -q over log; do sleep 0.05; done; echo $code >>log`, nil, "TERM\nover\n124\n"},
	{"a closed pipe", `{ $L yes; echo $? >>log; } | head -1 >/dev/null; $L echo free >>log`, nil, "141\nfree\n"},
}

// play returns the scene's log, and what the terminal has shown.
func (s scene) play(t *testing.T, shell string, env []string) (log, shown string) {
	dir := t.TempDir()
	for name, text := range jobs {
		if err := testenv.WriteProgram(filepath.Join(dir, name), "#!/bin/bash\n"+text+"\n"); err != nil {
			t.Fatal(err)
		}
	}
	user, program := openTerminal(t)
	cmd := exec.CommandContext(t.Context(), shell, "-c", s.script)
	if s.script == "" {
		cmd.Args = append([]string{shell}, map[string][]string{"bash": {"--norc", "-i"}, "dash": {"-i"}}[shell]...)
	}
	cmd.Env = append(env, "PS1=<prompt>", "TERM=dumb", "HOME="+dir, "PATH="+dir+":"+string(binaries)+":"+os.Getenv("PATH"))
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = dir, program, program, program
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = program.Close()
	_ = user.SetReadDeadline(time.Now().Add(2 * waitTime))
	buffer, seen := make([]byte, 4096), 0
	for dialogue := s.dialogue; ; {
		for ; len(dialogue) > 0 && strings.Contains(shown[seen:], dialogue[0]); dialogue = dialogue[2:] {
			seen += strings.Index(shown[seen:], dialogue[0]) + len(dialogue[0])
			if dialogue[1] == "began" {
				real.Await(t, waitTime, "the command", func() bool { _, err := os.Stat(dir + "/began"); return err == nil })
			} else if _, err := user.WriteString(dialogue[1]); err != nil {
				t.Fatal(err)
			}
		}
		n, err := user.Read(buffer)
		if shown += string(buffer[:n]); os.IsTimeout(err) {
			t.Fatalf("it does not end:\n%s", shown)
		} else if err != nil { // the shell has ended, and the terminal with it
			break
		}
	}
	_ = cmd.Wait() // the log shows what has happened
	text, _ := os.ReadFile(filepath.Join(dir, "log"))
	return string(text), shown
}

func TestWhatWorksUnderFlockWorksUnderLockctl(t *testing.T) {
	for _, program := range []string{"flock", "bash", "dash", "ps"} {
		needProgram(t, program)
	}
	cluster := real.Start(t, binaries, 1)
	for i, s := range scenes {
		for _, shell := range []string{"bash", "dash"} {
			name := fmt.Sprint(shell, i)
			for tool, locker := range map[string]string{"flock": "flock file", "lockctl": "lockctl run " + name + " --"} {
				t.Run(fmt.Sprint(s.name, "/", shell, "/", tool), func(t *testing.T) {
					t.Parallel()
					if log, shown := s.play(t, shell, []string{"L=" + locker, "LOCKD_ADDR=" + cluster.URLs()}); log != s.want {
						t.Errorf("the log has %q, want %q\n%s", log, s.want, shown)
					}
				})
			}
		}
	}
}

// strace stands in for a busy machine: it holds up the supervisor while CMD runs and no witness does, or the witness
// when it has got the signal.
func TestCtrlCArrivesOnceOnABusyMachine(t *testing.T) {
	needProgram(t, "strace")
	cluster := real.Start(t, binaries, 1)
	for call, delay := range map[string]string{"pipe2": "delay_enter=200ms", "rt_sigtimedwait": "delay_exit=200ms"} {
		t.Run(call, func(t *testing.T) {
			t.Parallel()
			locker := fmt.Sprintf("L=strace -I3 -f -o /dev/null -e %s -e inject=%[1]s:%s lockctl run %[1]s --", call, delay)
			s := scene{script: `trap : INT; $L count`, dialogue: []string{"<counting>", ctrlC}}
			if log, shown := s.play(t, "bash", []string{locker, "LOCKD_ADDR=" + cluster.URLs()}); log != "INT\nover\n" {
				t.Errorf("the log has %q\n%s", log, shown)
			}
		})
	}
}
