package client

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
)

// hangReadsAfter makes the nodes lose the reads of a run once they have seen a request to path.
func hangReadsAfter(f *fake, path, run string) {
	seen := false
	f.react(func(r *request) reaction {
		if seen = seen || r.is(path); seen && r.is(runPath(run)) {
			return reaction{hang: make(chan struct{}), cutBefore: true}
		}
		return reaction{}
	})
}

func TestASlowReadEndsOnlyTheGuardsOfTheCommandsNames(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		a, b := mustLock(t, c, "a", WithRun("j")), mustLock(t, c, "b", WithRun("j"))
		hangReadsAfter(f, "/v1/locks/acquire", "j")
		if _, err := c.LockAcquire(t.Context(), api.LockAcquire{Ref: "b", RunID: "j"}); err != nil {
			t.Fatal(err)
		}
		if a.Err() != nil || !errors.Is(b.Err(), ErrTaken) {
			t.Errorf("after an acquire of b, a says %v and b says %v", a.Err(), b.Err())
		}
		hangReadsAfter(f, "/v1/locks/release", "j")
		if _, err := c.LockRelease(t.Context(), api.LockRelease{Ref: "b", RunID: "j"}); err != nil {
			t.Fatal(err)
		}
		mustRelease(t, a)
		_ = b.Release(t.Context())
	})
}

func TestATakeoverThatCannotBeConfirmedFailsAndHoldsNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		first := mustLock(t, c, "a", WithRun("j"))
		hangReadsAfter(f, "/v1/locks/acquire", "j")
		if g, err := c.TryLock(t.Context(), "a", WithRun("j"), TTL(time.Minute)); !errors.Is(err, ErrUnavailable) {
			t.Fatalf("guard %v, error %v", g, err)
		}
		time.Sleep(time.Second)
		if err := first.Release(t.Context()); !errors.Is(err, ErrTaken) || f.holder("a") != "" {
			t.Errorf("the first guard says %v, and the holder is %q", err, f.holder("a"))
		}
	})
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func TestDisplacedClientsThatLearnTheVotersStayDisconnected(t *testing.T) {
	// The clients are displaced before their question, or during it.
	for _, pause := range []time.Duration{0, 2 * learnDelay} {
		inBubble(t, func(t *testing.T, f *fake, first *Client, clk *bubbleClock) {
			var open atomic.Int32
			dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := f.dial(ctx, network, addr)
				if err != nil {
					return nil, err
				}
				open.Add(1)
				return countedConn{conn, sync.OnceFunc(func() { open.Add(-1) })}, nil
			}
			answer := make(chan struct{})
			f.react(func(r *request) reaction {
				if r.is("/v1/voters") {
					return reaction{hang: answer}
				}
				return reaction{}
			})
			for i := range 3 * maxConnectedClients {
				c := f.client(clk.Now, func(cfg *Config) { cfg.DialContext, cfg.Addrs = dial, cfg.Addrs[:1] })
				c.process, c.learner = first.process, new(learner)
				defer c.Close(t.Context())
				if _, err := c.RunGet(t.Context(), "j"); err != nil {
					t.Fatal(err)
				}
				if i%maxConnectedClients == maxConnectedClients-1 {
					time.Sleep(pause)
				}
			}
			close(answer)
			time.Sleep(time.Second)
			if n := open.Load(); n > maxConnectedClients {
				t.Errorf("%d connections are open", n)
			}
		})
	}
}
