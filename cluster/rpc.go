package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"lockd/gate"

	"github.com/hashicorp/raft"
)

// A Link carries requests between nodes. Implementations: transport/peer
// (TCP/TLS), and an in-memory one in tests.
type Link interface {
	// Send sends one request to a member. A non-nil
	// error means that no byte was sent: the request was not applied. Otherwise
	// answer is called from one goroutine, in order: with each answer frame
	// (last is false), with the final one (last is true), or once with an error
	// (the connection is lost, the outcome unknown; last is true). It must not
	// block. Its payload is the receiver's to keep.
	//
	// Send does not keep payload after it returns. cancel ends the request:
	// answer is not called any more once cancel has returned and a call that
	// was in progress is over; it is safe to call more than once.
	Send(member string, kind byte, payload []byte, answer func(payload []byte, last bool, err error)) (cancel func(), err error)
}

// A StopReporter is a Link that can tell when the process of a member has stopped. The other members
// then replace a leader at once, and not after Timing.Heartbeat.
type StopReporter interface {
	// Stopped delivers the id of a member whose port refuses connections. A wrong report costs
	// nothing while a majority hears that member.
	Stopped() <-chan string
}

// A LinkHandler serves the requests that other nodes send over their Link.
// It is handed to the link when the link is made to serve.
type LinkHandler interface {
	// Serve handles one request. reply may be called any number of times, from
	// any goroutine, until it was called with last true; it does not block and
	// takes ownership of its payload. ctx ends when the connection does, or
	// when the caller cancelled. Serve owns payload. Serve must not block the
	// connection: long work starts its own goroutine or registers a callback.
	Serve(ctx context.Context, kind byte, payload []byte, reply func(payload []byte, last bool))
}

// The kinds of requests between nodes, as on the wire.
const (
	// kindPropose carries commands. The first answer frame has the answer to each,
	// and a late frame follows for each request that was queued.
	kindPropose byte = 1
	// kindRead carries a query.
	kindRead byte = 2
	// kindKeepalive carries session ids, each with its caller.
	kindKeepalive byte = 3
	// kindStatus is empty. The answer is about the member that is asked, in JSON.
	kindStatus byte = 4
	// kindTransfer asks the leader to give leadership to a member.
	kindTransfer byte = 5
	// kindRefusal carries a command that is RefusableByRead; the answer is its refusal.
	kindRefusal byte = 6
	// kindTimers asks a former leader what was left of its timers.
	kindTimers byte = 7
	// kindMemoryShort tells the leader that a member's memory is short: its Memory, and its name.
	kindMemoryShort byte = 8
	// kindMembers carries an operation on the registry of members.
	kindMembers byte = 9
	// kindHash asks for the hash of a member's table after a log entry.
	kindHash byte = 10
	// kindAccess carries a command for the registry of users.
	kindAccess byte = 11
	// kindProposeTagged is kindPropose with a term and the tag of the first command before it.
	kindProposeTagged byte = 12
	// kindFence asks the leader of a term to refuse a node's commands up to a tag.
	kindFence byte = 13
	// kindDiskProbe asks a member whether an fsync takes less than some time. statusOK says that it does.
	kindDiskProbe byte = 14
)

// The status of a request between nodes, as on the wire.
const (
	statusOK         byte = 0
	statusNotApplied byte = 1
	statusUnknown    byte = 2
	statusOverloaded byte = 3
	statusFailed     byte = 4
	statusInvalid    byte = 5
	// statusDispute stands for ErrTablesDiffer. The names of the members follow.
	statusDispute byte = 6
	// statusExpiring stands for errExpiring. A node of level 1 takes it for statusUnknown, and asks again.
	statusExpiring byte = 7
)

// statusOf returns the status that stands for the error.
func statusOf(err error) byte {
	switch {
	case err == nil:
		return statusOK
	case errors.Is(err, ErrOverloaded):
		return statusOverloaded
	case errors.Is(err, ErrTablesDiffer):
		return statusDispute
	case errors.Is(err, errExpiring):
		return statusExpiring
	case errors.Is(err, ErrInvalid):
		return statusInvalid
	case errors.Is(err, errNotApplied), errors.Is(err, ErrShuttingDown), errors.Is(err, ErrNoLeader):
		return statusNotApplied
	default:
		return statusUnknown
	}
}

// errorOf returns the error for a status that another node sent. It is less precise than
// the error there: ErrShuttingDown and ErrNoLeader both arrive as errNotApplied.
func errorOf(status byte) error {
	switch status {
	case statusOK:
		return nil
	case statusOverloaded:
		return fmt.Errorf("%w: at the leader", ErrOverloaded)
	case statusNotApplied:
		return fmt.Errorf("%w: the node asked does not lead", errNotApplied)
	case statusExpiring:
		return errExpiring
	case statusInvalid:
		return fmt.Errorf("%w: refused by the leader; run the same release on all nodes", ErrInvalid)
	default:
		return ErrOutcomeUnknown
	}
}

// retry calls attempt, which must be safe to repeat, until it succeeds or deadline has
// passed. It returns ErrOverloaded, ErrInvalid, ErrUnknownMember and ErrTransferFailed at once.
// After any other error it waits for a change of leader, or for a short pause.
func (n *Node) retry(ctx context.Context, deadline deadline, attempt func(context.Context, leaderRef) error) error {
	limited, cancel := deadline.limit(ctx)
	defer cancel()
	for {
		changed := n.leaderChanged.changed()
		err := errNotApplied
		if leader := n.currentLeader(); leader.isKnown() {
			err = attempt(limited, leader)
		}
		switch {
		case err == nil:
			return nil
		case errors.Is(err, ErrOverloaded), errors.Is(err, ErrInvalid), errors.Is(err, ErrUnknownMember), errors.Is(err, ErrTransferFailed):
			return err
		}
		if stopped := n.pause(limited, changed); stopped != nil {
			if ctx.Err() != nil {
				return fmt.Errorf("%w: %w", ErrNoLeader, ctx.Err())
			}
			if errors.Is(stopped, ErrShuttingDown) {
				return stopped
			}
			return fmt.Errorf("%w: %w", ErrNoLeader, err)
		}
	}
}

// pause waits until changed is closed, for RetryPause at most. It returns the context's
// error or ErrShuttingDown.
func (n *Node) pause(ctx context.Context, changed <-chan struct{}) error {
	timer := time.NewTimer(n.config.Timing.RetryPause)
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	case <-ctx.Done():
		return ctx.Err()
	case <-n.stop:
		return ErrShuttingDown
	}
	return nil
}

// call sends one request to a member and returns its answer. It gives up, with
// ErrOutcomeUnknown, as soon as another member leads, unless it asks for the status.
func (n *Node) call(ctx context.Context, peer raft.ServerID, kind byte, payload []byte) ([]byte, error) {
	type response struct {
		payload []byte
		err     error
	}
	responses := make(chan response, 1)
	term := n.transport.detector.State().Term
	cancel, err := n.config.Link.Send(string(peer), kind, payload, func(payload []byte, _ bool, err error) {
		select {
		case responses <- response{payload, err}:
		default:
		}
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNotApplied, err)
	}
	defer cancel()
	for {
		changed := n.leaderChanged.changed()
		if s := n.transport.detector.State(); kind != kindStatus && s.Term > term && !s.IsCandidate &&
			s.Member != peer {
			return nil, fmt.Errorf("%w: %w", ErrOutcomeUnknown, errSuperseded)
		}
		select {
		case r := <-responses:
			if r.err != nil {
				return nil, fmt.Errorf("%w: connection to %s: %w", ErrOutcomeUnknown, peer, r.err)
			}
			return r.payload, nil
		case <-changed:
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrOutcomeUnknown, ctx.Err())
		}
	}
}

// Serve implements LinkHandler: it answers the requests of other nodes.
func (n *Node) Serve(ctx context.Context, kind byte, payload []byte, reply func(payload []byte, last bool)) {
	switch kind {
	case kindPropose, kindProposeTagged:
		n.serveProposals(ctx, kind, payload, reply)
	case kindFence:
		n.serveCall(ctx, payload, reply, n.serveFence)
	case kindDiskProbe:
		n.serveCall(ctx, payload, reply, n.serveDiskProbe)
	case kindRead:
		n.serveRequest(ctx, payload, reply, n.serveRead)
	case kindRefusal:
		n.serveRequest(ctx, payload, reply, n.serveRefusal)
	case kindKeepalive:
		n.serveCall(ctx, payload, reply, n.serveKeepalive)
	case kindStatus:
		n.serveCall(ctx, payload, reply, n.serveStatus)
	case kindTransfer:
		n.serveCall(ctx, payload, reply, n.serveTransfer)
	case kindTimers:
		n.serveCall(ctx, payload, reply, n.serveTimers)
	case kindMemoryShort:
		n.serveCall(ctx, payload, reply, n.serveMemoryShort)
	case kindMembers:
		n.serveCall(ctx, payload, reply, n.serveMemberOp)
	case kindAccess:
		n.serveCall(ctx, payload, reply, n.serveAccess)
	case kindHash:
		n.serveCall(ctx, payload, reply, n.serveHash)
	default:
		reply([]byte{statusFailed}, true)
	}
}

// serveRequest is serveCall within the open share of MaxServed.
func (n *Node) serveRequest(ctx context.Context, payload []byte, reply func([]byte, bool), serve func(context.Context, []byte) []byte) {
	if len(n.serving) >= openShare(MaxServed) {
		reply([]byte{statusOverloaded}, true)
		return
	}
	n.serveCall(ctx, payload, reply, serve)
}

// serveCall answers one request on a goroutine of its own. MaxServed bounds those.
func (n *Node) serveCall(ctx context.Context, payload []byte, reply func([]byte, bool), serve func(context.Context, []byte) []byte) {
	select {
	case n.serving <- struct{}{}:
	default:
		reply([]byte{statusOverloaded}, true)
		return
	}
	started := n.spawn(func() {
		defer func() { <-n.serving }()
		ctx, cancel := context.WithTimeout(ctx, n.config.Timing.longestWait())
		defer cancel()
		reply(serve(ctx, payload), true)
	})
	if !started {
		<-n.serving
		reply([]byte{statusNotApplied}, true)
	}
}

// appendBytes appends b with its length before it.
func appendBytes(to, b []byte) []byte {
	return append(binary.AppendUvarint(to, uint64(len(b))), b...)
}

// decoder reads a message from another node. After the first error it returns zeros,
// and err is set.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) fail() {
	d.rest, d.err = nil, errMalformed
}

func (d *decoder) byte() byte {
	if len(d.rest) == 0 {
		d.fail()
		return 0
	}
	b := d.rest[0]
	d.rest = d.rest[1:]
	return b
}

func (d *decoder) number() uint64 {
	x, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return x
}

// bytes returns a part of the message, not a copy.
func (d *decoder) bytes() []byte {
	size := d.number()
	if size > uint64(len(d.rest)) {
		d.fail()
		return nil
	}
	b := d.rest[:size:size]
	d.rest = d.rest[size:]
	return b
}

// more reports whether the message goes on.
func (d *decoder) more() bool { return len(d.rest) > 0 }

func appendSessionID(b []byte, id gate.SessionID) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, id.Number), id.Nonce)
}

func (d *decoder) sessionID() gate.SessionID {
	return gate.SessionID{Number: d.number(), Nonce: d.number()}
}

func appendLease(b []byte, l Lease) []byte {
	b = appendSessionID(b, l.ID)
	if !l.Alive {
		return append(b, 0, byte(l.Refusal))
	}
	b = append(b, 1)
	b = binary.AppendUvarint(b, uint64(l.TTL))
	b = binary.AppendUvarint(b, uint64(l.Left))
	return binary.AppendUvarint(b, l.Lost)
}

func (d *decoder) lease() Lease {
	l := Lease{ID: d.sessionID()}
	if d.byte() == 0 {
		l.Refusal = gate.Code(d.byte())
		return l
	}
	l.Alive = true
	l.TTL, l.Left, l.Lost = time.Duration(d.number()), time.Duration(d.number()), d.number()
	return l
}
