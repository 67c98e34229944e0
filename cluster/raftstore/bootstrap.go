package raftstore

import (
	"fmt"
	"slices"
	"sync"

	"lockd/cluster/datadir"
	"lockd/internal/setaside"

	"github.com/hashicorp/raft"
)

// firstLogTerm is the term of the log's first entry. Leaders have later terms.
const firstLogTerm = 1

// used reports whether raft has run on these stores. A first term without an entry is
// what a crash in the middle of bootstrap leaves.
func (s *Stores) used() (bool, error) {
	last, err := s.Log.LastIndex()
	if err != nil {
		return false, err
	}
	snapshots, err := s.Snapshots.List()
	if err != nil {
		return false, err
	}
	term, err := s.term()
	return last > 0 || len(snapshots) > 0 || term > firstLogTerm, err
}

// term returns the term that raft has stored, 0 if there is none.
func (s *Stores) term() (uint64, error) {
	term, err := s.Stable.GetUint64([]byte(currentTerm))
	if err != nil && err.Error() == errNotFound.Error() { // as raft does
		err = nil
	}
	return term, err
}

// bootstrap writes the voters into the first entry of the log. raft.BootstrapCluster does
// the same, but refuses to repeat what a crash has cut short.
func bootstrap(s *Stores, members []string) error {
	var voters raft.Configuration
	for _, id := range slices.Sorted(slices.Values(members)) {
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	err := s.Stable.SetUint64([]byte(currentTerm), firstLogTerm)
	if err == nil {
		err = s.Log.StoreLog(&raft.Log{Index: 1, Term: firstLogTerm, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)})
	}
	if err != nil {
		return fmt.Errorf("begin the log: %w; %s", err, datadir.OpenRemedy)
	}
	return nil
}

// firstTerm calls begun once a new member has stored its first term, which raft stores before
// any vote or entry. It comes after the term: a crash in between leaves a used store, and not
// one that seems to have lost its log.
type firstTerm struct {
	raft.StableStore
	mu    sync.Mutex
	begun func() error
}

// SetUint64 implements raft.StableStore.
func (s *firstTerm) SetUint64(key []byte, value uint64) error {
	return s.stored(value, s.StableStore.SetUint64(key, value))
}

func (s *firstTerm) saveVote(v Vote) error { return s.stored(v.Term, SaveVote(s.StableStore, v)) }

// stored follows the write of a term, which has returned err.
func (s *firstTerm) stored(term uint64, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || s.begun == nil || term <= firstLogTerm {
		return err
	}
	begun := s.begun
	s.begun = nil
	return begun()
}

// checkIdentity compares cluster.json with the configuration, and writes it into a new
// directory.
func (c *Config) checkIdentity(used bool) error {
	found, err := datadir.ReadIdentity(c.Dir)
	switch {
	case err != nil:
		return err
	case found == nil && used:
		return fmt.Errorf("%w: %s has a log but no %s; restore that file, or: %s",
			datadir.ErrIncomplete, c.Dir, datadir.IdentityFile, setaside.Remedy)
	case found == nil:
		return c.writeIdentity(false)
	case found.ID != c.Node || found.Cluster != c.ClusterID:
		return fmt.Errorf("%w: %s belongs to %s in cluster %s, this is %s in cluster %s; "+
			"give each node its own directory",
			datadir.ErrForeign, c.Dir, found.ID, found.Cluster, c.Node, c.ClusterID)
	case found.HasLog && !used:
		return fmt.Errorf("%w: the log in %s is gone, and with it the votes of this node: %s",
			datadir.ErrIncomplete, c.Dir, setaside.Remedy)
	}
	return nil
}

// writeIdentity notes whether the log has begun. It creates an identity if there is none.
func (c *Config) writeIdentity(hasLog bool) error {
	found, err := datadir.ReadIdentity(c.Dir)
	if err != nil {
		return err
	}
	next := datadir.Identity{ID: c.Node, Cluster: c.ClusterID}
	if found != nil {
		next = *found
	}
	next.HasLog = hasLog
	if found != nil && *found == next {
		return nil
	}
	return next.Write(c.Dir)
}
