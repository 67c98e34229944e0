package clients

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/test/real"
)

// TestPythonCases runs each function test_* in testdata/python, with a node of its own.
func TestPythonCases(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	files, err := filepath.Glob("testdata/python/*_cases.py")
	if err != nil || len(files) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`def (test_\w+)`).FindAllStringSubmatch(string(source), -1) {
			t.Run(match[1], func(t *testing.T) {
				t.Parallel()
				runPythonCase(t, file, match[1])
			})
		}
	}
}

// droppedLock matches the warning about locks that many cases leave to the end of the process.
var droppedLock = regexp.MustCompile(`lockd: a lock was garbage collected.*\n`)

// runPythonCase also fails if the case prints anything, such as a warning or an ignored exception.
func runPythonCase(t *testing.T, file, function string) {
	url := real.Start(t, binaries, 1).Nodes[0].URL
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, python, "-B", "-Wdefault", "-Wignore:This process", file, function)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(drivers, "site"),
		"LOCKD_ADDR="+url, "NODE_URL="+url, "REPOSITORY="+real.Root())
	cmd.WaitDelay = time.Second
	if output, err := cmd.CombinedOutput(); err != nil || len(droppedLock.ReplaceAll(output, nil)) > 0 {
		t.Errorf("%v\n%s", err, output)
	}
}

// A release waits 5 s for a cluster that does not serve. A script that holds nothing must not do that.
func TestPythonExitsSoonAfterACallThatFoundNoQuorum(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	for name, last := range map[string]string{"exit": "", "close": "client.close()"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newTrial(t, []string{python, "-uc", `
import atexit, time
atexit.register(lambda: print("exit after", int(time.monotonic() - failed), "s"))
import lockd
client = lockd.Client(ttl=300, timeout=10)
try:
    client.lock("prod/db")
except lockd.Unavailable:
    failed = time.monotonic()
` + last}, false)
			x.occupy("prod/db")
			d := x.start(job{})
			x.await(1, 1)
			x.Nodes[0].Kill()
			x.Nodes[1].Kill()
			d.want("exit after [0-3] s")
		})
	}
}

// With green threads, the event loops of the client and of the program share a thread.
func TestPythonKeepsALockWhileAGreenletRunsAnEventLoop(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	for _, library := range []string{"gevent", "eventlet"} {
		t.Run(library, func(t *testing.T) {
			t.Parallel()
			program := filepath.Join(real.Root(), "test/clients/testdata/python/green_program.py")
			x := newTrial(t, []string{"/usr/bin/python3", "-uB", program, library}, false)
			d := x.start(job{})
			for _, line := range []string{"held", "locked", "waited", "valid 1"} {
				d.want(line)
			}
		})
	}
}

// The proxy delivers an acquire only after the client has given it up and cleaned up. An older
// request still waits, so the number of the acquire is not covered by "acked".
func TestPythonFencesALateCopyInItsSharedSession(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	for _, run := range []string{"", "j"} {
		x := newTrial(t, []string{python, "-uc", `
import lockd, sys, threading
client = lockd.Client(ttl=300)
with client.lock("prod/db") as kept:
    threading.Thread(target=client.lock, args=["prod/db"], daemon=True).start()
    input()
    try:
        client.lock("late", run_id="` + run + `")
    except KeyboardInterrupt:
        print("cancelled")
    input()
    print("valid", kept.token)`}, false)
		late, released := make(chan func() string, 1), make(chan struct{})
		noteRelease := sync.OnceFunc(func() { close(released) })
		x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body) // the node refuses a part
			r.Body = io.NopCloser(bytes.NewReader(body))
			if !strings.HasSuffix(r.URL.Path, "/acquire") || !bytes.Contains(body, []byte(`"late"`)) {
				if withoutStream(node, w, r); strings.HasSuffix(r.URL.Path, "/release") {
					noteRelease()
				}
				return
			}
			copied := r.Clone(x.Context())
			late <- func() string {
				response := httptest.NewRecorder()
				node.ServeHTTP(response, copied)
				return response.Body.String()
			}
			<-r.Context().Done()
		})
		d := x.start(job{})
		x.await(1, 1)
		d.tell("go on")
		deliver := fromProxy(x, late)
		d.signal(os.Interrupt)
		d.want("cancelled")
		fromProxy(x, released)
		if response := deliver(); !strings.Contains(response, "stale_request") {
			t.Errorf("run %q: the late copy gets %s", run, response)
		}
		d.tell("go on").want("valid 1")
	}
}

func fromProxy[T any](x *trial, from <-chan T) (value T) {
	x.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		x.Fatal("the proxy has not seen the request")
	}
	return value
}
