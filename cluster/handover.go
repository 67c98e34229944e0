package cluster

import (
	"context"
	"encoding/binary"
	"runtime"
	"slices"
	"time"

	"lockd/cluster/raftstore"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// Each command waits for the leader's disk, but only for the faster half of the others. So a leader
// whose disk is slow or hangs hands over, if a majority without it has disks that are much faster.
//
// It asks them for a fresh write first. What they have acknowledged is no proof: a storage array may
// stand still for one machine a moment before the others. A leader that stepped down then would have
// no successor, and no keepalive would be answered until the stall is over.

// probeKey is the key in the stable store that a member writes to measure its disk.
const probeKey = "disk probe"

// watchDisk hands over when that helps, until the term ends.
func (l *leaderState) watchDisk() {
	n := l.node
	for {
		select {
		case <-coalesce.Next(n.config.Timing.Lease / 5):
		case <-l.lost:
			return
		}
		own := n.slowSync()
		if own == 0 || n.transport.detector.State().Term > l.term {
			continue
		}
		if to := l.fasterVoter(own / handOverFactor); to != "" && n.slowSync() > 0 {
			l.handOver(to)
		}
	}
}

// slowSync returns the time of an fsync if the disk has been slow for handOverAfter, else zero.
func (n *Node) slowSync() time.Duration {
	disk := n.disk.Figures()
	if disk.SlowFor < handOverAfter {
		return 0
	}
	// On a node that is short of processors, a goroutine that comes back from a fast disk waits as long
	// as one that yields.
	own, began := max(disk.Sync, disk.Waiting/5), time.Now()
	for range 5 {
		runtime.Gosched()
	}
	if time.Since(began) > own {
		return 0
	}
	return own
}

// fasterVoter returns the first voter to complete an fsync within limit, if enough of them do so to
// commit without this node. Otherwise it returns "".
func (l *leaderState) fasterVoter(limit time.Duration) raft.ServerID {
	n, voters := l.node, l.node.voters()
	ctx, cancel := context.WithTimeout(n.running, n.config.Timing.Answer)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool { return id == n.id })
	answers := make(chan raft.ServerID, len(others))
	for _, id := range others {
		l.goroutines.Go(func() {
			if !l.isFaster(ctx, id, limit) {
				id = ""
			}
			answers <- id
		})
	}
	var faster []raft.ServerID
	for range others {
		select {
		case id := <-answers:
			if id != "" {
				faster = append(faster, id)
			}
		case <-l.lost:
			return ""
		}
		if 2*len(faster) > len(voters) {
			return faster[0]
		}
	}
	return ""
}

func (l *leaderState) isFaster(ctx context.Context, id raft.ServerID, limit time.Duration) bool {
	if !l.follows(id) {
		return false
	}
	answer, err := l.node.call(ctx, id, kindDiskProbe, binary.AppendUvarint(nil, uint64(limit)))
	if err == nil && slices.Equal(answer, []byte{statusFailed}) {
		// A build of level 1 cannot tell. It exits if its disk hangs, so it is better than a disk that does.
		_, stalled := l.node.diskTimes()
		return stalled > 0
	}
	return err == nil && slices.Equal(answer, []byte{statusOK})
}

// serveDiskProbe answers statusOK if an fsync takes less than the time in payload. It does not add to
// the work of a disk that is known to be slower.
func (n *Node) serveDiskProbe(_ context.Context, payload []byte) []byte {
	d := &decoder{rest: payload}
	limit, disk := time.Duration(d.number()), n.disk.Figures()
	if d.err != nil || max(disk.Sync, disk.Waiting) > limit {
		return []byte{statusOverloaded}
	}
	began := time.Now()
	_ = n.stores.Stable.Set([]byte(probeKey), nil) // a failed write ends the node
	if time.Since(began) > min(raftstore.VoteSyncs*limit, n.config.Timing.Answer) {
		return []byte{statusOverloaded}
	}
	return []byte{statusOK}
}

func (l *leaderState) handOver(to raft.ServerID) {
	n, disk := l.node, l.node.disk.Figures()
	n.logger.Warn("this node's disk is slow and the others' are not: handing over leadership",
		"fsync", disk.Sync.Round(time.Millisecond), "waiting", disk.Waiting.Round(time.Millisecond),
		"to", memberid.Display(string(to)))
	ctx, cancel := context.WithTimeout(n.running, n.config.Timing.Stall)
	defer cancel()
	var err error
	if n.transport.ping(ctx) != nil { // raft's main loop itself waits for the disk, so the log does not grow
		err = l.resignTo(n.running, to)
	} else {
		err = l.transfer(n.running, to)
	}
	if err != nil && n.transport.detector.State().Term == l.term {
		n.logger.Warn("leadership not transferred", "error", err)
	}
}
