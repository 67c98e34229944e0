package client

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"lockd/api"
)

// The cluster tells a session that it has lost a hold, but a moment late. If the client causes
// the loss itself, through another of its sessions or a call of the HTTP API, the functions in this
// file tell the guards at once. They read the run's holds only if such a session uses the run.

// findSessions returns the open sessions that match. It calls matches under the session's mu.
func (c *Client) findSessions(matches func(*session) bool) []*session {
	return slices.DeleteFunc(c.openSessions(), func(s *session) bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return !matches(s)
	})
}

// sessionsOfRun returns the sessions in which the run holds or asks for a name.
func (c *Client) sessionsOfRun(run string) []*session {
	return c.findSessions(func(s *session) bool {
		for name := range s.holds {
			if name.run == run {
				return true
			}
		}
		return false
	})
}

// otherSessionsWith returns the other sessions that hold or ask for one of the holds.
func (s *session) otherSessionsWith(holds []*hold) []*session {
	return s.c.findSessions(func(other *session) bool {
		return other != s && slices.ContainsFunc(holds, func(h *hold) bool { return other.holds[h.name] != nil })
	})
}

// reconcileNow cancels those guards of the run, in the given sessions, whose holds a command of c has
// taken. concerns selects the names of that command. reconcileNow takes firstTimeout at most, and
// reports whether all reads were answered. Without an answer, a session loses its guards of those names.
func (c *Client) reconcileNow(
	ctx context.Context, run string, sessions []*session, concerns func(holdName) bool,
) bool {
	if len(sessions) == 0 {
		return true
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), firstTimeout)
	defer cancel()
	affected := func(n holdName) bool { return n.run == run && concerns(n) }
	var reads sync.WaitGroup
	var unanswered atomic.Bool
	for _, s := range sessions {
		reads.Go(func() {
			// In this order, an acquire that returns between the two calls is in the snapshot.
			s.markPending(affected)
			holds := s.grantedHolds(affected)[run]
			if s.reconcileRun(ctx, run, holds) == nil {
				return
			}
			unanswered.Store(true)
			for _, known := range holds {
				s.presumeLost(known.hold.name)
			}
		})
	}
	reads.Wait()
	return !unanswered.Load()
}

// markPending sets mayBeTaken in the pending acquires of the names that concerns selects.
func (s *session) markPending(concerns func(holdName) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for a := range s.pending {
		a.mayBeTaken = a.mayBeTaken || slices.ContainsFunc(a.names, concerns)
	}
}

// beginDowngrade calls beginDowngrade of all sessions. Call unblock after the downgrade.
func (c *Client) beginDowngrade(n holdName) (unblock func()) {
	sessions := c.openSessions()
	for _, s := range sessions {
		s.mu.Lock()
		s.beginDowngrade(n)
		s.mu.Unlock()
	}
	return func() {
		for _, s := range sessions {
			s.unblockAcquires(n)
		}
	}
}

// cancelGuardsBefore cancels those guards of the run, in the given sessions, whose holds the next
// command of c will take. After an error the caller must not send that command.
func (c *Client) cancelGuardsBefore(
	ctx context.Context, run string, sessions []*session, takes func(api.NamedHold) bool,
) error {
	if len(sessions) == 0 {
		return nil
	}
	state, err := c.RunGet(ctx, run, Most(math.MaxInt))
	if err != nil {
		return err
	}
	for _, held := range state.Holds {
		for _, s := range sessions {
			if held.Session == s.id && takes(held) {
				s.presumeLost(holdName{run: run, isKey: held.Key != "", name: held.Key + held.Ref})
			}
		}
	}
	return nil
}

// presumeLost cancels the guards of a hold that the cluster may still have. So their Release still
// sends a release.
func (s *session) presumeLost(name holdName) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.holds[name]; h != nil && h.guards > 0 {
		h.presumedLost = true
		s.cancelGuards(h)
	}
}

// cancelOtherGuards prepares the release of holds whose acquire was given up. That acquire may
// have moved another session's hold. If it has not, the release frees that hold, because it names
// no token.
func (s *session) cancelOtherGuards(ctx context.Context, holds []*hold) error {
	if len(holds) == 0 {
		return nil
	}
	ctx, stop := merge(ctx, s.ctx)
	defer stop()
	err := s.c.cancelGuardsBefore(ctx, holds[0].name.run, s.otherSessionsWith(holds), func(held api.NamedHold) bool {
		return slices.ContainsFunc(holds, func(h *hold) bool { return h.name.is(held) })
	})
	s.reconcileOthers(ctx, holds)
	return err
}

// reconcileOthers calls reconcileNow for the other sessions that use one of the holds, which are
// of one run.
func (s *session) reconcileOthers(ctx context.Context, holds []*hold) {
	if len(holds) > 0 {
		s.c.reconcileNow(ctx, holds[0].name.run, s.otherSessionsWith(holds), among(namesOf(holds)...))
	}
}

// changeRun makes a call of the HTTP API that may take holds of the run from guards of this client.
// concerns selects the names of the call. takes selects the holds that it releases or weakens; it is
// nil for an acquire.
func changeRun[T any](
	ctx context.Context, c *Client, run string, concerns func(holdName) bool, takes func(api.NamedHold) bool,
	send func() (*T, error),
) (*T, error) {
	if takes != nil {
		if err := c.cancelGuardsBefore(ctx, run, c.sessionsOfRun(run), takes); err != nil {
			return nil, err
		}
	}
	answer, err := send()
	if err == nil {
		c.reconcileNow(ctx, run, c.sessionsOfRun(run), concerns)
	}
	return answer, err
}

// isNamed reports whether held is the hold that a release or a downgrade names. A token of zero names any.
func isNamed(held api.NamedHold, key, ref string, token uint64) bool {
	return held.Key == key && held.Ref == canonicalRef(ref) && (token == 0 || token == held.Token)
}
