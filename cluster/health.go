package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/diskwatch"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// health is what a node has measured of itself and of its links. The zero value is ready to use.
type health struct {
	// failed counts the checks of Node.Alive that have failed in a row, and failure is the last error.
	failed  atomic.Int32
	failure atomic.Pointer[error]

	mu sync.Mutex
	// roundTrips has the last ones to each member, the newest first.
	roundTrips map[raft.ServerID][3]time.Duration
}

func (h *health) isSilent() bool { return h.failed.Load() >= silentAfterChecks }

func (h *health) noteRoundTrip(member raft.ServerID, took time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.roundTrips == nil {
		h.roundTrips = make(map[raft.ServerID][3]time.Duration)
	}
	last, known := h.roundTrips[member]
	if !known {
		last = [3]time.Duration{took, took}
	}
	h.roundTrips[member] = [3]time.Duration{took, last[0], last[1]}
}

// roundTrip returns the shortest of the last round trips, because a busy node or a new connection adds
// to some. It is zero if there was none.
func (h *health) roundTrip(member raft.ServerID) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.roundTrips[member]
	return slices.Min(last[:])
}

// watchHealth finds out whether this node hangs, and logs a slow disk or a long round trip.
func (n *Node) watchHealth() {
	logged := make(map[string]time.Time)
	warn := func(message string, args ...any) {
		if time.Since(logged[message]) >= slownessLogged {
			logged[message] = time.Now()
			n.logger.Warn(message, args...)
		}
	}
	for name := memberid.Display(n.config.ID); n.await(coalesce.Next(healthCheck)); {
		n.checkAlive()
		if sync, stalled := n.diskTimes(); stalled > 0 {
			warn("the disk of "+name+" stands still: commands that need it wait",
				"for", stalled.Round(time.Millisecond))
		} else if sync >= slowSync {
			warn("the disk of "+name+" is slow", "fsync", sync.Round(time.Millisecond))
		}
		for _, server := range n.servers() {
			if took := n.health.roundTrip(server.ID); took >= longRoundTrip {
				warn("the round trip to "+memberid.Display(string(server.ID))+" is long",
					"round_trip", took.Round(time.Millisecond))
			}
		}
	}
}

func (n *Node) checkAlive() {
	ctx, cancel := context.WithTimeout(context.Background(), n.config.Timing.Heartbeat)
	defer cancel()
	err := n.Alive(ctx)
	if err == nil {
		n.health.failed.Store(0)
		return
	}
	n.health.failure.Store(&err)
	if n.health.failed.Add(1) == silentAfterChecks {
		n.logger.Error("this node hangs, and not because of its disk: restart it if that lasts", "error", err)
	}
}

// Hung returns an error if the node has failed Alive for about ten seconds, so that only a restart can
// mend it. It does not block.
func (n *Node) Hung() error {
	if n.health.failed.Load() < hungAfterChecks {
		return nil
	}
	return *n.health.failure.Load()
}

// Ready returns nil if this node can acknowledge the next log entry, and otherwise says why not. It does
// not block, and does not ask whether the leader has a quorum: Read does.
func (n *Node) Ready() error {
	if reason := n.notReady(); reason != "" {
		return errors.New(reason)
	}
	return nil
}

func (n *Node) notReady() string {
	disk, overdue := n.disk.Figures(), n.config.Timing.overdue()
	leader, last := n.currentLeader(), n.transport.following.Load()
	switch {
	case disk.IsStalled(overdue):
		return fmt.Sprintf("its disk has not finished a write for %v", disk.Waiting.Round(100*time.Millisecond))
	case n.health.isSilent():
		return (*n.health.failure.Load()).Error()
	case leader.self != nil:
		return ""
	case !leader.isKnown():
		return "it has no leader"
	case last == nil || last.term != leader.term ||
		time.Since(last.at) > overdue+max(disk.Waiting, diskwatch.MostSyncs*disk.Sync):
		return "it does not get the leader's log yet"
	case last.lacks > 0:
		return fmt.Sprintf("it lacks %d log entries", last.lacks)
	}
	return ""
}

// follows reports whether another member can acknowledge the next entry, as far as this leader sees.
func (l *leaderState) follows(member raft.ServerID) bool {
	n, known := l.node, l.progress.of(member)
	now, timing := n.config.Clock(), &n.config.Timing
	return l.hasCaughtUp(known) && now.Sub(known.heard) <= timing.Heartbeat &&
		now.Sub(known.answered) <= timing.overdue()+diskwatch.MostSyncs*n.transport.appendTime(member)
}

// diskTimes returns the time of an fsync, and how long an overdue write has been waiting.
func (n *Node) diskTimes() (sync, stalled time.Duration) {
	disk := n.disk.Figures()
	if disk.IsStalled(n.config.Timing.overdue()) {
		stalled = disk.Waiting
	}
	return disk.Sync, stalled
}

// WatchWrite runs a write that another part of the process makes to the data directory, and returns its
// error. fsyncs is how many the write makes. Such writes keep the disk's figures current in an idle cluster.
func (n *Node) WatchWrite(fsyncs int, write func() error) error { return n.disk.Watch(fsyncs, write) }
