package leader

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rpc"
	"lockd/internal/chans"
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

// probeDisk asks a member whether it could take over, with an fsync of less than some time. If not, the error is
// ErrOverloaded.
var probeDisk = rpc.Method[time.Duration, rpc.None]{
	Kind: rpc.KindDiskProbe,
	Request: rpc.Codec[time.Duration]{
		Append: func(b []byte, limit time.Duration) []byte { return rpc.AppendNumbers(b, uint64(limit)) },
		Decode: func(d *rpc.Decoder) time.Duration { return time.Duration(d.Number()) },
	},
	Response: rpc.NoContent,
}

// answerProbe responds to probeDisk. A member that lacks a majority without the leader would only end its term.
func (l *Leadership) answerProbe(ctx context.Context, limit time.Duration) (rpc.None, error) {
	leader := l.replica.Contact().Member
	voters := slices.DeleteFunc(slices.Clone(l.replica.Servers()), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || s.ID == leader
	})
	reached := l.config.Peers.AskAll(ctx, voters, rpc.KindStatus, nil)
	if 2*(1+len(reached)) <= len(l.replica.Voters()) {
		return rpc.None{}, env.ErrOverloaded
	}
	return rpc.None{}, l.replica.ProbeDisk(limit)
}

// watchDisk hands over when that helps, until the term is over. hadNoSuccessor says that no member has led
// since this node's last hand-over.
func (t *Term) watchDisk(hadNoSuccessor bool) {
	for chans.Await(t.leading, coalesce.Next(t.env.Timing.Lease/5)) {
		own := t.slowSync()
		if own == 0 || t.replica.Contact().Term > t.number || hadNoSuccessor && t.isYoung() {
			continue
		}
		if to := t.fasterVoter(own / handOverFactor); to != "" && t.slowSync() > 0 {
			t.handsOver.Store(true)
			t.handOver(to)
		}
	}
}

// isYoung reports whether the term has begun on a slow disk, less than minTermSyncs of its fsyncs ago.
func (t *Term) isYoung() bool {
	disk := t.replica.Disk()
	return t.env.Clock().Sub(t.progress.began) < min(disk.SlowFor, minTermSyncs*disk.Sync)
}

// slowSync returns the time of an fsync if the disk has been slow for handOverAfter, else zero.
func (t *Term) slowSync() time.Duration {
	disk := t.replica.Disk()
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
func (t *Term) fasterVoter(limit time.Duration) raft.ServerID {
	voters := t.replica.Voters()
	ctx, cancel := context.WithTimeout(t.env.Running, t.env.Timing.Answer)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool { return id == t.env.ID })
	answers := make(chan raft.ServerID, len(others))
	for _, id := range others {
		asking.Go(func() {
			if !t.isFaster(ctx, id, limit) {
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
		case <-t.leading.Done():
			return ""
		}
		if 2*len(faster) > len(voters) {
			return faster[0]
		}
	}
	return ""
}

func (t *Term) isFaster(ctx context.Context, id raft.ServerID, limit time.Duration) bool {
	if !t.progress.works(id) {
		return false
	}
	// Without an entry of this term, a successor may be refused by a voter with more entries of an earlier one.
	// A disk that hangs will not write that entry.
	if _, stalled := t.replica.DiskTimes(); stalled == 0 && !t.progress.of(id).hasEntryOfTerm {
		return false
	}
	_, err := probeDisk.Call(ctx, t.config.Peers, id, limit)
	return err == nil
}

func (t *Term) handOver(to raft.ServerID) {
	disk := t.replica.Disk()
	t.env.Logger.Warn("this node's disk is slow and the others' are not: handing over leadership",
		"fsync", disk.Sync.Round(time.Millisecond), "waiting", disk.Waiting.Round(time.Millisecond),
		"to", memberid.Display(string(to)))
	ctx, cancel := context.WithTimeout(t.env.Running, t.env.Timing.Stall)
	defer cancel()
	var err error
	if t.replica.Ping(ctx) != nil {
		// Raft's main loop itself waits for the disk, so the log does not grow.
		err = t.resignTo(t.env.Running, to)
	} else {
		err = t.transferTo(t.env.Running, to)
	}
	if err != nil && t.replica.Contact().Term == t.number {
		t.env.Logger.Warn("leadership not transferred", "error", err)
	}
}
