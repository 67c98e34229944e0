package cluster

import (
	"context"
	"errors"
	"fmt"

	"lockd/cluster/internal/router"
	"lockd/fsm/membership"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// ChangeMembers has the cluster apply an operation on the registry of members and returns its
// result, which may be a refusal. Any node can be asked. The leader then changes raft's
// configuration step by step; Status shows how far it is. The leader itself sets
// membership.Remove.Servers, and a membership.Bootstrap is refused.
//
// ChangeMembers repeats the operation, which is harmless, until it has a result. Errors:
// ErrNoLeader, ErrOverloaded, ErrShuttingDown and ErrInvalid say that the operation was not
// applied, ErrOutcomeUnknown that it may have been.
func (n *Node) ChangeMembers(ctx context.Context, op membership.Op) (membership.Result, error) {
	if !n.calls.Add() {
		return membership.Result{}, ErrShuttingDown
	}
	defer n.calls.Done()
	result, unknown, err := router.ChangeMembers.Change(ctx, n.router, op)
	if err != nil && unknown != nil {
		err = fmt.Errorf("%w: %v", ErrOutcomeUnknown, err)
	}
	return result, err
}

// Members returns the registry of members, as far as this node has applied the log.
func (n *Node) Members() *membership.Registry { return n.replica.Members() }

// ListMembers returns all ids that the registry remembers, and what each does at present, as far
// as this node knows.
func (n *Node) ListMembers() []membership.Listed {
	var servers []membership.Server
	for _, s := range n.replica.Servers() {
		servers = append(servers, membership.Server{ID: string(s.ID), Voter: s.Suffrage == raft.Voter})
	}
	return n.replica.Members().List(servers)
}

// Leader returns the id of the leader that this node knows, the URL where it
// serves clients, and its term. known is false while no leader is in contact, or
// while the next one is not ready. The call does no I/O.
func (n *Node) Leader() (id, clientURL string, term uint64, known bool) {
	if t := n.replica.CurrentTerm(); t != nil {
		return t.Leader, t.ClientURL, t.Number, true
	}
	return "", "", 0, false
}

// IsLeader reports whether this node leads and serves. Another leader may have been
// elected meanwhile; only Read is certain.
func (n *Node) IsLeader() bool { return n.router.Leader().Self != nil }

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
	var id raft.ServerID
	if to != "" {
		var found bool
		if id, found = findServer(to, n.replica.Servers(), n.Members()); !found {
			return fmt.Errorf("%w: %q", ErrUnknownMember, to)
		}
	}
	// The news of the next leader can overtake the response of the old one. The next must not be asked, too.
	var asked router.Leader
	return n.router.Retry(ctx, n.router.AnswerDeadline, func(ctx context.Context, leader router.Leader) error {
		if id == "" && asked.IsKnown() && leader.Peer != asked.Peer || leader.Self == nil && leader.Peer == id {
			return nil
		}
		_, err := router.Transfer.AskOnce(ctx, n.router, leader, id)
		if errors.Is(err, ErrOutcomeUnknown) {
			asked = leader
		}
		return err
	})
}

// findServer returns the id of the server with a name or id. While a member is replaced, two have
// its name, and findServer returns the new one.
func findServer(nameOrID string, servers []raft.Server, registry *membership.Registry) (id raft.ServerID, found bool) {
	for _, server := range servers {
		known, _ := registry.Lookup(string(server.ID))
		switch {
		case string(server.ID) == nameOrID:
			return server.ID, true
		case memberid.Name(string(server.ID)) == nameOrID && (!found || !known.Removed):
			id, found = server.ID, true
		}
	}
	return id, found
}

// Joining says for what a newcomer waits. It returns "" once this node is a member.
func (n *Node) Joining() string {
	if waits := n.waitsFor.Load(); waits != nil {
		return *waits
	}
	return ""
}

// JoinRefusal says that another node has joined with this id, as far as this node knows. It is empty
// in all other cases, because the leader may know that the newcomer can join by now.
func (n *Node) JoinRefusal(id string, nonce uint64) string {
	_, result := n.replica.Members().Apply(&membership.Join{ID: id, Nonce: nonce})
	if result.Code != membership.Used {
		return ""
	}
	return result.Message
}

// RemovalAdvice tells the operator what to do with the machine of a member that was removed from the
// cluster. It is empty for a member that has not left yet and for an unknown id.
//
// Raft sends a removed member nothing. So the caller must refuse its connections with this text, and
// the process that gets the text must exit.
func (n *Node) RemovalAdvice(id string) string {
	registry := n.replica.Members()
	if m, known := registry.Lookup(id); !known || !m.Removed || n.replica.IsMember(raft.ServerID(id)) {
		return ""
	}
	return fmt.Sprintf("%s is no longer needed, and an id can join only once; "+
		"to use this machine again, run `lockd set-aside` on it, then %s", id, registry.HowToJoin(memberid.Name(id)))
}
