package client

import (
	"context"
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
