package lockctl

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// A proxy delays the acquire until lockctl has handled the signal, so that the grant comes too late. The run
// holds "old" all the time, and releases "ended" meanwhile, as the first of two duplicates does.
func TestAnAcquireThatIsGrantedAfterItsSignalIsGivenBack(t *testing.T) {
	cluster := real.Start(t, binaries, 1)
	node, err := url.Parse(cluster.URLs())
	if err != nil {
		t.Fatal(err)
	}
	var isDelayed atomic.Bool
	withdrawing := make(chan struct{})
	pass := sync.OnceFunc(func() { close(withdrawing) })
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v1/locks/acquire":
			isDelayed.Store(true)
			<-withdrawing
		case isDelayed.Load() && strings.HasPrefix(r.URL.Path, "/v1/runs"):
			pass()
		}
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
	}))
	defer proxy.Close()
	defer pass()
	runSteps(t, cluster, shellSteps("lockctl resource set new >log; lockctl lock acquire --persistent old ended --run-id job >log"))

	acquire := exec.CommandContext(t.Context(), binaries.Lockctl(),
		strings.Fields("lock acquire old ended new --run-id job --ttl 30m --wait 1h --timeout 1m --addr "+proxy.URL)...)
	exited, err := real.Spawn(acquire)
	if err != nil {
		t.Fatal(err)
	}
	real.Await(t, time.Minute, "the acquire is sent", isDelayed.Load)
	runSteps(t, cluster, shellSteps("lockctl lock release ended --run-id job >log"))
	if err := acquire.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	<-exited
	if code := acquire.ProcessState.ExitCode(); code != 143 {
		t.Errorf("lockctl exited with %d, want 143", code)
	}
	runSteps(t, cluster, shellCheck(`
		lockctl history new -o plain | grep -c released
		lockctl resource list -o json | grep -c succeeded_at
		for name in new ended old; do lockctl run -n $name -- true 2>log; echo $name $?; done`, "1\n0\nnew 0\nended 0\nold 75"))
}
