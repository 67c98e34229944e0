package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// Close releases all locks and ends all goroutines of the client. The contexts of its
// guards end with ErrClosed. Release the guards first: otherwise others may get the
// locks while this process still works under them.
//
// While a function of WithLock or Campaign runs, the locks stay until it returns, for 60 s at most. Close waits
// up to 2 s for that, because the function may be its caller, and then logs a warning and finishes in
// the background.
//
// If the cluster does not answer before ctx is done or the TTL is over, Close returns
// an error, and the locks are released when their session expires. It waits up to 30 s beyond
// the TTL while a node is working on the request. Later calls wait for the first and return nil.
func (c *Client) Close(ctx context.Context) (err error) {
	c.closeOnce.Do(func() { err = c.close(ctx) })
	return err
}

func (c *Client) close(ctx context.Context) error {
	c.background.Close()
	open := c.openSessions()
	for _, s := range open {
		s.end(ErrClosed)
	}
	c.cancel(ErrClosed)
	c.process.removeClient(c)

	stopRenewing := renewAfterClose(open)
	wait, cancel := context.WithTimeout(ctx, closeWait)
	defer cancel()
	if err := c.blocks.Wait(wait); err == nil {
		stopRenewing()
		return c.finishClose(ctx, open)
	}
	go func() {
		grace, cancel := context.WithTimeout(context.Background(), closeGrace-closeWait)
		defer cancel()
		_ = c.blocks.Wait(grace)
		stopRenewing()
		_ = c.finishClose(context.Background(), open) // otherwise the sessions expire
	}()
	if ctx.Err() != nil {
		return fmt.Errorf("client: close: continues in the background: %w", ended(ctx))
	}
	c.config.Logger.Warn("lockd: the client is closed, but its locks stay held until its running work returns")
	return nil
}

// finishClose closes the sessions and the connections.
func (c *Client) finishClose(ctx context.Context, open []*session) error {
	defer close(c.closed)
	var failed error
	for _, s := range open {
		if err := s.close(ctx); err != nil && failed == nil {
			failed = fmt.Errorf("client: session %s was not closed and will expire: %w", s.id, err)
		}
	}
	_ = c.background.Wait(context.Background()) // all goroutines end with c.ctx
	c.wire.Close()
	return failed
}

// awaitClosed waits until Close has finished or ctx is done.
func (c *Client) awaitClosed(ctx context.Context) {
	select {
	case <-c.closed:
	case <-ctx.Done():
	}
}

// renewAfterClose keeps the sessions of a closed client alive in the cluster until stop is called.
func renewAfterClose(sessions []*session) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var renewing sync.WaitGroup
	for _, s := range sessions {
		renewing.Go(func() {
			for pause := s.untilKeepalive(); sleep(ctx, pause) == nil; pause = s.ttl / 10 {
				_, err := s.c.doAfterClose(ctx, s.newKeepalive())
				if errors.Is(err, ErrSessionNotFound) {
					return
				}
			}
		})
	}
	return func() {
		cancel()
		renewing.Wait()
	}
}
