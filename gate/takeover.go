package gate

// A run that asks for what it holds gets it at once (rule 3). But no job runs under a kept hold or a booking, so to
// take one over is to begin new work. That must wait for freezes, and for the hotfixes that have passed the hold.
// Until then the hold is barred, and the claim counts as not having it.

// isForSession reports whether the request's holds will belong to a session.
func (r *Request) isForSession() bool {
	return !r.Persistent && (r.opensSession || !r.Session.IsZero())
}

// takesOver reports whether the request would begin work under own, a hold of its run.
func (r *Request) takesOver(own *Hold) bool {
	if own.IsKeptFailure() {
		return !r.Extend
	}
	return own.isPersistent() && r.isForSession()
}

// moves reports whether granting r hands own, a hold of its run, to a new job, which needs a new token.
func (s *state) moves(r *Request, own *Hold) bool {
	if session := r.holdSession(); !session.IsZero() {
		return session != own.Session
	}
	return r.takesOver(own) && s.has(retryNeedsNoSession)
}

// isBarred reports whether the request cannot take over own now.
func (s *state) isBarred(r *Request, own *Hold) bool {
	if !r.takesOver(own) || !s.has(takeoverWaits) {
		return false
	}
	if s.avoids(r, own) || s.isFrozenFor(r, own.strength()) {
		return true
	}
	// An overlapping hold without Through was passed by own. A request with a Through of its own must pass it again.
	// It may have moved to a session before takeoverWaits.
	isHarmless := func(h *Hold) bool { return h.Through == "" && h.Session.IsZero() && !r.hasThrough() }
	return !s.blockingHolds(r, own.strength(), isHarmless)
}

// avoids reports whether a request for a pool leaves out the name of own, which may be nil, because the run
// has taken it out of service (rule 24).
func (s *state) avoids(r *Request, own *Hold) bool {
	return own != nil && r.Any > 0 && own.IsKept() && r.takesOver(own) && s.has(poolsAvoidOwnFailures)
}

// takeoversAt returns the requests after a place that may wait to take over a hold on n. They need not be first in
// line.
func (s *state) takeoversAt(n Name, after Place) (list []*Request) {
	hasPersistent := s.holdsByRun.Len() > s.holdsBySession.Len()
	if !hasPersistent || n.Kind != Reference || !s.has(takeoverWaits) {
		return nil
	}
	looks := 0
	s.holds[Reference].at(n.Text, func(h *Hold) bool {
		if r := s.requestOf(h.Owner()); r != nil && r.takesOver(h) && after.before(r.Place) {
			list = append(list, r)
		}
		looks++
		return looks < maxTakeoverLooks
	})
	return list
}
