package client

import (
	"context"
	"maps"
	"slices"

	"lockd/api"
)

// After a break, the cluster blocks the name until the holder has let go (rule 33). So the client must stay silent
// while the program still works under a lost guard, and must send a release when the program releases that guard.
// It does not know why a hold was lost, and treats each loss as a break.

// A stoppingHold is a lost hold for which the cluster may still wait.
type stoppingHold struct {
	name  holdName
	token uint64
	// ctx is done when the client has let go, after maxStopping, and with the session.
	ctx    context.Context
	cancel context.CancelFunc
}

// beginStopping records that h was lost. The caller must hold s.mu.
func (s *session) beginStopping(h *hold) {
	lost := &stoppingHold{name: h.name, token: h.token}
	lost.ctx, lost.cancel = context.WithTimeout(s.ctx, maxStopping)
	s.stopping[h] = lost
	if h.guards == 0 { // the last guard was released while another call asked for the name
		s.c.background.Go(func() { s.letGo(lost) })
	}
}

// stillStopping returns the lost holds for which the cluster may still wait, and forgets the others. The caller must
// hold s.mu.
func (s *session) stillStopping() []*stoppingHold {
	maps.DeleteFunc(s.stopping, func(_ *hold, lost *stoppingHold) bool { return lost.ctx.Err() != nil })
	if len(s.stopping) == 0 {
		return nil
	}
	return slices.Collect(maps.Values(s.stopping))
}

// letGo tells the cluster that the work under a lost hold has stopped. The release names the lost token, so it ends no
// other hold or request of the run, and is safe to repeat.
func (s *session) letGo(lost *stoppingHold) {
	defer lost.cancel()
	if lost.ctx.Err() != nil {
		return
	}
	n, failed := lost.name, unfinished.Failed
	path, body := "/v1/locks/release", any(api.LockRelease{Ref: n.name, RunID: n.run, Token: lost.token, Failed: failed})
	if n.isKey {
		path, body = "/v1/keys/release", api.KeyRelease{Key: n.name, RunID: n.run, Token: lost.token, Failed: failed}
	}
	if r, err := newPost(path, body); err == nil {
		_, _ = s.c.do(lost.ctx, r) // the response is not_held; without one, the cluster's timer unblocks the name
	}
}

// awaitStopped waits until the client has let go of the names of those holds that it has never seen granted. Their
// release has no token, so it would let go for a guard of the run that is still at work.
func (s *session) awaitStopped(holds []*hold) {
	s.mu.Lock()
	stopping := s.stillStopping()
	s.mu.Unlock()
	for _, lost := range stopping {
		if slices.ContainsFunc(holds, func(h *hold) bool { return h.token == 0 && h.name == lost.name }) {
			select {
			case <-lost.ctx.Done():
			case <-s.ctx.Done():
			}
		}
	}
}
