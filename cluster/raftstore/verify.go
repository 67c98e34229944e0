package raftstore

import (
	"errors"
	"fmt"

	"lockd/internal/setaside"

	"github.com/hashicorp/raft"
)

// verify reads everything that raft will rely on. A node that starts with less than it
// has acknowledged could help to elect a leader that lacks it, too.
func (c *Config) verify(s *Stores) error {
	var err error
	if files, ok := s.Snapshots.(interface{ checkDescriptions() error }); ok {
		err = files.checkDescriptions()
	}
	var snapshot uint64
	if err == nil {
		snapshot, err = s.verify()
	}
	if err == nil {
		err = s.finishInstall(snapshot)
	}
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%s: %w; %s", c.Dir, err, setaside.Remedy)
	}
	return err
}

// verify returns the index of the newest snapshot, 0 if there is none.
func (s *Stores) verify() (snapshot uint64, err error) {
	if term, err := s.term(); err != nil || term == 0 {
		return 0, errors.Join(fmt.Errorf("%w: votes: no term", ErrDamaged), err)
	}
	if snapshot, err = s.verifySnapshot(); err != nil {
		return 0, err
	}
	return snapshot, s.verifyLog(snapshot)
}

// verifySnapshot opens the newest snapshot, which checks its checksum, and returns its
// index.
func (s *Stores) verifySnapshot() (index uint64, err error) {
	snapshots, err := s.Snapshots.List()
	if err != nil || len(snapshots) == 0 {
		return 0, err
	}
	meta, content, err := s.Snapshots.Open(snapshots[0].ID)
	if isSystemFailure(err) {
		return 0, fmt.Errorf("snapshot: %w", withRemedy(err))
	}
	if err != nil {
		return 0, fmt.Errorf("%w: snapshot %s: %w", ErrDamaged, snapshots[0].ID, err)
	}
	return meta.Index, content.Close()
}

// verifyLog reads the log. Only entries that the snapshot has may be missing.
func (s *Stores) verifyLog(snapshot uint64) error {
	first, err := s.Log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := s.Log.LastIndex()
	if err != nil || last == 0 {
		return err
	}
	if first > snapshot+1 {
		return fmt.Errorf("%w: no snapshot has the entries before %d", ErrDamaged, first)
	}
	var entry raft.Log
	for i := first; i <= last; i++ {
		err := s.Log.GetLog(i, &entry)
		switch {
		case errors.Is(err, raft.ErrLogNotFound) && i <= snapshot:
		case errors.Is(err, raft.ErrLogNotFound):
			return fmt.Errorf("%w: entry %d is missing", ErrDamaged, i)
		case err != nil:
			return err
		}
	}
	return nil
}

// finishInstall clears a log that ends before the newest snapshot, or contradicts it. Raft does so
// once it has restored a snapshot of the leader's, but not at a start. After a crash in between, a
// log that takes no gap would refuse every entry, and `lockd recover` would apply entries of a
// deposed leader to the snapshot.
func (s *Stores) finishInstall(snapshot uint64) error {
	first, err := s.Log.FirstIndex()
	if err != nil {
		return err
	}
	last, err := s.Log.LastIndex()
	if err != nil || !monotonic(s.Log) || last == 0 || first > snapshot {
		return err
	}
	if last >= snapshot {
		if agrees, err := s.logAgreesWithSnapshot(); err != nil || agrees {
			return err
		}
	}
	if err := s.Log.DeleteRange(first, last); err != nil {
		return fmt.Errorf("clear the log: %w; %s", err, diskRemedy(err))
	}
	return nil
}

// logAgreesWithSnapshot reports whether the last entry of the newest snapshot has the same term in
// the log, which must have an entry at that index.
func (s *Stores) logAgreesWithSnapshot() (bool, error) {
	snapshots, err := s.Snapshots.List()
	if err != nil || len(snapshots) == 0 {
		return true, err
	}
	var entry raft.Log
	err = s.Log.GetLog(snapshots[0].Index, &entry)
	return entry.Term == snapshots[0].Term, err
}

// monotonic reports whether the log takes no entry that leaves a gap.
func monotonic(log raft.LogStore) bool {
	m, ok := log.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}
