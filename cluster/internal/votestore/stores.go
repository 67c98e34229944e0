package votestore

import "github.com/hashicorp/raft"

// Log returns the log for raft. It changes inner only when the term is on disk.
func (s *Store) Log(inner raft.LogStore) raft.LogStore { return &log{inner, s} }

type log struct {
	raft.LogStore
	votes *Store
}

func (l *log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l *log) StoreLogs(entries []*raft.Log) error {
	if err := l.votes.Saved().Wait(); err != nil {
		return err
	}
	return l.LogStore.StoreLogs(entries)
}

func (l *log) DeleteRange(from, to uint64) error {
	if err := l.votes.Saved().Wait(); err != nil {
		return err
	}
	return l.LogStore.DeleteRange(from, to)
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *log) IsMonotonic() bool {
	inner, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && inner.IsMonotonic()
}

// Snapshots returns the snapshot store for raft. It begins a snapshot only when the term is on disk.
func (s *Store) Snapshots(inner raft.SnapshotStore) raft.SnapshotStore { return &snapshots{inner, s} }

type snapshots struct {
	raft.SnapshotStore
	votes *Store
}

func (s *snapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	if err := s.votes.Saved().Wait(); err != nil {
		return nil, err
	}
	return s.SnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
}
