package raftstore

import (
	"errors"
	"fmt"
	"io"

	"lockd/cluster/datadir"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Seed is the snapshot with which a restored cluster begins.
type Seed struct {
	// Index must be above that of every entry in the directory.
	Index, Term uint64
	Write       func(io.Writer) error
	// Forget has the keys of the stable store that concern the former cluster.
	Forget []string
}

// InstallSeed makes dir, which the caller has locked, that of the only member of a new cluster. The
// directory may be that of a member or have no stores. A crash leaves it with datadir.Identity.Unfinished, and with
// either the state that it had or the seed. cleanUp removes what the caller keeps of the former cluster.
func InstallSeed(dir string, next datadir.Identity, seed Seed, cleanUp func() error) error {
	next.Founder, next.Unfinished = true, true
	if err := next.Write(dir); err != nil {
		return err
	}
	s, err := openFiles(&Config{Dir: dir, Lock: io.NopCloser(nil), Logger: hclog.NewNullLogger()})
	if err != nil {
		return err
	}
	if err := errors.Join(s.install(next.ID, &seed), s.Close()); err != nil {
		return fmt.Errorf("write the first snapshot: %w; %s", err, diskRemedy(err))
	}
	if err := cleanUp(); err != nil {
		return err
	}
	next.HasLog, next.Unfinished = true, false
	return next.Write(dir)
}

func (s *Stores) install(member string, seed *Seed) error {
	term, err := s.term()
	if err != nil {
		return err
	}
	term = max(term, seed.Term) + 1 // so that this snapshot is the newest
	err = s.Stable.SetUint64([]byte(currentTerm), term)
	for _, key := range seed.Forget {
		err = errors.Join(err, s.Stable.Set([]byte(key), nil))
	}
	if err != nil {
		return err
	}
	alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(member), Address: raft.ServerAddress(member)}}}
	_, addresses := raft.NewInmemTransport("") // the store only has it encode the address
	sink, err := s.Snapshots.Create(raft.SnapshotVersionMax, seed.Index, term, alone, seed.Index, addresses)
	if err != nil {
		return err
	}
	if err := seed.Write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	// Raft would fall back to an older snapshot if it could not read this one.
	all, err := s.Snapshots.List()
	for _, old := range all {
		if old.ID != sink.ID() {
			err = errors.Join(err, s.Discard(old.ID))
		}
	}
	return errors.Join(err, s.finishInstall(seed.Index))
}
