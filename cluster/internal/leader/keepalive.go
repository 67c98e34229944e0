package leader

import (
	"context"
	"time"

	"lockd/cluster/internal/env"
	"lockd/gate"
	"lockd/internal/chans"
)

// Lease is what a keepalive found.
type Lease struct {
	ID gate.SessionID
	// Alive says that the session lives and has its whole TTL again. If it is false the other fields are
	// zero, except Refusal.
	Alive bool
	// Refusal is gate.Unauthenticated if the caller's API token was revoked, and gate.Forbidden if the
	// session is another user's. Otherwise a session that is not Alive never existed, was closed or has
	// expired.
	Refusal gate.Code
	TTL     time.Duration
	// Left is how much of the TTL was left when the leader responded.
	Left time.Duration
	// Lost counts the holds taken from the session by break or move so far.
	Lost uint64
}

// Renewal is the id of a session, and who wants to keep it alive.
type Renewal struct {
	ID     gate.SessionID
	Caller gate.Caller
}

// session returns the session if it lives and the caller may renew it. refusal is as in Lease.
func (r *Renewal) session(view *gate.View) (session *gate.Session, refusal gate.Code) {
	switch session, lives := view.Session(r.ID); {
	case !view.Policy().Accepts(r.Caller):
		return nil, gate.Unauthenticated
	case view.Counters().IsFrozen(): // the client may count on holds that this table does not know
		return nil, gate.Frozen
	case lives && session.User != r.Caller.User:
		return nil, gate.Forbidden
	default:
		return session, 0
	}
}

// Keepalive renews sessions. The deadlines move at once, because the keepalive has arrived; the response
// waits until leadership is confirmed. patience is as in timers.leases.
func (t *Term) Keepalive(ctx context.Context, ids []Renewal, patience time.Duration) ([]Lease, error) {
	if err := t.timers.renew(ids); err != nil {
		return nil, err
	}
	if err := t.confirm(ctx, MaxConfirmations); err != nil {
		return nil, err
	}
	return t.timers.leases(ctx, ids, patience)
}

// renew gives the sessions their full TTL again. It fails once the next leader may have been told what
// is left of them.
func (t *timers) renew(renewals []Renewal) error {
	view, _ := t.replica.View()
	now := t.env.Clock()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.leading.Err() != nil {
		return env.ErrLeadershipLost
	}
	for _, r := range renewals {
		if session, _ := r.session(view); session != nil {
			t.keeper.Keepalive(r.ID.Number, now)
		}
	}
	return nil
}

// leases returns the lease of each session. It waits while the expiry of one of them is proposed but not
// applied, because neither "alive" nor "gone" would be true. After patience, unless that is zero, it
// returns ErrExpiring.
func (t *timers) leases(ctx context.Context, renewals []Renewal, patience time.Duration) ([]Lease, error) {
	leases := make([]Lease, len(renewals))
	for {
		expired := t.expired.Changed()
		if t.fill(leases, renewals) {
			return leases, nil
		}
		var impatient <-chan time.Time
		if patience > 0 {
			impatient = time.After(patience)
		}
		select {
		case <-expired:
		case <-impatient:
			return nil, env.ErrExpiring
		case <-t.leading.Done():
			return nil, env.ErrLeadershipLost
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// fill sets the lease of each session. It returns false if the expiry of one is undecided.
func (t *timers) fill(leases []Lease, renewals []Renewal) bool {
	now := t.env.Clock()
	t.mu.Lock()
	defer t.mu.Unlock()
	// Take the view under the lock: an expiry is applied before it stops being proposed.
	view, _ := t.replica.View()
	for i, r := range renewals {
		session, refusal := r.session(view)
		if session == nil {
			leases[i] = Lease{ID: r.ID, Refusal: refusal}
			continue
		}
		if t.keeper.IsExpiring(r.ID.Number) {
			return false
		}
		left, runs := t.keeper.Left(r.ID.Number, now)
		if !runs {
			left = session.PresentTTL()
		}
		leases[i] = Lease{ID: r.ID, Alive: true, TTL: session.PresentTTL(), Left: left, Lost: session.Lost}
	}
	return true
}

// TTLLeft returns how much of the session's TTL is left.
func (t *Term) TTLLeft(id gate.SessionID) (time.Duration, bool) {
	t.timers.mu.Lock()
	defer t.timers.mu.Unlock()
	return t.timers.keeper.Left(id.Number, t.env.Clock())
}

// abandonedTTL lets a node that has only lost its connection resume the request.
const abandonedTTL = 250 * time.Millisecond

// Abandon is for a queued request whose node is gone. If only that node renews its session, that soon expires.
func (t *Term) Abandon(id gate.SessionID) {
	timers := t.timers
	timers.mu.Lock()
	defer timers.mu.Unlock()
	view, _ := timers.replica.View() // under the lock, so that the timer of a grant comes later
	if x, lives := view.Session(id); lives && x.WaitTTL > 0 && !timers.keeper.IsExpiring(id.Number) {
		soon := gate.Timer{Kind: gate.SessionTTL, ID: id.Number, After: x.WaitTTL, First: abandonedTTL}
		timers.keeper.Set(soon, t.env.Clock())
		chans.TrySend(timers.changed, struct{}{})
	}
}
