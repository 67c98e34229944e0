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

// hold counts who uses a name in a run. The cluster does not count: a guard and its
// re-entries share one hold, and one release ends it. So the last user of the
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
	// releasing says that the hold has no users left and is being released.
	releasing bool
	// outcome is what the last guard has reported, or unfinished.
	outcome workOutcome
	// needsOutcome says that a guard was granted with UntilSuccess or KeepOnFailure.
	needsOutcome bool
	// queued says that an abandoned request for the reference may still wait in the queue.
	queued bool
	// ownRun says that the run was made for the first acquire. The run then has no persistent
	// hold, which spares an abandoned acquire a withdrawal for each reference, and a read.
	ownRun bool
}

// pendingAcquire is an acquire whose guard does not exist yet. The cluster may have granted it
// already, so code that cancels guards leaves a note here. session.mu guards the notes.
type pendingAcquire struct {
	names []holdName
	// doubts is session.doubts when the acquire began.
	doubts uint64
	// downgraded lists the names that were downgraded meanwhile.
	downgraded []holdName
}

func (a *pendingAcquire) wasDowngraded(h *hold) bool { return slices.Contains(a.downgraded, h.name) }

// acquireBlock makes new acquires of a name wait while commands are in flight that would undo
// them: a release, a withdrawal or a downgrade.
type acquireBlock struct {
	commands int
	// done is closed after the last of the commands.
	done chan struct{}
}

// blockAcquires makes new acquires of n wait until unblockAcquires is called as often. The caller
// must hold s.mu.
func (s *session) blockAcquires(n holdName) {
	b := s.blocks[n]
	if b.commands++; b.commands == 1 {
		b.done = make(chan struct{})
	}
	s.blocks[n] = b
}

// unblockAcquires undoes one call of blockAcquires. The caller must not hold s.mu.
func (s *session) unblockAcquires(n holdName) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.blocks[n]
	if b.commands--; b.commands > 0 {
		s.blocks[n] = b
		return
	}
	delete(s.blocks, n)
	close(b.done)
}

// beginDowngrade is like blockAcquires, and makes the pending acquires of n start again: the
// cluster may grant them first and then downgrade the hold.
func (s *session) beginDowngrade(n holdName) {
	for a := range s.pending {
		if slices.Contains(a.names, n) {
			a.downgraded = append(a.downgraded, n)
		}
	}
	s.blockAcquires(n)
}

// beginAcquire waits until none of the names is blocked, and then counts an acquire of them.
func (s *session) beginAcquire(ctx context.Context, names []holdName) (*pendingAcquire, error) {
	for {
		a, unblocked := s.tryBeginAcquire(names)
		if a != nil {
			return a, nil
		}
		select {
		case <-unblocked:
		case <-s.ctx.Done():
			return nil, errSessionOver
		case <-ctx.Done():
			return nil, &unansweredError{cause: ended(ctx)}
		}
	}
}

func (s *session) tryBeginAcquire(names []holdName) (a *pendingAcquire, unblocked <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range names {
		if b, isBlocked := s.blocks[n]; isBlocked {
			return nil, b.done
		}
	}
	for _, n := range names {
		s.hold(n).acquires++
	}
	s.lastUsed = s.c.now()
	a = &pendingAcquire{names: names, doubts: s.doubts}
	s.pending[a] = struct{}{}
	return a, nil
}

// hold returns the hold with that name, or a new one. The caller must hold s.mu and count a
// guard or an acquire in it.
func (s *session) hold(n holdName) *hold {
	h := s.holds[n]
	// A hold that is being released can only be met if the client and the cluster
	// spell a name differently.
	if h == nil || h.releasing {
		h = &hold{name: n, outcome: unfinished}
		s.holds[n] = h
	}
	return h
}

// endAcquire ends the counting that beginAcquire began, and cleans up in the background after
// abandoned acquires. uncertain says that the cluster may have granted r or may still do so.
// mayWait says that r may be in the queue then. The caller must hold s.mu.
func (s *session) endAcquire(r *lockRequest, a *pendingAcquire, uncertain, mayWait bool) {
	delete(s.pending, a)
	var unused, used []*hold
	for _, n := range a.names {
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
	h.releasing = true
	s.blockAcquires(h.name)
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
	next.token, next.guards = 0, 0
	next.outcome, next.needsOutcome = unfinished, false
	s.holds[h.name] = &next
	return &next
}
