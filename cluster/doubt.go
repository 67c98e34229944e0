package cluster

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rpc"
	"lockd/internal/chans"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// watchLeader doubts a leader that sends heartbeats and does not work, until the node stops. A majority that
// doubts elects another.
//
// The leader must fail twice, with a write of this node's in between. If all disks stand still, that write does
// not end, and the leader stays: it would have no successor, and no keepalive would be answered.
// Its terms do not matter: a leader whose links come and go may win one after the other.
func (n *Node) watchLeader() {
	overdue := n.env.Timing.Overdue()
	var suspect raft.ServerID // it has been silent or has failed, and has not worked since
	for chans.Await(n.env.Running, coalesce.Next(aliveCheck)) {
		contact, second := n.replica.Contact(), time.Now().Add(overdue)
		trouble := n.troubleOf(contact.Member)
		if contact.Member == suspect || strings.HasPrefix(trouble, hangs) { // it has had its time
			second = time.Now()
		}
		if !contact.IsCandidate {
			suspect = contact.Member
		}
		if trouble == "" {
			if n.replica.IsFollowing(contact) {
				suspect = ""
			}
			continue
		}
		took := n.replica.TryDisk()
		if !chans.Sleep(n.env.Running, max(n.env.Timing.Stall, time.Until(second))) {
			return
		}
		if trouble, now := n.troubleOf(contact.Member), n.replica.Contact(); trouble != "" && now.Member == contact.Member {
			n.env.Logger.Warn("the leader does not work: asking for another",
				"leader", memberid.Display(string(contact.Member)), "because", trouble)
			n.replica.Doubt(now, 2*overdue+min(took, overdue))
		}
	}
}

// troubleOf says why the leader does not work. It returns "" if it works or leads no more.
//
// A leader must also commit what this node has written, as soon as disks like this node's would. It may depend on a
// slow disk, its own or another's, only because it does not reach the fast ones.
func (n *Node) troubleOf(leader raft.ServerID) string {
	for last := n.replica.LastAccepted(); ; {
		contact := n.replica.Contact()
		if !n.replica.IsFollowing(contact) || contact.Member != leader {
			return ""
		}
		switch trouble := n.reportedTrouble(leader); {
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

func (n *Node) reportedTrouble(leader raft.ServerID) string {
	ctx, cancel := context.WithTimeout(n.env.Running, n.env.Timing.Heartbeat)
	defer cancel()
	text, err := n.peers.Call(ctx, leader, rpc.KindStatus, nil)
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
