package rafttransport

import (
	"errors"
	"fmt"

	"lockd/cluster/internal/env"
	"lockd/cluster/raftstore"

	"github.com/hashicorp/raft"
)

// check returns an error if raft must not see a message of another node. Raft trusts its
// peers: it panics on an entry that it cannot read, writes one that leaves a gap, which
// looks like a failed disk, and follows any term. A message that no member sends would
// thereby crash this node, and after a restart again.
func (t *Transport) check(message any) error {
	sender, ok := message.(raft.WithRPCHeader)
	if !ok {
		return fmt.Errorf("%w: %T", env.ErrMalformed, message)
	}
	// The sender need not be a member that this node knows: its log may be behind.
	if id := sender.GetRPCHeader().ID; len(id) == 0 || len(id) > env.MaxIDBytes {
		return fmt.Errorf("%w: a member id of %d bytes", env.ErrMalformed, len(id))
	}
	switch r := message.(type) {
	case *raft.AppendEntriesRequest:
		return errors.Join(t.checkTerm(r.Term), t.checkEntries(r))
	case *raft.RequestVoteRequest:
		return t.checkTerm(r.Term)
	case *raft.RequestPreVoteRequest:
		return t.checkTerm(r.Term)
	case *raft.InstallSnapshotRequest:
		return errors.Join(t.checkTerm(r.Term), t.checkSnapshot(r))
	}
	return nil
}

// checkTerm refuses terms from which the cluster could not count on.
func (t *Transport) checkTerm(term uint64) error {
	if now := t.term(); term > now && term-now > maxTermLead {
		return fmt.Errorf("%w: term %d after %d", env.ErrMalformed, term, now)
	}
	return nil
}

func (t *Transport) checkEntries(r *raft.AppendEntriesRequest) error {
	for i, entry := range r.Entries {
		if entry == nil || entry.Index != r.PrevLogEntry+uint64(i)+1 || entry.Term > r.Term {
			return fmt.Errorf("%w: entry %d after entry %d is out of place", env.ErrMalformed, i+1, r.PrevLogEntry)
		}
		var err error
		switch entry.Type {
		case raft.LogCommand:
			err = t.config.CheckEntry(entry.Data)
		case raft.LogConfiguration:
			err = t.checkConfiguration(entry.Data)
		case raft.LogNoop, raft.LogBarrier:
		default:
			err = fmt.Errorf("%w: type %d", env.ErrMalformed, entry.Type)
		}
		if err != nil {
			return fmt.Errorf("entry %d of term %d: %w", entry.Index, entry.Term, err)
		}
	}
	return nil
}

// checkConfiguration accepts an encoded configuration that raft can work with.
func (t *Transport) checkConfiguration(encoded []byte) (err error) {
	defer func() {
		if reason := recover(); reason != nil { // raft has no decoder that returns an error
			err = fmt.Errorf("%w: %v", env.ErrMalformed, reason)
		}
	}()
	if err := raftstore.CheckConfiguration(raft.DecodeConfiguration(encoded)); err != nil {
		return fmt.Errorf("%w: %w", env.ErrMalformed, err)
	}
	return nil
}

// checkSnapshot also refuses a snapshot that would leave the log no space to go on.
func (t *Transport) checkSnapshot(r *raft.InstallSnapshotRequest) error {
	if r.SnapshotVersion != raft.SnapshotVersionMax || r.Size < 0 {
		return fmt.Errorf("%w: a snapshot of version %d with %d bytes", env.ErrMalformed, r.SnapshotVersion, r.Size)
	}
	if err := t.config.CheckSpace(uint64(r.Size)); err != nil {
		return err
	}
	t.Installing.Store(r)
	return t.checkConfiguration(r.Configuration)
}
