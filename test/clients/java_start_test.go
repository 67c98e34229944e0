package clients

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/client"
	"lockd/test/real"
)

// cpuTime returns how much CPU time the driver has used, or zero after its exit (proc_pid_stat(5)).
func (d *driver) cpuTime() (used time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", d.cmd.Process.Pid))
	if err != nil {
		return 0
	}
	for _, field := range strings.Fields(string(stat))[13:15] {
		ticks, _ := strconv.Atoi(field) // they are digits
		used += time.Duration(ticks) * 10 * time.Millisecond
	}
	return used
}

// throttle pauses the driver whenever it has used quota in 100 ms, as the CPU limit of a container does.
func (d *driver) throttle(quota time.Duration) {
	const period, checks = 100 * time.Millisecond, 20
	var running sync.WaitGroup
	d.x.Cleanup(running.Wait)
	running.Go(func() {
		ticker := time.NewTicker(period / checks)
		defer ticker.Stop()
		allowed := d.cpuTime()
		for refill := time.Now(); d.x.Context().Err() == nil; <-ticker.C {
			used, signal := d.cpuTime(), syscall.SIGCONT
			if time.Now().After(refill) {
				allowed = min(allowed, used) + quota
				refill = refill.Add(period)
			}
			if used >= allowed {
				signal = syscall.SIGSTOP
			}
			_ = d.cmd.Process.Signal(signal) // it may have exited
		}
	})
}

// smallJVM is what a JVM detects in a container with at most one core.
const smallJVM = "JDK_JAVA_OPTIONS=-XX:ActiveProcessorCount=1"

func TestJavaStartsWithAFifthOfACore(t *testing.T) {
	if !real.Long() {
		t.Skip("takes long: run 'make clients LENGTH=long'")
	}
	needDrivers(t)
	x := newTrial(t, java, true) // beside other tests, the JVM would get less than its quota
	counter := real.StartProxy(t, hostOf(x.Leader()))
	x.env = append(x.env, smallJVM, "LOCKD_CREDENTIALS="+real.Credentials(), "LOCKD_ADDR=https://"+counter.Addr())
	// Users have none of the flags that speed up the other drivers.
	x.command = []string{"java", "-cp", "java/all.jar:/usr/share/java/jackson-core.jar", "Driver"}
	d := x.console()
	d.throttle(20 * time.Millisecond)
	d.do(step{Do: "start", Count: 36, Lock: "#", Names: []any{"free/#"}}).want("started")
	d.do(step{Do: "join"}).want("held=36")
	// How many calls the handshakes cost depends on the machine, so count those, too.
	connections := counter.NewConnections()
	t.Log(connections, "connections")
	if connections >= 36 {
		t.Error("want fewer connections than calls")
	}
}

func TestASmallJVMWaitsOverManyConnectionsWithoutAStream(t *testing.T) {
	if !real.Long() {
		t.Skip("takes long: run 'make clients LENGTH=long'")
	}
	for kind, onUpgrade := range map[string]http.HandlerFunc{
		"refused": http.NotFound,
		"closed":  func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"silent":  func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	} {
		t.Run(kind, func(t *testing.T) { waitsOverManyConnections(t, onUpgrade) })
	}
}

func waitsOverManyConnections(t *testing.T, onUpgrade http.HandlerFunc) {
	const waiters, wantPolls = 100, 24
	x := javaTrial(t, false)
	leader, err := url.Parse(x.Leader().URL)
	x.must(err)
	node := httputil.NewSingleHostReverseProxy(leader)
	var polls atomic.Int32
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/acquire") {
			polls.Add(1)
			defer polls.Add(-1)
		}
		if r.URL.Path == "/v1/stream" {
			onUpgrade(w, r)
		} else {
			node.ServeHTTP(w, r)
		}
	}))
	x.Cleanup(proxy.Close)
	ca := filepath.Join(x.TempDir(), "ca.pem")
	x.must(os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600))
	x.env = append(x.env, smallJVM, "LOCKD_ADDR="+proxy.URL, "LOCKD_CACERT="+ca)

	writer, d := x.occupy(name), x.console()
	d.do(step{Do: "start", Count: waiters, Lock: "#", Options: options{"shared": true}}).want("started")
	x.Await(patience, "all requests wait", func() bool {
		state, err := x.admin.LockGet(x.Context(), name, client.Most(1))
		return err == nil && state.WaiterCount == waiters
	})
	x.Await(patience, "many requests wait at the node", func() bool { return polls.Load() >= wantPolls })
	x.must(writer.Release(x.Context()))
	d.do(step{Do: "join"}).want(fmt.Sprint("held=", waiters))
}
