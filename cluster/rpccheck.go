package cluster

import (
	"errors"
	"fmt"

	"lockd/cluster/raftstore"
	"lockd/fsm"

	"github.com/hashicorp/raft"
)

// checkRPC returns an error if raft must not see a message of another node. Raft trusts its
// peers: it panics on an entry that it cannot read, writes one that leaves a gap, which
// looks like a failed disk, and follows any term. A message that no member sends would
// thereby end this node, and after a restart again.
func (n *Node) checkRPC(message any) error {
	sender, ok := message.(raft.WithRPCHeader)
	if !ok {
		return fmt.Errorf("%w: %T", errMalformed, message)
	}
	// The sender need not be a member that this node knows: its log may be behind.
	if id := sender.GetRPCHeader().ID; len(id) == 0 || len(id) > MaxMemberIDBytes {
		return fmt.Errorf("%w: a member id of %d bytes", errMalformed, len(id))
	}
	switch r := message.(type) {
	case *raft.AppendEntriesRequest:
		return errors.Join(n.checkTerm(r.Term), n.checkEntries(r))
	case *raft.RequestVoteRequest:
		return n.checkTerm(r.Term)
	case *raft.RequestPreVoteRequest:
		return n.checkTerm(r.Term)
	case *raft.InstallSnapshotRequest:
		return errors.Join(n.checkTerm(r.Term), n.checkSnapshot(r))
	}
	return nil
}

// checkTerm refuses terms from which the cluster could not count on.
func (n *Node) checkTerm(term uint64) error {
	if now := n.transport.votes.Term(); term > now && term-now > maxTermLead {
		return fmt.Errorf("%w: term %d after %d", errMalformed, term, now)
	}
	return nil
}

func (n *Node) checkEntries(r *raft.AppendEntriesRequest) error {
	for i, entry := range r.Entries {
		if entry == nil || entry.Index != r.PrevLogEntry+uint64(i)+1 || entry.Term > r.Term {
			return fmt.Errorf("%w: entry %d after entry %d is out of place", errMalformed, i+1, r.PrevLogEntry)
		}
		var err error
		switch entry.Type {
		case raft.LogCommand:
			err = fsm.CheckEntry(entry.Data)
		case raft.LogConfiguration:
			err = n.checkConfiguration(entry.Data)
		case raft.LogNoop, raft.LogBarrier:
		default:
			err = fmt.Errorf("%w: type %d", errMalformed, entry.Type)
		}
		if err != nil {
			return fmt.Errorf("entry %d of term %d: %w", entry.Index, entry.Term, err)
		}
	}
	return nil
}

// checkConfiguration accepts an encoded configuration that raft can work with.
func (n *Node) checkConfiguration(encoded []byte) (err error) {
	defer func() {
		if reason := recover(); reason != nil { // raft has no decoder that returns an error
			err = fmt.Errorf("%w: %v", errMalformed, reason)
		}
	}()
	if err := raftstore.CheckConfiguration(raft.DecodeConfiguration(encoded)); err != nil {
		return fmt.Errorf("%w: %w", errMalformed, err)
	}
	return nil
}

// checkSnapshot also refuses a snapshot that would leave the log no space to go on.
func (n *Node) checkSnapshot(r *raft.InstallSnapshotRequest) error {
	if r.SnapshotVersion != raft.SnapshotVersionMax || r.Size < 0 {
		return fmt.Errorf("%w: a snapshot of version %d with %d bytes", errMalformed, r.SnapshotVersion, r.Size)
	}
	if disk := n.diskSpace(); disk != nil && uint64(r.Size)+minFreeBytes > disk.Free {
		return fmt.Errorf("the leader's snapshot has %d bytes, and %d are free in %s: make space there", r.Size, disk.Free, n.config.DataDir)
	}
	n.installing.Store(r)
	return n.checkConfiguration(r.Configuration)
}
