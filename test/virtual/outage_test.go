package virtual

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// A cable connects holders with all nodes.
type cable struct {
	*network
	// refuses says that a cut resets connections. Otherwise each one that loses a byte stays silent.
	refuses bool
	isCut   atomic.Bool
}

func (c *cable) connect(ctx context.Context, network, addr string) (net.Conn, error) {
	if c.refuses && c.isCut.Load() {
		return nil, errRefused
	}
	conn, err := c.dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &cableConn{Conn: conn, cable: c}, nil
}

type cableConn struct {
	net.Conn
	cable  *cable
	hasGap atomic.Bool
}

func (c *cableConn) Write(b []byte) (int, error) {
	if c.cable.isCut.Load() {
		c.hasGap.Store(true)
	}
	switch {
	case !c.hasGap.Load():
		return c.Conn.Write(b)
	case c.cable.refuses:
		_ = c.Close() // it may be closed already
		return 0, errRefused
	}
	return len(b), nil
}

// startStaggered returns holders whose keepalives are spread over a third of the TTL.
func (w *world) startStaggered(start func(time.Duration, dialer) *job, ttl time.Duration, dial dialer) (all []*job) {
	const count = 23
	for range count {
		all = append(all, start(ttl, dial))
		w.sleep(ttl / 3 / count)
	}
	return all
}

func countStopped(jobs []*job) (stopped int) {
	for _, j := range jobs {
		if j.isStopped() {
			stopped++
		}
		j.end()
	}
	return stopped
}

func TestHoldersSurviveThePromisedOutage(t *testing.T) {
	for _, refuses := range []bool{false, true} {
		inWorld(t, untuned, func(w *world) {
			cut := func(start func(time.Duration, dialer) *job, ttl, length time.Duration) (stopped int) {
				c := &cable{network: w.network, refuses: refuses}
				holders := w.startStaggered(start, ttl, c.connect)
				c.isCut.Store(true)
				w.sleep(length)
				c.isCut.Store(false)
				w.sleep(ttl - length)
				return countStopped(holders)
			}
			for _, ttl := range []time.Duration{defaultTTL, longTTL} {
				if n := cut(w.startJob, ttl, jobOutages[ttl]); n > 0 {
					t.Errorf("TTL %v, refused: %v: %d jobs were stopped", ttl, refuses, n)
				}
			}
			for _, ttl := range []time.Duration{defaultTTL, time.Minute, longTTL} {
				if n := cut(w.startProgram, ttl, libraryOutages[ttl]); n > 0 {
					t.Errorf("TTL %v, refused: %v: %d programs have lost their locks", ttl, refuses, n)
				}
			}
			if cut(w.startJob, defaultTTL, 11*time.Second) == 0 {
				t.Error("jobs run on into the time that they need to stop")
			}
		})
	}
}

func TestJobsSurviveASilentLeaderOnTolerableDisks(t *testing.T) {
	inWorld(t, untuned, func(w *world) {
		w.awaitVoters()
		jobs := w.startStaggered(w.startJob, defaultTTL, w.network.dial)
		w.setHealthy(false)
		for _, name := range w.members {
			w.slow(name, tolerableSync-time.Millisecond, tolerableSync)
		}
		w.sleep(3 * time.Second)
		w.isolate(w.leader())
		w.sleep(defaultTTL)
		w.recover("the silent leader")
		if n := countStopped(jobs); n > 0 {
			t.Errorf("%d jobs were stopped", n)
		}
	})
}
