package e2e

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/cluster/datadir"
	"lockd/internal/unixsocket"
	"lockd/test/real"
)

// scene is a healthy cluster of three with a backup.
type scene struct {
	*testing.T
	c          *real.Cluster
	n1, n2, n3 *real.Node
	isJoined   bool
	backup     string
}

func newScene(t *testing.T, isJoined bool) *scene {
	s := &scene{T: t, isJoined: isJoined, backup: filepath.Join(t.TempDir(), "backup")}
	if isJoined {
		s.c = real.Found(t, binaries)
	} else {
		s.c = real.Start(t, binaries, 3)
	}
	s.n1, s.n2, s.n3 = s.c.Nodes[0], s.c.Nodes[1], s.c.Nodes[2]
	s.lockctl(s.n1, 0, "", "snapshot", "save", s.backup)
	s.lockctl(s.n1, 0, "", "key", "acquire", "--persistent", "today", "--run-id=after-the-backup")
	s.c.AwaitEqualTables(time.Minute, s.c.Nodes...)
	return s
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// lockd is beside, with the socket and the key of n.
func (s *scene) lockd(n *real.Node, code int, words string, args ...string) string {
	s.Helper()
	command := []string{args[0], "--socket=" + n.Socket()}
	if !s.isJoined {
		command = append(command, "--cluster-key="+filepath.Join(filepath.Dir(n.Dir), datadir.KeyFile))
	}
	return beside(s.T, n, code, words, append(command, args[1:]...)...)
}

// lockctl runs lockctl as root on n, checks its exit code and its output, and returns that.
func (s *scene) lockctl(n *real.Node, code int, words string, args ...string) string {
	s.Helper()
	stdout, stderr := newTool(s, s.c).run(code, append(args, "--addr=unix:"+n.Socket(), "--timeout=30s")...)
	if !strings.Contains(stdout+stderr, words) {
		s.Fatalf("lockctl %s does not say %q: %s%s", args, words, stdout, stderr)
	}
	return stdout + stderr
}

func (s *scene) awaitWarning(n *real.Node, words string) {
	s.Helper()
	s.c.Await(time.Minute, "check warns: "+words, func() bool {
		out, err := newTool(s, s.c).command("check", "--addr=unix:"+n.Socket()).Output()
		return err != nil && strings.Contains(string(out), words)
	})
}

func (s *scene) otherKey() string {
	file := filepath.Join(s.TempDir(), "other.key")
	real.NewKey(s, file)
	return file
}

func (s *scene) loseDisk(n *real.Node) {
	if n.Running() {
		n.Kill()
	}
	n.Command, n.Args = "", nil
	s.must(os.RemoveAll(n.Dir))
}

// restoreBesideMajority restores the backup on n3 while n1 and n2 are down, and starts them again.
func (s *scene) restoreBesideMajority() {
	s.n1.Kill()
	s.n2.Kill()
	beginAnew(s.T, s.c, s.n3, "init", "--from", s.backup)
	s.n1.Start()
	s.n2.Start()
	s.c.AwaitReady(s.n1, s.n2)
	s.awaitWarning(s.n3, "another cluster counts it as a member")
	awaitMetrics(s.c, s.n3, "other_cluster_callers [1-9]")
}

// replace follows the advice to replace n, which is not n2.
func (s *scene) replace(n *real.Node) {
	if n.Running() {
		n.Kill()
	}
	endsWith(s.T, n, 0, "", "set-aside")
	s.c.AwaitReady(s.n2)
	line := s.lockctl(s.n2, 0, "", "member", "replace", n.Name)
	if s.isJoined {
		n.Command, n.Args = "join", strings.Fields(line)[3:5]
	}
	n.Start()
}

// recoverBesideMajority recovers n3 while n1 and n2 are paused, and lets them go on.
func (s *scene) recoverBesideMajority(times int) {
	s.n1.Signal(syscall.SIGSTOP)
	s.n2.Signal(syscall.SIGSTOP)
	for range times {
		beginAnew(s.T, s.c, s.n3, "recover", "--apply")
	}
	s.n1.Signal(syscall.SIGCONT)
	s.n2.Signal(syscall.SIGCONT)
	s.awaitWarning(s.n3, "n1 at 127.0.0.1, n2 at")
}

// whileOthersAreDown kills all nodes, runs steps, and starts n1 and n2 again.
func (s *scene) whileOthersAreDown(steps func()) {
	for _, n := range s.c.Nodes {
		n.Kill()
	}
	steps()
	s.n1.Start()
	s.n2.Start()
	s.c.AwaitReady(s.n1, s.n2)
}

// join starts n with the join line at the beginning of output.
func (s *scene) join(n *real.Node, output string) {
	n.Command, n.Args = "join", strings.Fields(output)[3:5]
	n.Start()
}

// killAt runs a command of lockd on the stopped node n, and kills it when it is about to make a system call for a
// file in its directory. call is the beginning of that call's name.
func (s *scene) killAt(n *real.Node, call, file, command string, args ...string) {
	s.Helper()
	real.NeedRoot(s, "e2e", "strace")
	n.Prefix = []string{
		"strace", "-D", "-f", "-o/dev/null", "-P", filepath.Join(n.Dir, file), "-einject=/^" + call + ":signal=KILL",
	}
	endsWith(s.T, n, real.BySignal, "", command, args...)
	n.Prefix = nil
}

// interrupt runs a program through a proxy for the socket of n. It presses Ctrl-C at the worst moment: n has
// carried out request, such as "POST /v1/thaw", and the response has not arrived. It returns the program's stderr.
func (s *scene) interrupt(n *real.Node, request, program string, args ...string) string {
	s.Helper()
	done, markDone := context.WithTimeout(s.Context(), time.Minute)
	defer markDone()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "localhost"})
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return unixsocket.Dial(ctx, n.Socket()) }
	proxy.Transport = &http.Transport{DisableKeepAlives: true, DialContext: dial}
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.Method+" "+r.Request.URL.Path == request && r.StatusCode < http.StatusMultipleChoices {
			markDone()
			<-r.Request.Context().Done()
		}
		return r.Request.Context().Err()
	}
	socket := n.Socket() + "2"
	listener, err := net.Listen("unix", socket)
	s.must(err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: proxy}}
	server.Start()
	defer server.Close()
	flags := []string{"--addr=unix:" + socket, "--timeout=1m"}
	if program == binaries.Lockd() {
		flags = []string{"--socket=" + socket}
	}
	running := start(s, exec.Command(program, slices.Concat(args, flags)...))
	<-done.Done()
	s.must(running.cmd.Process.Signal(os.Interrupt))
	if code := running.end(); code == 0 || done.Err() != context.Canceled {
		s.Fatalf("%s was not interrupted at %s: exit code %d: %s", args, request, code, running.err)
	}
	return running.err.String()
}

func (s *scene) wantWords(output, words string) {
	s.Helper()
	if !strings.Contains(output, words) {
		s.Fatalf("want %q in: %s", words, output)
	}
}
