package gate

import "time"

// A session expires at once, but a task may have to end its holds and requests (tasks.go). Until
// then they are left over. They keep their names from all runs, and do nothing else for their own:
// it can neither hold them again nor release or downgrade them, which would skip the lock delay
// (rule 10). Without expiryDisowns, the run is only kept from holding them again.

// isLeftOver reports whether a session has expired whose holds and requests are still to be
// ended. They are neither granted nor held again.
func (s *state) isLeftOver(id SessionID) bool {
	return s.tasks.Len() > 0 && !id.IsZero() && s.session(id) == nil
}

// isDisowned reports whether the holds and requests of a session are left over, and do not count
// as those of their runs any more.
func (s *state) isDisowned(id SessionID) bool { return s.isLeftOver(id) && s.has(expiryDisowns) }

// liveHoldOf is holdOf, but returns nil for a disowned hold.
func (s *state) liveHoldOf(run Owner, n Name) *Hold {
	if h := s.holdOf(run, n); h != nil && !s.isDisowned(h.Session) {
		return h
	}
	return nil
}

// liveRequestOf is requestOf, but returns nil for a disowned request.
func (s *state) liveRequestOf(run Owner) *Request {
	if r := s.requestOf(run); r != nil && !s.isDisowned(r.Session) {
		return r
	}
	return nil
}

// lockDelayOf returns the lock delay of the hold's session, also if that has expired.
func (s *state) lockDelayOf(h *Hold) time.Duration {
	if x := s.session(h.Session); x != nil {
		return x.LockDelay
	}
	if x, found := s.tasksBySession.Get(h.Session.Number); found && s.isDisowned(h.Session) {
		return x.LockDelay
	}
	return 0
}

// expireHold ends a disowned hold ahead of its task. The event does not name the present caller,
// who has not caused it.
func (t *Table) expireHold(h *Hold) {
	caller := t.caller
	t.caller = Caller{}
	t.endHold(h, holdEnd{end: EndExpired, delay: t.lockDelayOf(h), keep: t.keepAfterSession(h, EndExpired)})
	t.caller = caller
}

// expireRequest is expireHold for a disowned request.
func (t *Table) expireRequest(r *Request) {
	caller := t.caller
	t.caller = Caller{}
	t.budget.chargeRequest(r)
	t.leave(r, SessionNotFound, false)
	t.caller = caller
}
