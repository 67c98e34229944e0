package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// TransferLeadership has the leader transfer leadership to the member with the name or id to, or
// to the most up-to-date one if to is empty. Any node can be asked. It returns nil when the old
// leader has stepped down, or if that member leads already. Errors:
// ErrUnknownMember, ErrTransferFailed (the caller may try again), ErrNoLeader,
// ErrShuttingDown.
func (n *Node) TransferLeadership(ctx context.Context, to string) error {
	if !n.calls.Add() {
		return ErrShuttingDown
	}
	defer n.calls.Done()
	if to != "" {
		id, found := findServer(to, n.servers(), n.fsm.Members())
		if !found {
			return fmt.Errorf("%w: %q", ErrUnknownMember, to)
		}
		to = string(id)
	}
	return n.retry(ctx, n.answerDeadline, func(ctx context.Context, leader leaderRef) error {
		switch {
		case leader.self != nil:
			return leader.self.transferOnRequest(ctx, raft.ServerID(to))
		case string(leader.peer) == to:
			return nil
		default:
			return n.forwardTransfer(ctx, leader.peer, to)
		}
	})
}

// transferOnRequest transfers leadership because somebody asked for it, maybe again and
// again. Each leader first serves for a while, so that commands get through and timers end.
func (l *leaderState) transferOnRequest(ctx context.Context, to raft.ServerID) error {
	select {
	case <-l.settled:
		return l.transfer(ctx, to)
	case <-l.lost:
		return fmt.Errorf("%w: leadership lost", errNotApplied)
	case <-ctx.Done():
		return fmt.Errorf("%w: this leader has just begun: %w", ErrTransferFailed, ctx.Err())
	}
}

// transfer transfers leadership away from this node, to a voter that has caught up. Commands wait
// meanwhile.
//
// Raft's own transfer takes any member, and can leave the leader refusing commands for good
// (hashicorp/raft#696).
func (l *leaderState) transfer(ctx context.Context, to raft.ServerID) error {
	n := l.node
	if to == n.id {
		return nil
	}
	to, err := l.transferee(to)
	if err != nil {
		return err
	}
	// A transfer that fails must not hold up commands and expiries for long.
	soon, cancel := context.WithTimeout(ctx, 2*n.config.Timing.Stall+3*n.transport.appendTime(to))
	defer cancel()
	select {
	case n.appending <- struct{}{}:
		context.AfterFunc(soon, func() { <-n.appending })
	case <-soon.Done():
		return fmt.Errorf("%w: the leader is busy: %w", ErrTransferFailed, soon.Err())
	}
	// After the ping, raft's last index includes the last entry that it was handed.
	err = n.transport.ping(soon)
	for err == nil && !l.isLost() && min(l.progress.of(to).matched, n.raft.CommitIndex()) < n.raft.LastIndex() {
		select {
		case <-time.After(n.config.Timing.RetryPause / 10):
		case <-soon.Done():
			err = soon.Err()
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %s does not have the last entry yet: %w", ErrTransferFailed,
			memberid.Display(string(to)), err)
	}
	return l.resignTo(ctx, to)
}

// resignTo has a voter stand for election at once, and waits until this node has stepped down.
func (l *leaderState) resignTo(ctx context.Context, to raft.ServerID) error {
	if l.isLost() {
		return nil
	}
	t := l.node.transport
	err := t.TimeoutNow(to, raft.ServerAddress(to), &raft.TimeoutNowRequest{RPCHeader: t.header()},
		new(raft.TimeoutNowResponse))
	if err == nil {
		select {
		case <-l.lost:
			return nil
		case <-time.After(l.node.config.Timing.Election):
			err = errNoAnswer
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return fmt.Errorf("%w: %s has not stood for election: %w", ErrTransferFailed, memberid.Display(string(to)), err)
}

// transferee returns wanted if it may become the leader. If wanted is empty, it returns the voter that
// has most of the log.
func (l *leaderState) transferee(wanted raft.ServerID) (raft.ServerID, error) {
	voters := slices.DeleteFunc(l.node.voters(), func(id raft.ServerID) bool { return id == l.node.id })
	name := memberid.Display(string(wanted))
	if wanted != "" && !slices.Contains(voters, wanted) {
		return "", fmt.Errorf("%w: %s has no vote", ErrTransferFailed, name)
	}
	voters = slices.DeleteFunc(voters, func(id raft.ServerID) bool {
		return !l.follows(id) || wanted != "" && id != wanted
	})
	switch {
	case len(voters) == 0 && wanted != "":
		return "", fmt.Errorf("%w: %s does not answer, or has not caught up", ErrTransferFailed, name)
	case len(voters) == 0:
		return "", fmt.Errorf("%w: no other voter has caught up", ErrTransferFailed)
	}
	return slices.MaxFunc(voters, func(a, b raft.ServerID) int {
		x, y := l.progress.of(a), l.progress.of(b)
		return cmp.Or(cmp.Compare(x.matched, y.matched), x.heard.Compare(y.heard))
	}), nil
}

func (n *Node) forwardTransfer(ctx context.Context, peer raft.ServerID, to string) error {
	response, err := n.call(ctx, peer, kindTransfer, []byte(to))
	if err != nil {
		return err
	}
	d := &decoder{rest: response}
	switch status := d.byte(); {
	case d.err != nil:
		return d.err
	case status == statusFailed:
		return fmt.Errorf("%w: %s", ErrTransferFailed, strings.TrimPrefix(string(d.rest),
			ErrTransferFailed.Error()+": "))
	default:
		return errorOf(status)
	}
}

func (n *Node) serveTransfer(ctx context.Context, payload []byte) []byte {
	l := n.currentLeader().self
	if l == nil {
		return []byte{statusNotApplied}
	}
	to := raft.ServerID(payload)
	if to != "" && !n.isMember(to) {
		return append([]byte{statusFailed}, "no such member"...)
	}
	if err := l.transferOnRequest(ctx, to); err != nil {
		return append([]byte{statusFailed}, err.Error()...)
	}
	return []byte{statusOK}
}
