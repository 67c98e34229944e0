package client

import (
	"context"
	"errors"
	"math"
	"slices"

	"lockd/api"
)

// holdName identifies a hold: a run has at most one for each key and reference.
type holdName struct {
	run   string
	isKey bool
	name  string
}

// is reports whether held has this name.
func (n holdName) is(held api.NamedHold) bool {
	return held.Key+held.Ref == n.name && (held.Key != "") == n.isKey
}

// hold counts who uses a name in a run. The cluster does not count: all guards and
// acquires of a run share one hold, and one release ends it. So the last user of the
// hold releases it. session.mu guards all fields.
type hold struct {
	name holdName
	// token is zero until the cluster has granted the name.
	token uint64
	// guards is how many guards rely on the hold, acquires how many calls ask for it.
	guards, acquires int
	// uncertain says that an acquire was given up before its outcome was known. The
	// cluster may hold the name although token is zero, or with a later token.
	uncertain bool
	// givenUp says that the guards have ended, although the cluster may still have the hold.
	givenUp bool
	// released is set while the hold is being released, and closed afterwards.
	released chan struct{}
}

// beginAcquire counts an acquire of the names. It waits for holds that are being
// released and requests that are being withdrawn, because that would undo the new acquire.
func (s *session) beginAcquire(ctx context.Context, names []holdName) error {
	for {
		released := s.tryBeginAcquire(names)
		if released == nil {
			return nil
		}
		select {
		case <-released:
		case <-s.ctx.Done():
			return errSessionOver
		case <-ctx.Done():
			return &unansweredError{cause: ended(ctx)}
		}
	}
}

func (s *session) tryBeginAcquire(names []holdName) (released <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range names {
		if h := s.holds[n]; h != nil && h.released != nil {
			return h.released
		}
		if withdrawn := s.withdrawals[n]; withdrawn != nil {
			return withdrawn
		}
	}
	for _, n := range names {
		s.hold(n).acquires++
	}
	s.lastUsed = s.c.now()
	return nil
}

// hold returns the hold with that name, or a new one. The caller must hold s.mu and count a
// guard or an acquire in it.
func (s *session) hold(n holdName) *hold {
	h := s.holds[n]
	// A hold that is being released can only be met if the client and the cluster
	// spell a name differently.
	if h == nil || h.released != nil {
		h = &hold{name: n}
		s.holds[n] = h
	}
	return h
}

// endAcquire ends the counting that beginAcquire began. uncertain says that the
// cluster may have granted the names or may still do so. It returns the holds that the
// caller must release. The caller must hold s.mu.
func (s *session) endAcquire(names []holdName, uncertain bool) []*hold {
	var unused []*hold
	for _, n := range names {
		h := s.holds[n]
		h.acquires--
		h.uncertain = h.uncertain || uncertain
		unused = append(unused, s.takeUnused(h)...)
	}
	return unused
}

// takeUnused returns h if it has no users left but the cluster may still hold it. The caller
// must then release it. The caller must hold s.mu.
func (s *session) takeUnused(h *hold) []*hold {
	switch {
	case h.guards+h.acquires > 0 || s.holds[h.name] != h:
		return nil
	case h.token == 0 && !h.uncertain:
		delete(s.holds, h.name)
		return nil
	}
	h.released = make(chan struct{})
	return []*hold{h}
}

// release releases holds of one run and one kind that takeUnused has returned. It
// waits for the answer or for the end of the session. It returns ErrTaken if the
// cluster had taken one of them.
func (s *session) release(ctx context.Context, holds []*hold) error {
	if len(holds) == 0 {
		return nil
	}
	err := s.warnRivals(ctx, holds)
	if err == nil {
		err = s.sendRelease(ctx, holds)
	}
	if errors.Is(err, ErrNotHeld) {
		err = s.releaseRemaining(ctx, holds, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastUsed = s.c.now()
	for _, h := range holds {
		if s.holds[h.name] == h {
			delete(s.holds, h.name)
		}
		close(h.released)
	}
	return err
}

// releaseRemaining is called when the cluster has released none of the holds because it
// does not have all of them.
func (s *session) releaseRemaining(ctx context.Context, holds []*hold, notHeld error) error {
	if len(holds) == 1 {
		if holds[0].token == 0 {
			return nil // it was never granted
		}
		return errors.Join(ErrTaken, notHeld)
	}
	var failed error
	for i := range holds {
		one := holds[i : i+1]
		err := s.sendRelease(ctx, one)
		if errors.Is(err, ErrNotHeld) {
			err = s.releaseRemaining(ctx, one, err)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

func (s *session) sendRelease(ctx context.Context, holds []*hold) error {
	// A release names the token, so that it does not end what another process has
	// acquired for the same run.
	token := func(h *hold) uint64 {
		if h.uncertain {
			return 0
		}
		return h.token
	}
	first := holds[0]
	path, body := "/v1/locks/release", func(once api.Once) any {
		r := api.LockRelease{RunID: first.name.run, Session: s.id, Once: once}
		for _, h := range holds {
			r.Refs = append(r.Refs, api.LockGive{Ref: h.name.name, Token: token(h)})
		}
		return r
	}
	if first.name.isKey {
		path, body = "/v1/keys/release", func(once api.Once) any {
			return api.KeyRelease{Key: first.name.name, RunID: first.name.run, Token: token(first), Session: s.id, Once: once}
		}
	}
	_, err := command[struct{}](ctx, s, path, queueing{}, body)
	return err
}

// releaseInBackground releases holds whose acquire was given up.
func (s *session) releaseInBackground(holds []*hold) {
	if len(holds) == 0 {
		return
	}
	s.c.goBackground(func() {
		if err := s.release(context.Background(), holds); err != nil && s.ctx.Err() == nil {
			s.c.config.Logger.Error("lockd: an abandoned lock may stay held until its session ends",
				"name", holds[0].name.name, "run", holds[0].name.run, "session", s.id, "error", err)
		}
	})
}

// withdrawInBackground takes an abandoned upgrade out of the queue, where it would keep new readers
// out. A release would end the hold, on which guards still rely. The caller must hold s.mu.
func (s *session) withdrawInBackground(names []holdName) {
	if slices.ContainsFunc(names, func(n holdName) bool { return s.holds[n] == nil || s.holds[n].acquires > 0 }) {
		return // another call may wait for the same request
	}
	first, withdrawn := names[0], make(chan struct{})
	s.withdrawals[first] = withdrawn
	s.c.goBackground(func() {
		_, err := command[struct{}](context.Background(), s, "/v1/locks/release", queueing{}, func(once api.Once) any {
			return api.LockRelease{Ref: first.name, RunID: first.run, Session: s.id, Withdraw: true, Once: once}
		})
		if err != nil && !errors.Is(err, ErrNotHeld) && s.ctx.Err() == nil { // such as a cluster at level 1
			s.c.config.Logger.Warn("lockd: an abandoned upgrade may stay queued until the lock is released",
				"name", first.name, "run", first.run, "error", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.withdrawals, first)
		close(withdrawn)
	})
}

// reportLosses is told how many holds the cluster has taken from the session so far.
// If there are new ones, auditLoop finds out which.
func (s *session) reportLosses(total uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if total > s.losses {
		s.losses = total
		s.requestAudit()
	}
}

func (s *session) requestAudit() {
	select {
	case s.audit <- struct{}{}:
	default: // one is due already
	}
}

// auditLoop compares the holds with the lock table whenever an audit was requested.
func (s *session) auditLoop() {
	for {
		select {
		case <-s.audit:
		case <-s.ctx.Done():
			return
		}
		for run, holds := range s.grantedHolds() {
			if s.auditRun(s.ctx, run, holds) != nil {
				s.requestAudit()
				if sleep(s.ctx, maxBackoff) != nil {
					return
				}
				break
			}
		}
	}
}

// auditRun revokes those holds of a run that the lock table no longer has.
func (s *session) auditRun(ctx context.Context, run string, holds []grantedHold) error {
	if len(holds) == 0 {
		return nil
	}
	state, err := s.c.RunGet(ctx, run, Most(math.MaxInt))
	if err != nil {
		return err
	}
	s.isAlive() // an expired lease is the better explanation
	for _, known := range holds {
		if !s.isHeld(known, state) {
			s.revoke(known)
		}
	}
	return nil
}

// grantedHold is a copy of what was known about a hold when an audit began.
type grantedHold struct {
	hold      *hold
	token     uint64
	uncertain bool
}

// grantedHolds returns, by run, the holds that the cluster has granted and that are not
// being released.
func (s *session) grantedHolds() map[string][]grantedHold {
	s.mu.Lock()
	defer s.mu.Unlock()
	granted := make(map[string][]grantedHold)
	for n, h := range s.holds {
		if h.token != 0 && h.released == nil {
			granted[n.run] = append(granted[n.run], grantedHold{h, h.token, h.uncertain})
		}
	}
	return granted
}

// isHeld reports whether the run still has the hold in this session. The token must be
// the same, unless an acquire that was given up may have changed it.
func (s *session) isHeld(known grantedHold, run *api.RunState) bool {
	for i := range run.Holds {
		held := &run.Holds[i]
		if held.Session == s.id && known.hold.name.is(*held) {
			return known.uncertain || held.Token == known.token
		}
	}
	return false
}

// revoke ends the guards of a hold that the cluster has taken. It does nothing if the
// hold was granted again or released since it was copied. Acquires that are under way
// go on: what they are granted is a new hold.
func (s *session) revoke(known grantedHold) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := known.hold
	if s.holds[h.name] != h || h.released != nil || known != (grantedHold{h, h.token, h.uncertain}) {
		return
	}
	s.cancelGuards(h)
	s.releaseInBackground(s.takeUnused(s.replace(h)))
}

// cancelGuards ends the guards that rely on h. The caller must hold s.mu.
func (s *session) cancelGuards(h *hold) {
	for g := range s.guards {
		if slices.Contains(g.holds, h) {
			g.cancel(ErrTaken)
		}
	}
}

// replace returns the successor of a hold whose guards have ended. Their Release then leaves the
// name alone. The caller must hold s.mu.
func (s *session) replace(h *hold) *hold {
	next := &hold{name: h.name, acquires: h.acquires, uncertain: h.uncertain}
	s.holds[h.name] = next
	return next
}
