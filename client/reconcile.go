package client

import (
	"context"
	"math"
	"slices"

	"lockd/api"
	"lockd/internal/chans"
)

// reportLosses is told how many holds the cluster has taken from the session so far.
// If there are new ones, reconcileLoop finds out which.
func (s *session) reportLosses(total uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if total > s.losses {
		s.losses = total
		s.doubts++
		s.requestReconcile()
	}
}

// recheck follows a call of the HTTP API that may have taken a hold from a guard of run. The cluster reports neither a
// downgrade nor a release that names the guard's session.
func (c *Client) recheck(run string) {
	for _, s := range c.openSessions() {
		s.mu.Lock()
		if s.users[run] > 0 {
			s.doubts++
			s.requestReconcile()
		}
		s.mu.Unlock()
	}
}

func (s *session) requestReconcile() { chans.TrySend(s.reconcileDue, struct{}{}) }

// reconcileLoop compares the holds with the lock table after each call of requestReconcile.
func (s *session) reconcileLoop() {
	for chans.Await(s.ctx, s.reconcileDue) {
		for run, holds := range s.grantedHolds() {
			if s.reconcileRun(s.ctx, run, holds) != nil {
				s.requestReconcile()
				if sleep(s.ctx, maxBackoff) != nil {
					return
				}
				break
			}
		}
	}
}

// reconcileRun revokes those holds of a run that the lock table no longer has, and ends the guards
// that need more than their hold has.
func (s *session) reconcileRun(ctx context.Context, run string, holds []holdSnapshot) error {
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

// holdSnapshot is a copy of what was known about a hold before a read or a command.
type holdSnapshot struct {
	hold      *hold
	token     uint64
	uncertain bool
}

// snapshot copies what is known about h. The caller must hold session.mu.
func (h *hold) snapshot() holdSnapshot { return holdSnapshot{h, h.token, h.uncertain} }

// grantedHolds returns, by run, the holds that the cluster has granted and that are not
// being released.
func (s *session) grantedHolds() map[string][]holdSnapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	granted := make(map[string][]holdSnapshot)
	for n, h := range s.holds {
		if h.token != 0 && !h.releasing {
			granted[n.run] = append(granted[n.run], h.snapshot())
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
func (s *session) cancelStronger(known holdSnapshot, has strength) {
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
func (s *session) revoke(known holdSnapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := known.hold
	if s.holds[h.name] != h || h.releasing || known != h.snapshot() {
		return
	}
	s.cancelGuards(h)
	s.beginStopping(h)
	s.releaseInBackground(s.takeUnused(s.replace(h)))
}
