package cluster

import (
	"context"
	"encoding/json"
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
// The leader must fail twice, each time followed by a write of this node's. If all disks stand still, that write does
// not end, and the leader stays: it would have no successor, and no keepalive would be answered.
// Its terms do not matter: a leader whose links come and go may win one after the other.
func (n *Node) watchLeader() {
	overdue := n.env.Timing.Overdue()
	var suspect raft.ServerID // it has been silent or has failed, and has not worked since
	for chans.Await(n.env.Running, coalesce.Next(aliveCheck)) {
		contact, second := n.replica.Contact(), time.Now().Add(overdue)
		first := n.troubleOf(contact.Member)
		if contact.Member == suspect || first.fault == faultHangs { // it has had its time
			second = time.Now()
		}
		if !contact.IsCandidate {
			suspect = contact.Member
		}
		if first.fault == noFault {
			if n.replica.IsFollowing(contact) {
				suspect = ""
			}
			continue
		}
		took := n.replica.TryDisk()
		if !chans.Sleep(n.env.Running, max(n.env.Timing.Stall, time.Until(second))) {
			return
		}
		n.doubtIfFailing(contact.Member, took)
	}
}

// doubtIfFailing is the second look at the leader. took is the time of this node's write after the first.
func (n *Node) doubtIfFailing(leader raft.ServerID, took time.Duration) {
	overdue := n.env.Timing.Overdue()
	failure, contact := n.troubleOf(leader), n.replica.Contact()
	if failure.fault == noFault || contact.Member != leader {
		return
	}
	if again := n.replica.TryDisk(); again >= n.env.Timing.Stall+2*min(took, 2*overdue) {
		return // this disk has stopped, too, and what the leader said is out of date
	}
	n.env.Logger.Warn("the leader is not working: requesting an election",
		"leader", memberid.Display(string(leader)), "because", failure.text)
	n.replica.Doubt(contact, 2*overdue+min(took, overdue))
}

// troubleOf says why the leader does not work. It is zero if it works or leads no more.
//
// A leader must also commit what this node has written, as soon as disks like this node's would. It may depend on a
// slow disk, its own or another's, only because it does not reach the fast ones.
func (n *Node) troubleOf(leader raft.ServerID) trouble {
	for last := n.replica.LastAccepted(); ; {
		contact := n.replica.Contact()
		if !n.replica.IsFollowing(contact) || contact.Member != leader {
			return trouble{}
		}
		switch reported := n.reportedTrouble(leader); {
		case reported.fault != noFault:
			return reported
		case last == nil || n.replica.CommitIndex() >= last.End ||
			time.Since(n.replica.LastAccepted().At) > n.env.Timing.Heartbeat: // it may be catching up
			n.replica.Doubt(contact, 0)
			return trouble{}
		case time.Since(last.Written) > n.env.Timing.Heartbeat+env.MostSyncs*n.replica.Disk().Sync:
			return otherTrouble("it does not commit what this node has written")
		case !chans.Sleep(n.env.Running, n.env.Timing.Stall):
			return trouble{}
		}
	}
}

// reportedTrouble asks the leader for its report, which also keeps this node's copy of the cluster's clock right.
func (n *Node) reportedTrouble(leader raft.ServerID) trouble {
	ctx, cancel := context.WithTimeout(n.env.Running, n.env.Timing.Heartbeat)
	defer cancel()
	asked := n.env.Clock()
	text, err := n.peers.Call(ctx, leader, rpc.KindStatus, nil)
	var report memberReport
	_ = json.Unmarshal(text, &report) // a leader that is too busy for a report can be reached
	n.env.ClusterClock.Follow(report.ClusterClock, asked)
	switch {
	case err != nil:
		return otherTrouble("this node cannot reach it: " + err.Error())
	case report.Fault != noFault && report.Fault != faultNoLeader:
		return trouble{report.Fault, report.NotReady}
	case report.Sync > n.env.Timing.Overdue()+3*n.replica.Disk().Sync:
		return otherTrouble("its disk is far too slow")
	}
	return trouble{}
}
