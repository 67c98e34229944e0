package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Lease is what a keepalive found.
type Lease struct {
	ID gate.SessionID
	// Alive says that the session lives and has its whole TTL again. If it is
	// false the other fields are zero, except Refusal.
	Alive bool
	// Refusal is gate.Unauthenticated if the caller's token has ended, and gate.Forbidden if the session
	// is another user's. Otherwise a session that is not Alive never existed, was closed or has expired.
	Refusal gate.Code
	TTL     time.Duration
	// Left is how much of the TTL was left when the leader answered.
	Left time.Duration
	// Lost counts the holds taken from the session by break or move so far.
	Lost uint64
}

// Keepalive renews the caller's sessions and returns one lease for each id, in order. Any node
// can be asked. A lease is alive only if the leader confirmed, after the keepalive
// arrived, that it still leads, and if it has not proposed the session's expiry.
// Errors: ErrNoLeader, ErrOverloaded, ErrShuttingDown, and the context's. After an
// error the sessions may or may not have been renewed.
func (n *Node) Keepalive(ctx context.Context, caller gate.Caller, ids []gate.SessionID) ([]Lease, error) {
	if !n.calls.Add() {
		return nil, ErrShuttingDown
	}
	defer n.calls.Done()
	renewals := make([]renewal, len(ids))
	for i, id := range ids {
		renewals[i] = renewal{id, caller}
	}
	return n.keepalive(ctx, renewals)
}

// renewal is the id of a session, and who wants to keep it alive.
type renewal struct {
	gate.SessionID
	caller gate.Caller
}

// session returns the session if it lives and the caller may renew it. refusal is as in Lease.
func (r *renewal) session(view *gate.View) (session *gate.Session, refusal gate.Code) {
	switch session, lives := view.Session(r.SessionID); {
	case !view.Policy().Accepts(r.caller):
		return nil, gate.Unauthenticated
	case view.Counters().IsFrozen(): // the client may count on holds that this table does not know
		return nil, gate.Frozen
	case lives && session.User != r.caller.User:
		return nil, gate.Forbidden
	default:
		return session, 0
	}
}

func (n *Node) keepalive(ctx context.Context, ids []renewal) ([]Lease, error) {
	if len(ids) > MaxKeepaliveIDs {
		return nil, fmt.Errorf("%w: %d sessions in one keepalive, at most %d", ErrOverloaded, len(ids), MaxKeepaliveIDs)
	}
	var leases []Lease
	alone := false
	err := n.retry(ctx, n.leaderDeadline, func(ctx context.Context, leader leaderRef) (err error) {
		if leader.self != nil {
			leases, err = leader.self.keepalive(ctx, ids, 0)
		} else if alone {
			leases, err = n.forwardKeepalive(ctx, leader.peer, ids)
		} else {
			leases, err = n.keepalives.send(ctx, leader.peer, ids)
			alone = errors.Is(err, errExpiring)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return leases, nil
}

// keepalive renews sessions on the leader. The deadlines move at once, because the
// keepalive has arrived; the answer waits until leadership is confirmed. It returns
// errExpiring if the expiry of a session is still undecided after patience, unless that is zero.
func (l *leaderState) keepalive(ctx context.Context, ids []renewal, patience time.Duration) ([]Lease, error) {
	if err := l.renew(ids); err != nil {
		return nil, err
	}
	if err := l.confirm(ctx, MaxConfirmations); err != nil {
		return nil, err
	}
	leases := make([]Lease, len(ids))
	for {
		expired := l.expired.changed()
		if l.leases(ids, leases) {
			return leases, nil
		}
		var impatient <-chan time.Time
		if patience > 0 {
			impatient = time.After(patience)
		}
		select {
		case <-expired:
		case <-impatient:
			return nil, errExpiring
		case <-l.lost:
			return nil, fmt.Errorf("%w: leadership lost", errNotApplied)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// renew gives the sessions their full TTL again. It fails once the next leader may have been
// told what is left of them.
func (l *leaderState) renew(ids []renewal) error {
	view, _ := l.node.fsm.View()
	now := l.node.config.Clock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isLost() {
		return fmt.Errorf("%w: leadership lost", errNotApplied)
	}
	for _, id := range ids {
		if session, _ := id.session(view); session != nil {
			l.timers.Keepalive(id.Number, now)
		}
	}
	return nil
}

// leases fills in the lease of each session. It returns false while an expiry of one
// of them is proposed but not applied: neither answer would be true then.
func (l *leaderState) leases(ids []renewal, leases []Lease) bool {
	now := l.node.config.Clock()
	l.mu.Lock()
	defer l.mu.Unlock()
	// Take the view under the lock: an expiry is applied before it stops being proposed.
	view, _ := l.node.fsm.View()
	for i, id := range ids {
		session, refusal := id.session(view)
		if session == nil {
			leases[i] = Lease{ID: id.SessionID, Refusal: refusal}
			continue
		}
		if l.timers.IsExpiring(id.Number) {
			return false
		}
		left, runs := l.timers.Left(id.Number, now)
		if !runs {
			left = session.TTL
		}
		leases[i] = Lease{ID: id.SessionID, Alive: true, TTL: session.TTL, Left: left, Lost: session.Lost}
	}
	return true
}

// keepaliveSender sends a follower's keepalives to the leader. It collects them for
// keepaliveDelay, because each message makes the leader confirm its leadership.
type keepaliveSender struct {
	node *Node

	mu sync.Mutex
	// next is the message that takes more sessions; nil if there is none.
	next *keepaliveMessage
	// ids is the number of sessions whose answer has not come.
	ids int
}

type keepaliveMessage struct {
	peer raft.ServerID
	ids  []renewal
	// answered is closed once leases or err is set.
	answered chan struct{}
	leases   []Lease
	err      error
}

// send has the leader renew the sessions, once.
func (s *keepaliveSender) send(ctx context.Context, peer raft.ServerID, ids []renewal) ([]Lease, error) {
	m, first, err := s.add(peer, ids)
	if err != nil {
		return nil, err
	}
	select {
	case <-m.answered:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if m.err != nil {
		return nil, m.err
	}
	return m.leases[first : first+len(ids)], nil
}

// add adds the ids to the next message, in which they begin at first.
func (s *keepaliveSender) add(peer raft.ServerID, ids []renewal) (m *keepaliveMessage, first int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ids+len(ids) > MaxQueuedKeepaliveIDs {
		return nil, 0, ErrOverloaded
	}
	m = s.next
	if m == nil || m.peer != peer || len(m.ids)+len(ids) > MaxKeepaliveIDs {
		m = &keepaliveMessage{peer: peer, answered: make(chan struct{})}
		if !s.node.spawn(func() { s.deliver(m) }) {
			return nil, 0, ErrShuttingDown
		}
		s.next = m
	}
	first = len(m.ids)
	m.ids = append(m.ids, ids...)
	s.ids += len(ids)
	return m, first, nil
}

func (s *keepaliveSender) deliver(m *keepaliveMessage) {
	select {
	case <-time.After(keepaliveDelay):
	case <-s.node.stop:
	}
	s.mu.Lock()
	if s.next == m {
		s.next = nil
	}
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), s.node.config.Timing.LeaderWait)
	defer cancel()
	m.leases, m.err = s.node.forwardKeepalive(ctx, m.peer, m.ids)
	close(m.answered)
	s.mu.Lock()
	s.ids -= len(m.ids)
	s.mu.Unlock()
}

func (n *Node) forwardKeepalive(ctx context.Context, peer raft.ServerID, ids []renewal) ([]Lease, error) {
	var payload []byte
	for _, id := range ids {
		payload = appendBytes(appendSessionID(payload, id.SessionID), []byte(id.caller.User))
		payload = binary.AppendUvarint(payload, id.caller.Serial)
	}
	response, err := n.call(ctx, peer, kindKeepalive, payload)
	if err != nil {
		return nil, err
	}
	d := &decoder{rest: response}
	if err := errorOf(d.byte()); err != nil {
		return nil, err
	}
	leases := make([]Lease, 0, len(ids))
	for d.more() {
		leases = append(leases, d.lease())
	}
	if d.err != nil || len(leases) != len(ids) {
		return nil, fmt.Errorf("%w: keepalive to %s: %w", ErrOutcomeUnknown, peer, errMalformed)
	}
	return leases, nil
}

func (n *Node) serveKeepalive(ctx context.Context, payload []byte) []byte {
	var ids []renewal
	d := &decoder{rest: payload}
	for d.more() && len(ids) <= MaxKeepaliveIDs {
		ids = append(ids, renewal{d.sessionID(), gate.Caller{User: gate.User(d.bytes()), Serial: d.number()}})
	}
	l := n.currentLeader().self
	switch {
	case d.err != nil, len(ids) > MaxKeepaliveIDs:
		return []byte{statusFailed}
	case l == nil:
		return []byte{statusNotApplied}
	}
	// An expiry waits for the disks. The other sessions of the message must not wait with it.
	leases, err := l.keepalive(ctx, ids, n.config.Timing.Stall)
	response := []byte{statusOf(err)}
	for _, lease := range leases {
		response = appendLease(response, lease)
	}
	return response
}
