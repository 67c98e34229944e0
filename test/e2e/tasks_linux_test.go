package e2e

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/cluster/datadir"
	"lockd/test/real"
)

// stoppedTasks has each task but memory, which is below, and address, which is in test/fault. provoke starts the
// cluster, makes the task fail on n1, and returns how to mend it.
var stoppedTasks = []struct {
	task, words string
	provoke     func(*scene) (mend func())
}{
	{"audit_log", "its audit log is not written", func(s *scene) func() {
		folder := s.TempDir()
		s.startWith("--audit-log=" + folder + "/audit")
		return s.moveAway(folder)
	}},
	{"key_reload", "has not reloaded the cluster key", func(s *scene) func() {
		s.startWith()
		return s.moveAway(filepath.Join(filepath.Dir(s.n1.Dir), datadir.KeyFile))
	}},
	{"socket", "its Unix socket is not served", func(s *scene) func() {
		s.startWith()
		return s.moveAway(s.n1.Socket())
	}},
	{"certificate_reload", "it keeps its old certificate", loseCertificate},
	{"service_manager", "it cannot report to systemd", loseServiceManager},
	{"snapshots", "it takes no snapshots", blockSnapshots},
	{"log", "its log is not written", loseLogReader},
	{"client_port", "its client port fails", func(s *scene) func() {
		return s.blockPort(strings.TrimPrefix(s.n1.URL, "http://"))
	}},
	{"peer_port", "its peer port fails", func(s *scene) func() { return s.blockPort(s.n1.PeerAddr) }},
}

func TestAStoppedTaskIsAWarningAndAMetric(t *testing.T) {
	t.Parallel()
	for _, x := range stoppedTasks {
		t.Run(x.task, func(t *testing.T) {
			t.Parallel()
			c := real.New(t, binaries, 3)
			s := &scene{T: t, c: c, n1: c.Nodes[0], n2: c.Nodes[1]}
			mend := x.provoke(s)
			s.awaitWarning(s.n2, x.words)
			awaitMetrics(c, s.n1, `task_failing.task="`+x.task+`". 1`)
			mend()
			s.awaitTaskWorks(x.task, x.words)
		})
	}
}

func (s *scene) awaitTaskWorks(task, warning string) {
	s.c.Await(time.Minute, task+" works again", func() bool {
		out, _ := newTool(s, s.c).command("check", "--addr=unix:"+s.n2.Socket()).Output() // it may warn of the disk
		return strings.Contains(string(out), "LOCKD") && !strings.Contains(string(out), warning)
	})
	awaitMetrics(s.c, s.n1, `task_failing.task="`+task+`". 0`)
}

// startWith starts the cluster, with further flags for n1.
func (s *scene) startWith(flags ...string) {
	s.n1.Args = flags
	s.c.StartAll()
}

// moveAway renames a file, and has n1 reload.
func (s *scene) moveAway(path string) (moveBack func()) {
	s.must(os.Rename(path, path+".away"))
	s.n1.Signal(syscall.SIGHUP)
	return func() { s.must(os.Rename(path+".away", path)) }
}

func loseCertificate(s *scene) func() {
	files := newCertificates(s.T)
	s.c.HTTP.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool(s.T, files.authority)}}
	s.n1.URL = strings.Replace(s.n1.URL, "http:", "https:", 1)
	s.startWith("--tls-cert="+files.cert, "--tls-key="+files.key)
	return s.moveAway(files.key)
}

func loseServiceManager(s *scene) func() {
	path := s.n1.Log + ".notify"
	s.n1.Prefix = []string{"env", "NOTIFY_SOCKET=" + path}
	s.startWith()
	return func() {
		manager, err := net.ListenPacket("unixgram", path)
		s.must(err)
		s.Cleanup(func() { _ = manager.Close() })
		s.n1.Signal(syscall.SIGHUP) // sends a message
	}
}

func blockSnapshots(s *scene) func() {
	mend := s.exhaustFiles("--snapshot-interval=100ms")
	s.lockctl(s.n2, 0, "", "user", "add", "ci", "--allow=lock a", "--file=-") // makes a snapshot due
	return mend
}

func loseLogReader(s *scene) func() {
	pipe := filepath.Join(s.TempDir(), "log")
	s.must(syscall.Mkfifo(pipe, 0o600))
	open := func(flag int) *os.File {
		file, err := os.OpenFile(pipe, flag, 0)
		s.must(err)
		s.Cleanup(func() { _ = file.Close() })
		return file
	}
	reader := open(os.O_RDWR)
	s.n1.Output = open(os.O_WRONLY)
	s.must(reader.Close())
	s.startWith()
	return func() {
		open(os.O_RDWR)
		s.n1.Signal(syscall.SIGHUP) // writes a line
	}
}

func (s *scene) blockPort(address string) func() {
	mend := s.exhaustFiles()
	conn, err := net.Dial("tcp", address)
	s.must(err)
	s.Cleanup(func() { _ = conn.Close() })
	return mend
}

// exhaustFiles is startWith, and then lets n1 open no more files. Its open connections go on working.
func (s *scene) exhaustFiles(flags ...string) (mend func()) {
	s.startWith(flags...)
	s.c.AwaitEqualTables(time.Minute, s.c.Nodes...)
	s.c.Await(time.Minute, "n2 has a connection over which it asks n1", func() bool {
		status, err := s.n2.Status()
		return err == nil && !slices.ContainsFunc(status.Members, func(m api.Member) bool { return !m.IsReady() })
	})
	var limit unix.Rlimit
	s.must(unix.Prlimit(s.n1.PID(), unix.RLIMIT_NOFILE, nil, &limit))
	s.must(unix.Prlimit(s.n1.PID(), unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}, nil))
	return func() { s.must(unix.Prlimit(s.n1.PID(), unix.RLIMIT_NOFILE, &limit, nil)) }
}

func TestOneFollowerThatIsShortOfMemoryStopsAllAcquires(t *testing.T) {
	t.Parallel()
	s := newScene(t, false)
	k := newCaller(t, s.c).only(s.n2)
	session := k.openSession(time.Hour)
	s.n1.Kill()
	s.lockctl(s.n2, 0, "", "key", "acquire", "released", "--run-id=r") // so another node leads
	s.n1.Prefix = []string{"env", "GOMEMLIMIT=1MiB"}
	s.c.StartAll()
	s.awaitWarning(s.n2, "n1 reports: acquires are refused")
	awaitMetrics(s.c, s.n1, `task_failing.task="memory". 1`)
	for path, body := range map[string]any{
		"/v1/keys/acquire": api.KeyAcquire{Key: "new", RunID: "r"}, "/v1/sessions": map[string]string{"ttl": "1h"},
	} {
		s.c.Await(time.Minute, path+" is refused", func() bool {
			_, text := post(t, s.c, s.n2, path, body)
			return strings.Contains(string(text), `"overloaded"`)
		})
	}
	k.post(http.StatusOK, "/v1/sessions/"+session+"/keepalive", struct{}{})
	s.lockctl(s.n2, 0, "", "key", "release", "released", "--run-id=r")
	s.lockctl(s.n2, 0, "", "freeze", "prod", "--reason=memory", "--for=1h")

	s.n1.Kill()
	s.lockctl(s.n2, 0, "", "key", "acquire", "without-n1", "--run-id=r")
	s.n1.Prefix = nil
	s.c.StartAll()
	s.awaitTaskWorks("memory", "acquires are refused")
}
