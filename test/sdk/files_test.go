package sdk

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
)

// files limits the connections of clients, as the limit of open files does.
type files struct{ free atomic.Int32 }

type file struct {
	net.Conn
	close func()
}

func (f *file) Close() error {
	f.close()
	return f.Conn.Close()
}

func (f *files) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	giveBack := sync.OnceFunc(func() { f.free.Add(1) })
	if f.free.Add(-1) < 0 {
		giveBack()
		return nil, syscall.EMFILE
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		giveBack()
		return nil, err
	}
	return &file{conn, giveBack}, nil
}

func withFiles(n int32, plain bool) func(*client.Config) {
	f := new(files)
	f.free.Store(n)
	return func(cfg *client.Config) { cfg.DialContext, cfg.PlainHTTP = f.dial, plain }
}

func TestUnclosedClientsGiveUpTheirConnectionsAndSessions(t *testing.T) {
	for _, plain := range []bool{false, true} {
		limit := withFiles(100, plain)
		holder, _ := wired(t, limit)
		held := must[*client.Guard](t)(holder.Lock(within(t), "unclosed/held"))
		var all []*client.Client
		for i := range 500 {
			c, _ := wired(t, limit) // it is closed only after the test
			if all = append(all, c); i%2 == 0 {
				release(t, must[*client.Guard](t)(c.Lock(within(t), "unclosed")))
			} else {
				must[*api.LockState](t)(c.LockGet(within(t), "unclosed"))
			}
		}
		list := must[*api.SessionList](t)(holder.SessionList(within(t), client.Page{Limit: 1000}))
		if n := len(list.Sessions); n > 50 {
			t.Errorf("%d sessions are open", n)
		}
		release(t, must[*client.Guard](t)(all[0].Lock(within(t), "unclosed", client.Latest())))
		release(t, held)
	}
}

func TestWaitersThatUseUpAllFilesDoNotCostALock(t *testing.T) {
	const ttl = 3 * time.Second
	c, _ := wired(t, withFiles(20, true))
	g := must[*client.Guard](t)(c.Lock(within(t), "crowded", client.TTL(ttl)))
	ctx, cancel := context.WithTimeout(t.Context(), 2*ttl)
	defer cancel()
	var waiters sync.WaitGroup
	for range 200 {
		waiters.Go(func() { _, _ = c.Lock(ctx, "crowded", client.TTL(ttl)) })
	}
	waiters.Wait()
	release(t, g)
}
