package clients

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/client"
	"lockd/test/real"
)

func newGoClient(t *testing.T, config client.Config) *client.Client {
	c, err := client.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func TestLockctlWaitsThroughTwoTokenRotations(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	cluster := real.Start(t, binaries, 1)
	file, next := cluster.AddUser("ci", "lock *"), filepath.Join(t.TempDir(), "next.lockd")
	lockctl := func(line string) string {
		args := append([]string{"--addr", cluster.URLs()}, strings.Fields(line)...)
		out, err := exec.Command(binaries.Lockctl(), args...).CombinedOutput()
		if err != nil {
			t.Errorf("lockctl %s: %v\n%s", line, err, out)
		}
		return string(out)
	}
	lockctl("lock acquire a --run-id holder --persistent")
	var waiting sync.WaitGroup
	defer waiting.Wait()
	waiting.Go(func() { lockctl("run --credentials " + file + " --wait 2m a -- true") })
	isQueued := func() bool { return strings.Contains(lockctl("lock get a -o json"), "position") }
	real.Await(t, time.Minute, "the job waits", isQueued)
	for _, pause := range []time.Duration{20 * time.Second, 0} {
		lockctl("user rotate ci --file " + next)
		if err := os.Rename(next, file); err != nil {
			t.Error(err)
		}
		real.Pause(t.Context(), pause)
	}
	lockctl("runs release holder")
}

// A forgottenConn drops what is written once the epoch has changed, as after the restart of a NAT router.
type forgottenConn struct {
	net.Conn
	epoch *atomic.Int32
	born  int32
}

func (c forgottenConn) Write(b []byte) (int, error) {
	if c.epoch.Load() != c.born {
		return io.Discard.Write(b)
	}
	return c.Conn.Write(b)
}

func TestGoLeavesSilentConnections(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	cluster := real.Start(t, binaries, 1)
	var epoch atomic.Int32
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return forgottenConn{conn, &epoch, epoch.Load()}, err
	}
	c := newGoClient(t, client.Config{Addrs: []string{cluster.URLs()}, DialContext: dial, TTL: time.Minute})
	for round := range 4 {
		// A command that stays on a silent connection takes 30 s.
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		err := c.WithLock(ctx, name, func(context.Context, *client.Guard) error { return nil })
		cancel()
		if err != nil {
			t.Fatalf("after %d outages: %v", round, err)
		}
		var reads sync.WaitGroup
		for range 8 { // these leave idle HTTP connections
			reads.Go(func() { _, _ = c.ResourceList(t.Context(), "", nil) })
		}
		reads.Wait()
		epoch.Add(1)
	}
}
