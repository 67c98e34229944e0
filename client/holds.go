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

// refName returns the name of a run's hold of ref, in any spelling.
func refName(run, ref string) holdName { return holdName{run: run, name: canonicalRef(ref)} }

func keyName(run, key string) holdName { return holdName{run: run, isKey: true, name: key} }

// among returns a function that reports whether its argument is one of names.
func among(names ...holdName) func(holdName) bool {
	return func(n holdName) bool { return slices.Contains(names, n) }
}

func namesOf(holds []*hold) (names []holdName) {
	for _, h := range holds {
		names = append(names, h.name)
	}
	return names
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
	// queued says that an abandoned request for the reference may still wait in the queue.
	queued bool
	// ownRun says that the run was made for the first acquire, so that it had no hold before.
	ownRun bool
	// downgraded and doubted are the session's epoch at the last downgrade and the last auditNow.
	downgraded, doubted uint64
}

// barrier keeps new acquires of a name back while commands are under way that would undo them.
type barrier struct {
	commands int
	lifted   chan struct{}
}

// raiseBarrier keeps new acquires of n back until lift is called. The caller must hold s.mu, but
// not when it calls lift.
func (s *session) raiseBarrier(n holdName) (lift func()) {
	b := s.barriers[n]
	if b == nil {
		b = &barrier{lifted: make(chan struct{})}
		s.barriers[n] = b
	}
	b.commands++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if b.commands--; b.commands == 0 {
			delete(s.barriers, n)
			close(b.lifted)
		}
	}
}

// beginDowngrade is like raiseBarrier, and makes the acquires of n that are under way start again:
// the cluster may grant them first and then downgrade the hold.
func (s *session) beginDowngrade(n holdName) (lift func()) {
	if h := s.holds[n]; h != nil {
		s.epoch++
		h.downgraded = s.epoch
	}
	return s.raiseBarrier(n)
}

// beginAcquire counts an acquire of the names, and returns the epoch at which it began. It waits
// for barriers and for holds that are being released, because those would undo the new acquire.
func (s *session) beginAcquire(ctx context.Context, names []holdName) (epoch uint64, err error) {
	for {
		epoch, ready := s.tryBeginAcquire(names)
		if ready == nil {
			return epoch, nil
		}
		select {
		case <-ready:
		case <-s.ctx.Done():
			return 0, errSessionOver
		case <-ctx.Done():
			return 0, &unansweredError{cause: ended(ctx)}
		}
	}
}

func (s *session) tryBeginAcquire(names []holdName) (epoch uint64, ready <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range names {
		if h := s.holds[n]; h != nil && h.released != nil {
			return 0, h.released
		}
		if b := s.barriers[n]; b != nil {
			return 0, b.lifted
		}
	}
	for _, n := range names {
		s.hold(n).acquires++
	}
	s.lastUsed = s.c.now()
	return s.epoch, nil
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

// endAcquire ends the counting that beginAcquire began, and cleans up in the background after
// abandoned acquires. uncertain says that the cluster may have granted r or may still do so.
// mayWait says that r may be in the queue then. The caller must hold s.mu.
func (s *session) endAcquire(r *lockRequest, names []holdName, uncertain, mayWait bool) {
	var unused, used []*hold
	for _, n := range names {
		h := s.holds[n]
		h.acquires--
		h.uncertain, h.ownRun = h.uncertain || uncertain, r.ownRun
		if taken := s.takeUnused(h); len(taken) > 0 {
			unused = append(unused, h)
		} else {
			used = append(used, h)
		}
	}
	s.releaseInBackground(unused) // that also withdraws r
	for _, h := range used {
		h.queued = h.queued || uncertain && mayWait && !r.isKey && len(unused) == 0
		if h.queued && h.acquires == 0 { // another call may wait for the same request
			h.queued = false
			s.withdrawInBackground(h.name)
		}
	}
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
	own := s.withoutForeign(ctx, holds)
	err := s.warnRivals(ctx, own)
	if err == nil && len(own) > 0 {
		err = s.sendRelease(ctx, own)
	}
	if errors.Is(err, ErrNotHeld) {
		err = s.releaseRemaining(ctx, own, err)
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

// withoutForeign withdraws the abandoned requests for references that were not seen granted, and
// leaves out those that this session does not hold then. The run may hold them in another session,
// as after an upgrade that still waited. If the cluster does not tell, it returns all holds.
func (s *session) withoutForeign(ctx context.Context, holds []*hold) []*hold {
	mayBeForeign := func(h *hold) bool { return h.token == 0 && !h.ownRun && !h.name.isKey }
	if !slices.ContainsFunc(holds, mayBeForeign) {
		return holds
	}
	for _, h := range holds {
		if mayBeForeign(h) && s.withdraw(ctx, h.name) != nil {
			return holds
		}
	}
	ctx, stop := merge(ctx, s.ctx)
	defer stop()
	state, err := s.c.RunGet(ctx, holds[0].name.run, Most(math.MaxInt))
	if err != nil || state.Hidden {
		return holds
	}
	return slices.DeleteFunc(slices.Clone(holds), func(h *hold) bool {
		return mayBeForeign(h) && s.findHold(h.name, state) == nil
	})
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
	var missing []string
	if refusal, ok := errors.AsType[*Error](notHeld); ok {
		missing = refusal.Problem.Refs
	}
	var failed error
	for i, h := range holds {
		if h.token == 0 && slices.Contains(missing, h.name.name) {
			continue // as for most references of a pool whose acquire was given up
		}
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
func (s *session) withdrawInBackground(n holdName) {
	lift := s.raiseBarrier(n)
	s.c.goBackground(func() {
		defer lift()
		if err := s.withdraw(context.Background(), n); err != nil && s.ctx.Err() == nil {
			s.c.config.Logger.Warn("lockd: an abandoned upgrade may stay queued until the lock is released",
				"name", n.name, "run", n.run, "error", err)
		}
	})
}

// withdraw takes the run's request for a reference out of the queue, if it is there. A cluster at
// level 1 refuses that.
func (s *session) withdraw(ctx context.Context, n holdName) error {
	_, err := command[struct{}](ctx, s, "/v1/locks/release", queueing{}, func(once api.Once) any {
		return api.LockRelease{Ref: n.name, RunID: n.run, Session: s.id, Withdraw: true, Once: once}
	})
	if errors.Is(err, ErrNotHeld) {
		return nil
	}
	return err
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

// auditRun revokes those holds of a run that the lock table no longer has, and ends the guards
// that need more than their hold has.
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
		// An acquire that was given up may have changed the token.
		if held := s.findHold(known.hold.name, state); held == nil || !known.uncertain && held.Token != known.token {
			s.revoke(known)
		} else if !known.hold.name.isKey {
			s.cancelStronger(known, strength{held.Mode != api.Shared, held.Scope != api.Node})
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

// findHold returns the hold that the run has in this session, or nil.
func (s *session) findHold(n holdName, run *api.RunState) *api.NamedHold {
	for i := range run.Holds {
		if held := &run.Holds[i]; held.Session == s.id && n.is(*held) {
			return held
		}
	}
	return nil
}

// cancelStronger ends the guards of a hold that need more than it has. It does nothing if the hold
// was granted again since it was copied.
func (s *session) cancelStronger(known grantedHold, has strength) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known.hold.token != known.token {
		return
	}
	for g := range s.guards {
		if i := slices.Index(g.holds, known.hold); i >= 0 && !has.covers(g.needs[i]) {
			g.cancel(ErrTaken)
		}
	}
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
	next := *h
	next.token, next.guards, next.givenUp = 0, 0, false
	s.holds[h.name] = &next
	return &next
}
