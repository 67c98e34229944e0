package lockctl

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/real"
)

// cables are two routes to one node. A client takes them for two nodes.
type cables struct {
	t     *testing.T
	addrs []string
	// last is the cable of the latest request, and out the one that was pulled.
	last, out atomic.Pointer[real.Proxy]
	// pullsAtAcquire responds to the next acquire that it still waits, and then pulls its cable. The caller repeats
	// the acquire on the same connection.
	pullsAtAcquire atomic.Bool
}

func newCables(t *testing.T, nodeURL string) *cables {
	node, err := url.Parse(nodeURL)
	if err != nil {
		t.Fatal(err)
	}
	c := &cables{t: t}
	for range 2 {
		front := httptest.NewUnstartedServer(nil)
		t.Cleanup(front.Close)
		cable := real.StartProxy(t, front.Listener.Addr().String())
		cable.Delay(20*time.Millisecond, 0) // the next request must not overtake the pull
		front.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c.last.Store(cable)
			if r.URL.Path != "/v1/locks/acquire" || !c.pullsAtAcquire.Swap(false) {
				httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
				return
			}
			w.Header().Set(api.HeaderNode, "n1")
			w.Header().Set("Content-Length", "0")
			w.WriteHeader(http.StatusAccepted)
			w.(http.Flusher).Flush()
			c.pull(cable)
		})
		front.Start()
		c.addrs = append(c.addrs, "http://"+cable.Addr())
	}
	return c
}

func (c *cables) pull(cable *real.Proxy) {
	cable.LosePackets(true)
	c.out.Store(cable)
}

// isResending reports whether the kernel has data for the pulled cable that is not acknowledged.
func (c *cables) isResending() bool {
	cable := c.out.Load()
	if cable == nil {
		return false
	}
	sockets, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		c.t.Fatal(err)
	}
	// The remote port, the state (established or closing), and a send queue of at least 16 bytes.
	const line = `(?m)^ *\d+: \w+:\w+ \w+:%04X 0[14] 0*[1-9A-F]\w+:`
	return regexp.MustCompile(fmt.Sprintf(line, netip.MustParseAddrPort(cable.Addr()).Port())).Match(sockets)
}

// plugIn returns when the kernel has delivered everything that it kept.
func (c *cables) plugIn() {
	c.out.Load().LosePackets(false)
	real.Await(c.t, 3*time.Minute, "the kernel has sent everything", func() bool { return !c.isResending() })
}

func (c *cables) lockctlAcquire(ref string) *exec.Cmd {
	c.pullsAtAcquire.Store(true)
	return exec.CommandContext(c.t.Context(), binaries.Lockctl(), "lock", "acquire", ref, "--run-id", ref,
		"--ttl", "1h", "--timeout", "1m", "--addr", strings.Join(c.addrs, ","))
}

func (c *cables) newClient(plainHTTP bool, addrs ...string) *client.Client {
	opened, err := client.New(client.Config{Addrs: addrs, PlainHTTP: plainHTTP})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = opened.Close(context.Background()) }) // it has no session
	return opened
}

// goAcquire sends an acquire into a pulled cable, and releases. A timeout ends the acquire.
func (c *cables) goAcquire(ref string, plainHTTP bool, timeout time.Duration) {
	caller := c.newClient(plainHTTP, c.addrs...)
	if _, err := caller.LockGet(c.t.Context(), ref); err != nil {
		c.t.Fatal(err)
	}
	c.pull(c.last.Load())
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	_, err := caller.LockAcquire(ctx, api.LockAcquire{Ref: ref, RunID: ref, Persistent: true})
	if err != nil && ctx.Err() == nil {
		c.t.Fatal(err)
	}
	// This release names no token, so it is not repeated if it takes the pulled cable.
	if _, err := caller.RunRelease(c.t.Context(), ref); err != nil {
		c.t.Logf("the release through the same client: %v", err)
	}
}

func TestAnAcquireThatWasGivenUpDoesNotArriveAfterTheRelease(t *testing.T) {
	t.Parallel()
	node := real.Start(t, binaries, 1).URLs()
	for ref, acquire := range map[string]func(c *cables, ref string){
		"lockctl": func(c *cables, ref string) {
			if out, err := c.lockctlAcquire(ref).CombinedOutput(); err != nil {
				c.t.Fatalf("%v: %s", err, out)
			}
		},
		"lockctl-killed": func(c *cables, ref string) {
			cmd := c.lockctlAcquire(ref)
			exited, err := real.Spawn(cmd)
			if err != nil {
				c.t.Fatal(err)
			}
			real.Await(c.t, time.Minute, "a cable is out", func() bool { return c.out.Load() != nil })
			real.Poll(5*time.Second, c.isResending) // on a busy machine, the repeat may overtake the pull
			_ = cmd.Process.Kill()                  // and then lockctl may have exited
			<-exited
		},
		"http-silence":   func(c *cables, ref string) { c.goAcquire(ref, true, time.Minute) },
		"stream-silence": func(c *cables, ref string) { c.goAcquire(ref, false, time.Minute) },
		"stream-timeout": func(c *cables, ref string) { c.goAcquire(ref, false, 500*time.Millisecond) },
	} {
		t.Run(ref, func(t *testing.T) {
			t.Parallel()
			c := newCables(t, node)
			acquire(c, ref)
			direct := c.newClient(true, node)
			if _, err := direct.RunRelease(t.Context(), ref); err != nil {
				t.Fatal(err)
			}
			c.plugIn()
			isHeld := func() bool {
				state, err := direct.RunGet(t.Context(), ref)
				if err != nil {
					t.Fatal(err)
				}
				return len(state.Holds) > 0
			}
			if real.Poll(500*time.Millisecond, isHeld) {
				t.Error("the lock is held again after its release")
			}
		})
	}
}
