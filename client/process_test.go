package client

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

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
