package replica

import (
	"context"
	"fmt"
	"time"

	"lockd/fsm/membership"

	"github.com/hashicorp/raft"
)

// This file contains what only a leader asks of raft, besides appending entries.

// Elections delivers true when raft has won the leadership, and false when it has lost it. It holds the
// latest change only: if leadership is won twice in a row, it was lost in between.
func (r *Replica) Elections() <-chan bool { return r.raft.LeaderCh() }

// LeadingTerm returns raft's term, and whether raft leads in it.
func (r *Replica) LeadingTerm() (term uint64, leads bool) {
	term = r.raft.CurrentTerm()
	return term, r.raft.State() == raft.Leader && r.raft.CurrentTerm() == term
}

// BeganLeading makes this node the leader of term in Contact.
func (r *Replica) BeganLeading(term uint64) { r.detector.Heard(r.env.ID, term) }

// StoppedLeading records that this node was the leader of term until now, so that requests wait for
// the next one from now on.
func (r *Replica) StoppedLeading(term uint64) {
	r.detector.Heard(r.env.ID, term)
	r.detector.Lost(r.env.ID)
}

// ReadIndex returns the last entry that any node may have applied. No node has applied an entry that the
// leader's disk lacks (package parallelwrite), so reads and keepalives need not wait for the disk.
func (r *Replica) ReadIndex() uint64 { return min(r.raft.CommitIndex(), r.log.Durable()) }

// SendHeartbeats has a leader send its heartbeats now.
func (r *Replica) SendHeartbeats() {
	r.pacer.Wake()
	r.raft.VerifyLeader() // its result would count responses to earlier messages
}

// AppendTime returns how long a follower took for the last entries, Timing.Answer at most.
func (r *Replica) AppendTime(member raft.ServerID) time.Duration {
	return r.transport.AppendTime(member)
}

// Ping returns nil once raft's main loop has finished what it was doing.
func (r *Replica) Ping(ctx context.Context) error { return r.transport.Ping(ctx) }

// EndsBy reports whether the log has no entry after index, and none that is not committed.
func (r *Replica) EndsBy(index uint64) bool {
	return min(index, r.raft.CommitIndex()) >= r.raft.LastIndex()
}

// AskToStand has a voter stand for election at once. This node does not stand against it.
func (r *Replica) AskToStand(voter raft.ServerID) error {
	r.transport.HandingOver()
	request := &raft.TimeoutNowRequest{RPCHeader: r.transport.Header()}
	return r.transport.TimeoutNow(voter, raft.ServerAddress(voter), request, new(raft.TimeoutNowResponse))
}

// ChangeConfiguration commits a step that adds, demotes or removes a server, if raft's latest
// configuration is the one at index.
func (r *Replica) ChangeConfiguration(step membership.Step, index uint64) error {
	id, addr, limit := raft.ServerID(step.ID), raft.ServerAddress(step.ID), r.env.Timing.Answer
	switch step.Kind {
	case membership.AddNonvoter:
		return r.raft.AddNonvoter(id, addr, index, limit).Error()
	case membership.AddVoter:
		return r.raft.AddVoter(id, addr, index, limit).Error()
	case membership.DemoteVoter:
		return r.raft.DemoteVoter(id, index, limit).Error()
	case membership.RemoveServer:
		return r.raft.RemoveServer(id, index, limit).Error()
	}
	panic(fmt.Sprintf("cluster: step of kind %d", step.Kind))
}
