package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"lockd/cluster/internal/diskwatch"
	"lockd/fsm"
	"lockd/fsm/access"
)

// Users returns the registry of users, as far as this node has applied the log. The leader judges
// each command, read and keepalive again by its own.
func (n *Node) Users() *access.Registry { return n.fsm.Users() }

// UsersChanged returns a channel that is closed when Users may return something else. Call it
// before Users, so that no change is missed.
func (n *Node) UsersChanged() <-chan struct{} { return n.usersChanged.changed() }

// CatchUp returns when this node has applied everything that was answered anywhere in the cluster
// before the call. The errors are those of Read.
func (n *Node) CatchUp(ctx context.Context) error {
	_, index, err := n.Read(ctx, nil)
	if err != nil {
		return err
	}
	// This node's disk may have to write the entry first, and then the one that tells it of the commit.
	disk, timing := n.disk.Figures(), &n.config.Timing
	ctx, cancel := context.WithTimeout(ctx, min(timing.LeaderWait+diskwatch.MostSyncs*disk.Sync, timing.longestWait()))
	defer cancel()
	select {
	case <-n.fsm.WaitApplied(index):
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: this node is behind the leader: %w", ErrNoLeader, ctx.Err())
	}
}

// ChangeUsers has the cluster apply a command for the registry of users and returns its result,
// which may be a refusal. Any node can be asked. The errors are those of ChangeMembers.
func (n *Node) ChangeUsers(ctx context.Context, cmd *access.Command) (access.Result, error) {
	if !n.calls.Add() {
		return access.Result{}, ErrShuttingDown
	}
	defer n.calls.Done()
	var (
		result  access.Result
		unknown error
	)
	err := n.retry(ctx, n.answerDeadline, func(ctx context.Context, leader leaderRef) (err error) {
		if leader.self != nil {
			result, err = n.commitAccess(cmd)
		} else {
			result, err = n.forwardAccess(ctx, leader.peer, cmd)
		}
		if errors.Is(err, ErrOutcomeUnknown) {
			unknown = err
		}
		return err
	})
	if unknown != nil && result.Code != access.Accepted { // the first attempt may be why the next one was refused
		return access.Result{}, unknown
	}
	return result, err
}

func (n *Node) commitAccess(cmd *access.Command) (access.Result, error) {
	encoded := fsm.AppendAccessCommand(nil, cmd)
	if len(encoded) > MaxBatchBytes || cmd.Caller.Validate() != nil {
		return access.Result{}, fmt.Errorf("%w: it is too long, or its caller is malformed", ErrInvalid)
	}
	applied, err := n.commit(&fsm.Batch{Access: encoded})
	if err != nil {
		return access.Result{}, err
	}
	return *applied.Access, nil
}

func (n *Node) forwardAccess(ctx context.Context, leader raft.ServerID, cmd *access.Command) (access.Result, error) {
	answer, err := n.call(ctx, leader, kindAccess, fsm.AppendAccessCommand(nil, cmd))
	if err != nil {
		return access.Result{}, err
	}
	d := &decoder{rest: answer}
	if err := errorOf(d.byte()); err != nil {
		return access.Result{}, err
	}
	result, err := fsm.DecodeAccessResult(d.rest)
	if err != nil {
		return access.Result{}, fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	return *result, nil
}

func (n *Node) serveAccess(_ context.Context, payload []byte) []byte {
	cmd, err := fsm.DecodeAccessCommand(payload)
	switch {
	case err != nil:
		return []byte{statusInvalid}
	case !n.IsLeader():
		return []byte{statusNotApplied}
	}
	result, err := n.commitAccess(cmd)
	if err != nil {
		return []byte{statusOf(err)}
	}
	return fsm.AppendAccessResult([]byte{statusOK}, &result)
}
