package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Read returns what Config.Reader makes of the query, and the index of the table's
// version that it read. That version has everything that was answered anywhere in
// the cluster before the call. The leader serves the read, whichever node is asked.
// The caller owns the answer. Errors: ErrNoLeader, ErrOverloaded, ErrShuttingDown,
// and the context's together with ErrNoLeader.
func (n *Node) Read(ctx context.Context, query []byte) (answer []byte, index uint64, err error) {
	return n.Query(ctx, encodedQuery{query, n.config.Reader})
}

// A Query is a read that this node can answer without Config.Reader, and so without encoding it.
type Query interface {
	// Encode returns the query as the Config.Reader of another node takes it.
	Encode() []byte
	// Answer returns what Config.Reader would return for the encoded query.
	Answer(view *gate.View, index uint64, lease func(gate.SessionID) (time.Duration, bool)) []byte
}

type encodedQuery struct {
	query  []byte
	reader Reader
}

func (q encodedQuery) Encode() []byte { return q.query }

func (q encodedQuery) Answer(view *gate.View, index uint64, lease func(gate.SessionID) (time.Duration, bool)) []byte {
	return q.reader(view, index, lease, q.query)
}

// Query is Read for a query that is encoded only if another node leads.
func (n *Node) Query(ctx context.Context, query Query) (answer []byte, index uint64, err error) {
	if !n.calls.Add() {
		return nil, 0, ErrShuttingDown
	}
	defer n.calls.Done()
	err = n.retry(ctx, n.leaderDeadline, func(ctx context.Context, leader leaderRef) (err error) {
		if leader.self != nil {
			answer, index, err = leader.self.read(ctx, query)
		} else {
			answer, index, err = n.forwardRead(ctx, leader.peer, query.Encode())
		}
		return err
	})
	if err != nil {
		return nil, 0, err
	}
	return answer, index, nil
}

func (l *leaderState) read(ctx context.Context, query Query) ([]byte, uint64, error) {
	if err := l.confirm(ctx, openShare(MaxConfirmations)); err != nil {
		return nil, 0, err
	}
	end, err := l.node.beginReading(ctx)
	if err != nil {
		return nil, 0, err
	}
	defer end()
	view, index := l.node.fsm.View()
	return query.Answer(view, index, l.ttlLeft), index, nil
}

// ReadStale is Read without asking the leader: it answers from this node's own version of
// the table. age bounds how long ago that version was the cluster's latest. The call returns
// ErrNoLeader if the version may be arbitrarily old.
func (n *Node) ReadStale(ctx context.Context, query []byte) (answer []byte, index uint64, age time.Duration, err error) {
	return n.QueryStale(ctx, encodedQuery{query, n.config.Reader})
}

// QueryStale is ReadStale for a Query.
func (n *Node) QueryStale(ctx context.Context, q Query) (answer []byte, index uint64, age time.Duration, err error) {
	end, err := n.beginReading(ctx)
	if err != nil {
		return nil, 0, 0, err
	}
	defer end()
	view, index, age, known := n.Stale()
	if !known {
		return nil, 0, 0, ErrNoLeader
	}
	return q.Answer(view, index, nil), index, age, nil
}

// beginReading waits until Config.Reader may run. Half of the processors are left for
// commands. It returns ErrOverloaded while the node that asks still waits: that node would
// otherwise take the leader for lost.
func (n *Node) beginReading(ctx context.Context) (end func(), err error) {
	ctx, cancel := context.WithTimeout(ctx, n.config.Timing.LeaderWait/2)
	defer cancel()
	select {
	case n.reading <- struct{}{}:
		return func() { <-n.reading }, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: too many reads: %w", ErrOverloaded, ctx.Err())
	}
}

func (n *Node) forwardRead(ctx context.Context, peer raft.ServerID, query []byte) ([]byte, uint64, error) {
	response, err := n.call(ctx, peer, kindRead, query)
	if err != nil {
		return nil, 0, err
	}
	d := &decoder{rest: response}
	if err := errorOf(d.byte()); err != nil {
		return nil, 0, err
	}
	index := d.number()
	if d.err != nil {
		return nil, 0, fmt.Errorf("%w: read from %s: %w", ErrOutcomeUnknown, peer, d.err)
	}
	return d.rest, index, nil
}

func (n *Node) serveRead(ctx context.Context, query []byte) []byte {
	l := n.currentLeader().self
	if l == nil {
		return []byte{statusNotApplied}
	}
	answer, index, err := l.read(ctx, encodedQuery{query, n.config.Reader})
	if err != nil {
		return []byte{statusOf(err)}
	}
	return append(binary.AppendUvarint([]byte{statusOK}, index), answer...)
}

// refuseByRead returns the leader's answer to an acquire that it refuses, or nil if the command
// must go through the log. cmd must be RefusableByRead: its refusal changes nothing, so a
// confirmed read can answer it without a log entry.
//
// This node's own table tells whether it is worth asking. It may be out of date: then
// the leader's answer counts.
func (n *Node) refuseByRead(ctx context.Context, cmd *gate.Command, encoded []byte) *Reply {
	view, _ := n.fsm.View()
	if _, refused := view.Refusal(cmd); !refused {
		return nil
	}
	switch leader := n.currentLeader(); {
	case leader.self != nil:
		return leader.self.refuseByRead(ctx, cmd)
	case leader.peer != "":
		return n.forwardRefusal(ctx, leader.peer, encoded)
	default:
		return nil
	}
}

func (l *leaderState) refuseByRead(ctx context.Context, cmd *gate.Command) *Reply {
	if l.confirm(ctx, openShare(MaxConfirmations)) != nil {
		return nil
	}
	view, index := l.node.fsm.View()
	result, refused := view.Refusal(cmd)
	if !refused {
		return nil
	}
	return &Reply{Result: &result, Index: index}
}

func (n *Node) forwardRefusal(ctx context.Context, peer raft.ServerID, encoded []byte) *Reply {
	ctx, cancel := context.WithTimeout(ctx, n.config.Timing.LeaderWait)
	defer cancel()
	response, err := n.call(ctx, peer, kindRefusal, encoded)
	if err != nil {
		return nil
	}
	d := &decoder{rest: response}
	if d.byte() != statusOK {
		return nil
	}
	index := d.number()
	result, err := fsm.DecodeResult(d.rest)
	if d.err != nil || err != nil {
		return nil
	}
	return &Reply{Result: result, Index: index}
}

// serveRefusal answers statusNotApplied unless the acquire is refused.
func (n *Node) serveRefusal(ctx context.Context, encoded []byte) []byte {
	cmd, err := n.decodeForwarded(encoded)
	l := n.currentLeader().self
	if err != nil || l == nil || !cmd.RefusableByRead() {
		return []byte{statusNotApplied}
	}
	reply := l.refuseByRead(ctx, cmd)
	if reply == nil {
		return []byte{statusNotApplied}
	}
	return fsm.AppendResult(binary.AppendUvarint([]byte{statusOK}, reply.Index), reply.Result)
}

// Stale returns this node's own version of the table and its index, without asking
// the leader. age bounds how long ago that version was the cluster's latest. If known
// is false the version may be arbitrarily old.
func (n *Node) Stale() (view *gate.View, index uint64, age time.Duration, known bool) {
	at := n.freshness.at()
	view, index = n.fsm.View()
	if l := n.currentLeader().self; l != nil {
		if until := l.readIndex.ConfirmedUntil(); until.After(at) {
			at = until
		}
	}
	if at.IsZero() {
		return view, index, 0, false
	}
	return view, index, max(0, n.config.Clock().Sub(at)), true
}

// Leader returns the id of the leader that this node knows, the URL where it
// serves clients, and its term. known is false while no leader is in contact, or
// while the next one is not ready. The call does no I/O.
func (n *Node) Leader() (id, clientURL string, term uint64, known bool) {
	t := n.latestTerm.Load()
	if t == nil {
		return "", "", 0, false
	}
	s := n.transport.detector.State()
	inContact := s.IsWaiting() && !s.IsCandidate
	if s.Member == n.id {
		inContact = n.raft.State() == raft.Leader
	}
	if !inContact || s.Term != t.number || n.transport.votes.Term() != t.number {
		return "", "", 0, false
	}
	return t.leader, t.clientURL, t.number, true
}

// IsLeader reports whether this node leads and serves. Another leader may have been
// elected meanwhile; only Read is certain.
func (n *Node) IsLeader() bool { return n.currentLeader().self != nil }

// freshness tracks the latest time at which this node's table was the cluster's
// latest. A follower whose leader said at some time "committed up to i" has, once i
// is applied, everything that was committed then. Contact with the leader is not
// enough: heartbeats may arrive while entries do not.
type freshness struct {
	// term and applied return this node's own.
	term    func() uint64
	applied func() uint64

	mu     sync.Mutex
	latest time.Time
	// pending becomes the latest time once commit is applied.
	pending time.Time
	commit  uint64
}

// heard records a message of a leader that arrived now. Messages without a commit
// index, and those of former leaders, do not count.
func (f *freshness) heard(term, commit uint64, now time.Time) {
	if commit == 0 || term < f.term() {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.update()
	if f.pending.IsZero() {
		f.pending, f.commit = now, commit
	}
}

// confirmed records that this node led until that time.
func (f *freshness) confirmed(until time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if until.After(f.latest) {
		f.latest = until
	}
}

// update accepts the pending time if its entries are applied; f.mu is held.
func (f *freshness) update() {
	if f.pending.IsZero() || f.applied() < f.commit {
		return
	}
	if f.pending.After(f.latest) {
		f.latest = f.pending
	}
	f.pending = time.Time{}
}

// at returns the latest time, zero if none is known.
func (f *freshness) at() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.update()
	return f.latest
}
