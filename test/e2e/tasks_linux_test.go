package e2e

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/cluster/datadir"
	"lockd/test/real"
)

// stoppedTasks has each task but memory, which is below, address, which is in test/fault, and connections, which is
// in test/jobs. provoke starts the cluster, makes the task fail on n1, and returns how to mend it.
var stoppedTasks = []struct {
	task, words string
	provoke     func(*scene) (mend func())
}{
	{"audit_log", "its audit log is not being written", func(s *scene) func() {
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
	{"snapshots", "it is not taking snapshots", blockSnapshots},
	{"log", "its log is not being written", loseLogReader},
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
			c := real.New(t, binaries, 1)
			s := &scene{T: t, c: c, n1: c.Nodes[0]}
			mend := x.provoke(s)
			s.awaitTask(x.task, x.words, true)
			mend()
			s.awaitTask(x.task, x.words, false)
		})
	}
}

// awaitTask waits until check and the metric both say whether a task of n1 fails.
func (s *scene) awaitTask(task, warning string, fails bool) {
	s.Helper()
	address := s.n1.URL
	if strings.HasPrefix(address, "https:") {
		address = "unix:" + s.n1.Socket()
	}
	s.c.Await(time.Minute, fmt.Sprintf("check says %q: %t", warning, fails), func() bool {
		out, err := newTool(s, s.c).command("check", "--addr", address).Output()
		warns := err != nil && strings.Contains(string(out), warning)
		return warns == fails
	})
	awaitMetrics(s.c, s.n1, `task_failing.task="`+task+`". `+map[bool]string{false: "0", true: "1"}[fails])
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
	mend := s.exhaustFiles("--snapshot-interval=100ms", "--snapshot-entries=1")
	newTool(s, s.c).run(0, "user", "add", "ci", "--allow=lock a", "--file=-") // makes a snapshot due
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

// exhaustFiles is startWith, and then lets n1 open no more files. It must be the only member: one with
// peers exits within seconds, because it cannot record its meetings.
func (s *scene) exhaustFiles(flags ...string) (mend func()) {
	s.startWith(flags...)
	s.keepOneConnection()
	var limit unix.Rlimit
	s.must(unix.Prlimit(s.n1.PID(), unix.RLIMIT_NOFILE, nil, &limit))
	s.must(unix.Prlimit(s.n1.PID(), unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}, nil))
	return func() { s.must(unix.Prlimit(s.n1.PID(), unix.RLIMIT_NOFILE, &limit, nil)) }
}

// keepOneConnection puts a proxy before n1, which sends all requests over a connection that it opens now.
func (s *scene) keepOneConnection() {
	target, err := url.Parse(s.n1.URL)
	s.must(err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{MaxConnsPerHost: 1}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := httptest.NewRecorder() // a caller that gives up must not close the connection
		proxy.ServeHTTP(response, r.WithContext(s.Context()))
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w)
	}))
	s.Cleanup(server.Close)
	s.n1.URL = server.URL
	s.c.AwaitReady(s.n1)
}

// fillTable acquires locks whose names alone take that many bytes.
func (s *scene) fillTable(bytes int) {
	const names, length = 64, 500
	for i := range bytes / (names * length) {
		ask := api.LockAcquire{Persistent: true, RunID: fmt.Sprint("filler-", i)}
		for j := range names {
			ask.Refs = append(ask.Refs, api.LockWant{Ref: fmt.Sprintf("%0*d", length, i*names+j)})
		}
		s.c.Await(time.Minute, "the table grows", func() bool {
			status, _ := post(s.T, s.c, s.n1, "/v1/locks/acquire", ask)
			return status == http.StatusOK
		})
	}
}

func TestOneFollowerThatIsShortOfMemoryStopsAllAcquires(t *testing.T) {
	if !real.Long() {
		t.Skip("takes long: run 'make e2e LENGTH=long'")
	}
	t.Parallel()
	s := newScene(t, false)
	k := newCaller(t, s.c).only(s.n2)
	session := k.openSession(time.Hour)
	s.fillTable(40 << 20)
	s.n1.Kill()
	s.lockctl(s.n2, 0, "", "key", "acquire", "--persistent", "released", "--run-id=r") // so another node leads
	s.n1.Prefix = []string{"env", "GOMEMLIMIT=100MiB"}
	s.c.StartAll()
	s.awaitWarning(s.n2, "n1 reports: acquires are refused")
	awaitMetrics(s.c, s.n1, `task_failing.task="memory". 1`)
	for path, body := range map[string]any{
		"/v1/keys/acquire": api.KeyAcquire{Key: "new", Persistent: true, RunID: "r"}, "/v1/sessions": map[string]string{"ttl": "1h"},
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
	s.lockctl(s.n2, 0, "", "key", "acquire", "--persistent", "without-n1", "--run-id=r")
	s.n1.Prefix = nil
	s.c.StartAll()
	s.awaitTask("memory", "acquires are refused", false)
}
