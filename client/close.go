package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Close releases all locks like Guard.Release, and ends all goroutines of the client. The contexts of its
// guards end with ErrClosed. Release the guards first: otherwise others may get the
// locks while this process still works under them.
//
// While a function of WithLock or Campaign runs, the client keeps renewing its locks, however long that takes. Close
// waits up to 2 s for the function, because that may be its caller, and then logs a warning and finishes in
// the background.
//
// If the cluster does not answer before ctx is done, or within 15 s or a shorter TTL, Close returns
// an error, and the locks are released when their session expires. It waits up to 30 s longer
// while a node is working on the request. Later calls wait for the first and return nil.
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
		c.awaitBlocks(open)
		stopRenewing()
		_ = c.finishClose(context.Background(), open) // otherwise the sessions expire
	}()
	if ctx.Err() != nil {
		return fmt.Errorf("client: close: continues in the background: %w", ended(ctx))
	}
	c.config.Logger.Warn("lockd: the client is closed, but its locks stay held until its running work returns")
	return nil
}

type afterCloseKey struct{}

// afterClose returns a context whose commands are sent although their session has ended for the client, as
// after Close.
func afterClose(ctx context.Context) context.Context {
	return context.WithValue(ctx, afterCloseKey{}, true)
}

func isAfterClose(ctx context.Context) bool { return ctx.Value(afterCloseKey{}) != nil }

// awaitBlocks waits until all blocks have returned. That may take long, so it meanwhile cleans up after the calls that
// Close has cancelled. The cluster would grant their requests, and nothing would release those locks.
func (c *Client) awaitBlocks(open []*session) {
	ctx, cancel := context.WithCancel(context.Background())
	var cleaning sync.WaitGroup
	defer cleaning.Wait()
	defer cancel()
	for _, s := range open {
		cleaning.Go(func() { s.dropRequests(afterClose(ctx)) })
	}
	_ = c.blocks.Wait(ctx)
}

// dropRequests gives up the abandoned acquires of a closed client. If it fails, closing the session does that.
func (s *session) dropRequests(ctx context.Context) {
	var abandoned []hold
	s.mu.Lock()
	hasGuards := len(s.guards) > 0
	for _, h := range s.holds {
		if h.uncertain {
			abandoned = append(abandoned, *h)
		}
	}
	s.mu.Unlock()
	if !hasGuards {
		_ = s.close(ctx)
		return
	}
	for _, h := range abandoned {
		if h.ownRun && h.guards == 0 {
			_ = s.sendRelease(ctx, []*hold{&h}, unfinished)
		} else if !h.name.isKey { // a release could end a hold under which the run still works
			_ = s.withdraw(ctx, h.name)
		}
	}
}

// releaseGuards begins an unclaimed release of each guard that the program still has. The client must be closed.
func (s *session) releaseGuards() {
	if s.isJob {
		return // lockctl closes its client to give a lock back without an outcome
	}
	s.mu.Lock()
	guards := slices.Collect(maps.Keys(s.guards))
	s.mu.Unlock()
	for _, g := range guards {
		if g.isDelivered.Load() {
			g.beginRelease(context.Background(), report{kind: reportUnclaimed})
		}
	}
}

// reportOutcomes sends the releases of a closed client that carry a success or a failure.
func (s *session) reportOutcomes(ctx context.Context) error {
	if !errors.Is(context.Cause(s.ctx), ErrClosed) || s.isJob {
		return nil
	}
	s.mu.Lock()
	guards := slices.Collect(maps.Keys(s.unreported))
	s.mu.Unlock()
	return inBatches(guards, func(g *guardState) error { return g.releaseAfterClose(ctx) })
}

// inBatches calls send for closingBatch items at a time. It stops after a batch with an error, so that an outage costs
// only one timeout.
func inBatches[T any](items []T, send func(T) error) error {
	for batch := range slices.Chunk(items, closingBatch) {
		errs := make([]error, len(batch))
		var sending sync.WaitGroup
		for i, item := range batch {
			sending.Go(func() { errs[i] = send(item) })
		}
		sending.Wait()
		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return nil
}

// releaseAfterClose sends the release of a guard although the client is closed. It names the tokens, so it is safe even
// if an earlier release has arrived.
func (g *guardState) releaseAfterClose(ctx context.Context) error {
	s := g.s
	var holds []*hold
	s.mu.Lock()
	for _, h := range g.holds {
		if h.guards == 0 {
			holds = append(holds, &hold{name: h.name, token: h.token, outcome: h.outcome})
		}
	}
	s.mu.Unlock()
	if len(holds) == 0 {
		return nil
	}
	err := s.giveBack(afterClose(ctx), holds)
	if isGone := errors.Is(err, ErrNotHeld) || errors.Is(err, ErrSessionNotFound); err != nil && !isGone {
		return err
	}
	s.markReported(g)
	return nil
}

func (s *session) markReported(g *guardState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unreported, g)
}

// finishClose closes the sessions and the connections.
func (c *Client) finishClose(ctx context.Context, open []*session) error {
	defer close(c.closed)
	for _, s := range open {
		s.releaseGuards()
	}
	failed := inBatches(open, func(s *session) error {
		if err := s.close(ctx); err != nil {
			return fmt.Errorf("client: session %s was not closed and will expire: %w", s.id, err)
		}
		return nil
	})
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
			for pause := s.untilKeepalive(); sleep(ctx, pause) == nil; pause = s.pace / 10 {
				_, _, err := s.renew(ctx, func() time.Duration { return s.pace })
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
