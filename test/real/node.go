package real

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/httpcall"
)

// Node is one member of a Cluster. It keeps its files and ports when its process is restarted.
type Node struct {
	Name string
	// URL is the address for clients, PeerAddr the one for other nodes.
	URL      string
	PeerAddr string
	// Dir is the data directory, Log the file with its output.
	Dir, Log string
	// Prefix is a command that the process is started with, such as "ip netns exec NAME".
	// It must replace itself with lockd. It may be empty.
	Prefix []string
	// PeerListen is the address that lockd listens on if PeerAddr is that of a proxy.
	PeerListen string
	// Command is a command of lockd, such as join. It may be empty.
	Command string
	// Args are further flags of this node, which win over those of the cluster, and then the
	// arguments of Command.
	Args []string
	// Output gets the output in place of Log, unless it is nil.
	Output *os.File
	// Program is the whole command line in place of that of lockd, unless it is nil.
	Program []string
	// Fsync delays the fsyncs of the process, unless it is nil.
	Fsync *Fsync

	tb      testing.TB
	cluster *Cluster
	cmd     *exec.Cmd
	ended   <-chan struct{}
}

// Start starts the process and waits until it answers requests. It needs no quorum.
func (n *Node) Start() {
	n.tb.Helper()
	n.Launch()
	n.cluster.Await(startTimeout, n.Name+" answers", func() bool {
		select {
		case <-n.ended:
			n.tb.Fatalf("%s ended: %v\n%s", n.Name, n.cmd.ProcessState, n.logTail())
		default:
		}
		return n.Answers("/livez")
	})
}

// Launch starts the process and does not wait.
func (n *Node) Launch() {
	n.tb.Helper()
	if n.Running() {
		n.tb.Fatalf("%s runs already", n.Name)
	}
	log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		n.tb.Fatal(err)
	}
	defer log.Close()
	command := slices.Concat(n.Prefix, []string{n.cluster.binaries.Lockd()}, n.args())
	if n.Program != nil {
		command = slices.Concat(n.Prefix, n.Program)
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	if n.Output != nil {
		cmd.Stdout, cmd.Stderr = n.Output, n.Output
	}
	prepare := prepareNothing
	if n.Fsync != nil {
		prepare = n.Fsync.Attach
	}
	cmd.SysProcAttr = tiedInOwnGroup()
	ended, err := spawn(cmd, prepare)
	if err != nil {
		n.tb.Fatal(err)
	}
	n.cmd, n.ended = cmd, ended
}

// Spawn starts cmd, which is killed if the process of the test dies. The channel is closed when
// cmd has exited and its ProcessState is set.
func Spawn(cmd *exec.Cmd) (<-chan struct{}, error) {
	cmd.SysProcAttr = tied()
	return spawn(cmd, prepareNothing)
}

func prepareNothing() (finish func(), err error) { return func() {}, nil }

// spawn runs prepare on the thread that then starts cmd, and finish when cmd has exited.
func spawn(cmd *exec.Cmd, prepare func() (finish func(), err error)) (<-chan struct{}, error) {
	started, ended := make(chan error), make(chan struct{})
	go func() {
		// The kernel kills a tied process when the thread that started it exits. So no other
		// goroutine may get this thread: it could lock the thread and exit with it.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(ended)
		finish, err := prepare()
		if err == nil {
			defer finish()
			err = cmd.Start()
		}
		if started <- err; err == nil {
			_ = cmd.Wait() // ProcessState has the result
		}
	}()
	return ended, <-started
}

func (n *Node) args() []string {
	args := []string{
		"--data-dir=" + n.Dir,
		"--listen=" + strings.TrimPrefix(strings.TrimPrefix(n.URL, "https://"), "http://"),
		"--peer-listen=" + cmp.Or(n.PeerListen, n.PeerAddr),
		"--cluster-key=" + n.cluster.key, "--socket=" + n.Socket(),
		"--name=" + n.Name, "--initial-cluster=" + n.cluster.list(),
	}
	if n.Command != "" {
		args = slices.Insert(args, 0, n.Command)
	}
	return slices.Concat(args, n.cluster.args, n.Args)
}

// Socket returns the path of the Unix socket for administrators.
func (n *Node) Socket() string { return strings.TrimSuffix(n.Log, ".log") + ".sock" }

// Copy returns a node with a copy of this node's data directory, as an image of its disk would
// have it, and with ports of its own. The copy is not started.
func (n *Node) Copy(name string) *Node {
	n.tb.Helper()
	if n.Running() {
		n.Signal(syscall.SIGSTOP) // an image has the whole disk of one moment
		defer n.Signal(syscall.SIGCONT)
	}
	port := Ports(n.tb, 2)
	c := &Node{
		Name: n.Name, URL: "http://" + loopback(port), PeerAddr: loopback(port + 1), Args: []string{"--peer-advertise=" + loopback(port+1)},
		Dir: filepath.Join(clusterDir(n.tb), name), Log: filepath.Join(filepath.Dir(n.Log), name+".log"), tb: n.tb, cluster: n.cluster,
	}
	if err := os.CopyFS(c.Dir, os.DirFS(n.Dir)); err != nil {
		n.tb.Fatal(err)
	}
	n.tb.Cleanup(func() {
		if c.Running() {
			c.Kill()
		}
	})
	return c
}

// Running reports whether the process runs.
func (n *Node) Running() bool {
	if n.ended == nil {
		return false
	}
	select {
	case <-n.ended:
		return false
	default:
		return true
	}
}

// PID returns the id of the process, which must have been started.
func (n *Node) PID() int { return n.cmd.Process.Pid }

// Signal sends a signal to the process, which must run.
func (n *Node) Signal(s syscall.Signal) {
	n.tb.Helper()
	if err := n.cmd.Process.Signal(s); err != nil {
		n.tb.Fatalf("%v to %s: %v", s, n.Name, err)
	}
	if s == syscall.SIGSTOP {
		awaitPause(n.cmd.Process.Pid)
	}
}

// Kill kills the process with SIGKILL and waits until it has ended.
func (n *Node) Kill() {
	n.tb.Helper()
	n.Signal(syscall.SIGKILL)
	<-n.ended
}

// Stop stops the process with SIGTERM and returns its exit code.
func (n *Node) Stop() int {
	n.tb.Helper()
	n.Signal(syscall.SIGTERM)
	return n.ExitCode()
}

// BySignal is the exit code of a process that was ended by a signal.
const BySignal = -1

// ExitCode waits until the process has ended and returns its exit code.
func (n *Node) ExitCode() int {
	n.tb.Helper()
	select {
	case <-n.ended:
		return n.cmd.ProcessState.ExitCode()
	case <-time.After(stopTimeout):
		n.tb.Fatalf("%s does not end\n%s", n.Name, n.logTail())
		return -1
	}
}

// Answers reports whether the node answers GET path with 200.
func (n *Node) Answers(path string) bool {
	status, _ := n.Get(path)
	return status == http.StatusOK
}

// Get returns the status and the body that the node answers to GET path, and 0 if it does not
// answer.
func (n *Node) Get(path string) (status int, body []byte) {
	r := n.probe(path)
	return r.Status, r.Body
}

func (n *Node) probe(path string) httpcall.Response {
	client := httpcall.Client{HTTP: n.cluster.HTTP, Timeout: probeTimeout}
	return client.Do(context.Background(), http.MethodGet, n.URL+path, nil)
}

// Voters returns how many members have a vote, as far as the node knows.
func (n *Node) Voters() int {
	status, err := n.Status()
	if err != nil {
		return 0
	}
	voters := 0
	for _, member := range status.Members {
		if member.Suffrage == "voter" {
			voters++
		}
	}
	return voters
}

// Ready reports whether the node serves all requests.
func (n *Node) Ready() bool { return n.Answers("/readyz") }

// Leads reports whether the node is the leader.
func (n *Node) Leads() bool { return n.Running() && n.Answers("/leader") }

// Said reports whether the log contains text.
func (n *Node) Said(text string) bool {
	log, err := os.ReadFile(n.Log)
	if err != nil {
		n.tb.Fatal(err)
	}
	return strings.Contains(string(log), text)
}

// logTail returns the end of the log.
func (n *Node) logTail() string {
	text, err := os.ReadFile(n.Log)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return fmt.Sprintf("--- %s\n%s", filepath.Base(n.Log), strings.Join(lines[max(0, len(lines)-logTailLines):], "\n"))
}
