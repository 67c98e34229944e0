package real

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// roleVariable tells a copy of the test binary which process it plays.
const roleVariable = "REAL_TEST_ROLE"

func inRole(t *testing.T, role string, attributes *syscall.SysProcAttr) *exec.Cmd {
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
	cmd.Env, cmd.SysProcAttr = append(os.Environ(), roleVariable+"="+role), attributes
	return cmd
}

// A shell starts the tests as a job, and exits while they have paused a node.
func TestAPausedNodeIsLeftAloneWhenTheGroupOfTheTestsIsOrphaned(t *testing.T) {
	switch os.Getenv(roleVariable) {
	case "shell":
		playShell(t)
	case "tests":
		playTests(t)
	default:
		out, err := inRole(t, "shell", &syscall.SysProcAttr{Setsid: true}).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "the node got signal: terminated") {
			t.Errorf("want the node to get only the SIGTERM of its test; error %v, output:\n%s", err, out)
		}
	}
}

func playShell(t *testing.T) {
	job := inRole(t, "tests", &syscall.SysProcAttr{Setpgid: true})
	job.Stdout = os.Stdout
	progress, err := job.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := job.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := bufio.NewReader(progress).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
}

func playTests(t *testing.T) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // as BuildAndRun does under nohup
	shell := os.Getppid()
	n := &Node{Log: filepath.Join(t.TempDir(), "log"), Program: []string{"sleep", "120"}, tb: t, cluster: new(Cluster)}
	n.Launch()
	n.Signal(syscall.SIGSTOP)
	fmt.Fprintln(os.Stderr, "paused")
	// The kernel sends its signals before it makes the shell a zombie.
	Await(t, time.Minute, "the shell is gone", func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", shell))
		return err != nil || os.Getppid() != shell && strings.Contains(string(stat), ") Z ")
	})
	_ = n.cmd.Process.Signal(syscall.SIGTERM) // a SIGHUP may have killed it
	_ = n.cmd.Process.Signal(syscall.SIGCONT)
	n.ExitCode()
	fmt.Println("the node got", n.cmd.ProcessState)
}
