package cluster

import (
	"context"
	"fmt"
	"time"

	"lockd/cluster/internal/env"
	"lockd/internal/chans"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"
)

const (
	// aliveCheck is the time between two checks. A node that has failed unreadyAfterChecks in a row is
	// not ready, and after hungAfterChecks it needs a restart.
	aliveCheck                          = time.Second
	unreadyAfterChecks, hungAfterChecks = 2, 5
	// slowSync and longRoundTrip are the figures from which the log names a disk or a link.
	slowSync, longRoundTrip = 100 * time.Millisecond, 100 * time.Millisecond
)

// A node finds out by itself whether it hangs, and whether it can acknowledge the next log entry.
//
// A node that waits for its disk does not count as hung, because a restart would not help it. A node that
// hangs for another reason is not ready, so the others replace it if it leads (doubt.go).

// monitor finds out whether this node hangs, and logs a slow disk or a long round trip, until the node stops.
// It leaves it to the logger to merge repeated lines.
func (n *Node) monitor() {
	log := n.env.Logger
	for name := memberid.Display(string(n.env.ID)); chans.Await(n.env.Running, coalesce.Next(aliveCheck)); {
		n.checkAlive()
		if sync, stalled := n.replica.DiskTimes(); stalled > 0 {
			log.Warn("the disk of "+name+" has stalled: commands that need it wait",
				"for", stalled.Round(time.Millisecond))
		} else if sync >= slowSync {
			log.Warn("the disk of "+name+" is slow", "fsync", sync.Round(time.Millisecond))
		}
		for _, server := range n.replica.Servers() {
			if took := n.peers.RoundTrip(server.ID); took >= longRoundTrip {
				log.Warn("the round trip to "+memberid.Display(string(server.ID))+" is long",
					"round_trip", took.Round(time.Millisecond))
			}
		}
	}
}

func (n *Node) checkAlive() {
	ctx, cancel := context.WithTimeout(context.Background(), n.env.Timing.Heartbeat)
	defer cancel()
	err := n.replica.Alive(ctx)
	if err == nil {
		n.failed.Store(0)
		return
	}
	n.failure.Store(&err)
	if n.failed.Add(1) == unreadyAfterChecks {
		n.env.Logger.Error("this node hangs, and not because of its disk: restart it if that persists", "error", err)
	}
}

// notReady says why this node cannot acknowledge the next log entry. It is zero if it can.
func (n *Node) notReady() trouble {
	disk, overdue := n.replica.Disk(), n.env.Timing.Overdue()
	own, known, last := n.leadership.Current(), n.router.Leader(), n.replica.LastAccepted()
	switch {
	case disk.IsStalled(overdue):
		return otherTrouble(fmt.Sprintf("its disk has not finished a write for %v", disk.Waiting.Round(100*time.Millisecond)))
	case n.failed.Load() >= unreadyAfterChecks:
		return trouble{faultHangs, "it hangs: " + (*n.failure.Load()).Error()}
	case own != nil && !own.HasQuorum():
		return otherTrouble("it is the leader, but too few voters accept its log")
	case known.Self != nil:
		return trouble{}
	case !known.IsKnown():
		return trouble{faultNoLeader, "it has no leader"}
	case last == nil || last.Term != known.Term ||
		time.Since(last.At) > overdue+max(disk.Waiting, env.MostSyncs*disk.Sync):
		return otherTrouble("it is not receiving the leader's log yet")
	case last.Lacks > 0:
		return otherTrouble(fmt.Sprintf("it lacks %d log entries", last.Lacks))
	case n.router.CurrentAt().IsZero():
		return otherTrouble("it has not caught up since it started")
	}
	return trouble{}
}
