package cluster

import (
	"context"
	"encoding/json"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rpc"
	"lockd/internal/chans"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"
)

// watchLeader doubts a leader that sends heartbeats and does not work, until the node stops. A majority that
// doubts elects another.
//
// The leader must fail twice, with a write of this node's in between. If all disks stand still, that write does
// not end, and the leader stays: it would have no successor, and no keepalive would be answered.
func (n *Node) watchLeader() {
	overdue, silentTerm := n.env.Timing.Overdue(), uint64(0)
	for chans.Await(n.env.Running, coalesce.Next(aliveCheck)) {
		contact, second := n.replica.Contact(), time.Now().Add(overdue)
		if contact.Term == silentTerm { // a leader that was silent at the last look has had its time
			second = time.Now()
		}
		if silentTerm = 0; !contact.IsCandidate && !contact.IsWaiting() {
			silentTerm = contact.Term
		}
		if n.troubleOf(contact) == "" {
			continue
		}
		took := n.replica.TryDisk()
		if !chans.Sleep(n.env.Running, max(n.env.Timing.Stall, time.Until(second))) {
			return
		}
		if trouble := n.troubleOf(contact); trouble != "" {
			n.env.Logger.Warn("the leader does not work: asking for another",
				"leader", memberid.Display(string(contact.Member)), "because", trouble)
			n.replica.Doubt(contact, 2*overdue+min(took, overdue))
		}
	}
}

// troubleOf says why the leader that contact names does not work. It returns "" if it works or leads no more.
//
// A leader must also commit what this node has written, as soon as disks like this node's would. It may depend on a
// slow disk, its own or another's, only because it does not reach the fast ones.
func (n *Node) troubleOf(contact election.State) string {
	for last := n.replica.LastAccepted(); ; {
		if now := n.replica.Contact(); !n.replica.IsFollowing(now) || contact.IsCandidate || now.Term != contact.Term {
			return ""
		}
		switch trouble := n.reportedTrouble(contact); {
		case trouble != "":
			return trouble
		case last == nil || n.replica.CommitIndex() >= last.End ||
			time.Since(n.replica.LastAccepted().At) > n.env.Timing.Heartbeat: // it may be catching up
			n.replica.Doubt(contact, 0)
			return ""
		case time.Since(last.Written) > n.env.Timing.Heartbeat+env.MostSyncs*n.replica.Disk().Sync:
			return "it does not commit what this node has written"
		case !chans.Sleep(n.env.Running, n.env.Timing.Stall):
			return ""
		}
	}
}

func (n *Node) reportedTrouble(contact election.State) string {
	ctx, cancel := context.WithTimeout(n.env.Running, n.env.Timing.Heartbeat)
	defer cancel()
	text, err := n.peers.Call(ctx, contact.Member, rpc.KindStatus, nil)
	var report memberReport
	_ = json.Unmarshal(text, &report) // a leader that is too busy for a report can be reached
	switch {
	case err != nil:
		return "this node cannot reach it: " + err.Error()
	case report.NotReady != "" && report.NotReady != noLeader:
		return report.NotReady
	case report.Sync > n.env.Timing.Overdue()+3*n.replica.Disk().Sync:
		return "its disk is far too slow"
	}
	return ""
}
