package client

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/testenv"
)

// keepaliveNodes returns the nodes that have received a keepalive, in order.
func (f *fake) keepaliveNodes() (nodes []int) {
	for _, r := range f.seen(keepalivePath) {
		nodes = append(nodes, r.node)
	}
	return nodes
}

func TestAKeepaliveDoesNotTakeTurnsBetweenTwoNodesThatHang(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		f.react(func(r *request) (re reaction) {
			if r.node != 2 && r.is(keepalivePath) {
				re.hang = make(chan struct{})
			}
			return re
		})
		time.Sleep(testTTL - time.Second)
		if got := f.keepaliveNodes(); g.Err() != nil || !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("the keepalive went to %v, and the guard has the error %v", got, g.Err())
		}
		f.react(nil)
	})
}

func TestAfterAnElectionAKeepaliveGetsPastANodeThatStillKnowsNoLeader(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		elected := time.Now().Add(testTTL/3 + firstTimeout + time.Second)
		f.react(func(r *request) (re reaction) {
			if r.node != 1 && r.at.After(elected) {
				return re
			}
			if r.is(keepalivePath) {
				re.hang = make(chan struct{})
			}
			re.header = map[string]string{api.HeaderLeader: ""}
			return re
		})
		time.Sleep(testTTL - time.Second)
		if got := f.keepaliveNodes(); g.Err() != nil || !slices.Contains(got, 2) {
			t.Errorf("the keepalive went to %v, and the guard has the error %v", got, g.Err())
		}
		f.react(nil)
	})
}

// clientWithDelays returns a client that begins at the first node. A connection to an address in delays
// takes that long, and is counted in dials once it is made.
func (f *fake) clientWithDelays(ttl time.Duration, delays map[string]time.Duration) (c *Client, dials *atomic.Int32) {
	dials = new(atomic.Int32)
	return f.client(newBubbleClock().Now, func(cfg *Config) {
		cfg.TTL = ttl
		cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if delay, ok := delays[addr]; ok {
				if err := sleep(ctx, delay); err != nil {
					return nil, err
				}
				dials.Add(1)
			}
			return f.dial(ctx, network, addr)
		}
	}).preferNode(0), dials
}

var busyNodes = map[string]time.Duration{"n2:80": time.Second, "n3:80": time.Second}

// silence makes the first node hang.
func (f *fake) silence() {
	f.react(func(r *request) (re reaction) {
		if r.node == 0 {
			re.hang = make(chan struct{})
		}
		return re
	})
}

func (f *fake) crash() { _ = f.servers[0].Close() }

func TestAHolderMakesOneConnectionToBusyNodes(t *testing.T) {
	for _, row := range []struct {
		name string
		ttl  time.Duration
		fail func(*fake)
	}{
		{"crash", testTTL, (*fake).crash},
		{"silence", testTTL, (*fake).silence},
		{"crash with a long TTL", time.Minute, (*fake).crash},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			f := newFake(t)
			c, dials := f.clientWithDelays(row.ttl, busyNodes)
			defer f.stop(c)
			g := mustLock(t, c, "a")
			row.fail(f)
			if time.Sleep(row.ttl); g.Err() != nil || dials.Load() != 1 {
				t.Errorf("%s: %d connections, and the error %v", row.name, dials.Load(), g.Err())
			}
		})
	}
}

func TestAWaiterMakesOneConnectionToBusyNodes(t *testing.T) {
	for _, failure := range []reaction{{cutBefore: true}, {problem: api.CodeShuttingDown}} {
		testenv.Bubble(t, func(t *testing.T) {
			f := newFake(t)
			c, dials := f.clientWithDelays(time.Hour, busyNodes)
			defer f.stop(c)
			f.react(firstTime("/v1/locks/acquire", failure))
			if mustLock(t, c, "a"); dials.Load() != 1 {
				t.Errorf("%+v: %d connections", failure, dials.Load())
			}
		})
	}
}

func TestAPatientKeepaliveReachesTheThirdNodeInTime(t *testing.T) {
	for _, ttl := range []time.Duration{2 * time.Second, 5 * time.Second, 8 * time.Second, testTTL, time.Minute} {
		testenv.Bubble(t, func(t *testing.T) {
			f := newFake(t)
			c, _ := f.clientWithDelays(ttl, map[string]time.Duration{"n2:80": time.Hour})
			defer f.stop(c)
			g := mustLock(t, c, "a")
			f.silence()
			if time.Sleep(3 * ttl); g.Err() != nil {
				t.Errorf("TTL %v: %v", ttl, g.Err())
			}
		})
	}
}

// leastLease watches a lock for its TTL, and returns the least that was left of its lease.
func leastLease(g *Guard) time.Duration {
	least := g.Left()
	for end := time.Now().Add(testTTL); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		least = min(least, g.Left())
	}
	return least
}

// usualLease is the least lease of a holder whose keepalives take no time.
const usualLease = testTTL - testTTL/10 - testTTL/3

func TestAKeepaliveTakesAnOpenConnectionRatherThanWaitForANewOne(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		f := newFake(t)
		c, _ := f.clientWithDelays(testTTL, map[string]time.Duration{"n2:80": time.Hour})
		defer f.stop(c)
		f.nameLeader(nodeURL(2))
		g := mustLock(t, c, "a")
		f.checks(c, busyRequests)
		if f.checks(c, 1) != 2 {
			t.Fatal("the busy client does not use the leader")
		}
		f.crash()
		if least := leastLease(g); least < usualLease-2*probeInterval {
			t.Errorf("the lease fell to %v", least)
		}
	})
}

func TestAHolderBehindALoadBalancerWaitsNoLongerForAHandshake(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		f := newFake(t)
		c := f.client(newBubbleClock().Now, func(cfg *Config) {
			cfg.Addrs, cfg.PlainHTTP = []string{"http://balancer"}, false
			cfg.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
				return f.dial(ctx, network, "n1:80")
			}
		})
		defer f.stop(c)
		hasFailed := false
		f.react(func(r *request) (re reaction) {
			switch {
			case r.is(keepalivePath) && !hasFailed:
				hasFailed, re.cutBefore = true, true
			case r.is("/v1/stream") && hasFailed: // the balancer has chosen the node that has just failed
				re.hang = make(chan struct{})
			case r.is("/v1/stream"): // so the client asks again
				re.problem = api.CodeShuttingDown
			}
			return re
		})
		if least := leastLease(mustLock(t, c, "a")); least < usualLease-3500*time.Millisecond {
			t.Errorf("the lease fell to %v", least)
		}
	})
}
