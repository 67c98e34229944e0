package cluster

import (
	"context"

	"lockd/cluster/internal/router"
	"lockd/fsm/access"
)

// Users returns the registry of users, as far as this node has applied the log. After a start it also
// includes the changes that were in the log. The leader judges each command, read and keepalive again by
// its own.
func (n *Node) Users() *access.Registry { return n.replica.Users() }

// UsersChanged returns a channel that is closed when Users may return something else. Call it
// before Users, so that no change is missed.
func (n *Node) UsersChanged() <-chan struct{} { return n.replica.UsersChanged() }

// ChangeUsers has the cluster apply a command for the registry of users and returns its result,
// which may be a refusal. Any node can be asked. The errors are those of ChangeMembers.
func (n *Node) ChangeUsers(ctx context.Context, cmd *access.Command) (access.Result, error) {
	if !n.calls.Add() {
		return access.Result{}, ErrShuttingDown
	}
	defer n.calls.Done()
	result, unknown, err := router.ChangeUsers.Change(ctx, n.router, cmd)
	if unknown != nil && result.Code != access.Accepted { // the first attempt may be why the next one was refused
		return access.Result{}, unknown
	}
	return result, err
}
