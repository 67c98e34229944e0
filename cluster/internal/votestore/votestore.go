package votestore

import (
	"bytes"
	"errors"
	"sync"
	"sync/atomic"

	"lockd/cluster/raftstore"

	"github.com/hashicorp/raft"
)

// The keys under which raft stores a raftstore.Vote.
const (
	termKey      = "CurrentTerm"
	voteTermKey  = "LastVoteTerm"
	candidateKey = "LastVoteCand"
)

var errInterrupted = errors.New("the vote was not stored")

// Store is the raft.StableStore for raft. Any goroutine may call its methods.
type Store struct {
	save func(raftstore.Vote) error
	term atomic.Uint64

	mu   sync.Mutex
	vote raftstore.Vote
	// voteTerm becomes a part of vote when raft names the candidate, which is its next call.
	voteTerm uint64
	// latest is the write that has, or will have, vote. running is the write in progress, or nil.
	latest, running *Write
}

// A Write is one write to disk.
type Write struct {
	done    chan struct{}
	err     error
	wanted  bool // Saved has returned it
	started bool
}

// Done returns a channel that is closed when the write is over.
func (w *Write) Done() <-chan struct{} { return w.done }

// Wait waits until the write is over. After an error the node must exit.
func (w *Write) Wait() error {
	<-w.done
	return w.err
}

// New returns a store that begins with what disk contains, and writes with save. The first Saved
// writes that again. save may end its goroutine instead of returning an error.
func New(disk raft.StableStore, save func(raftstore.Vote) error) (*Store, error) {
	vote, err := raftstore.LoadVote(disk)
	if err != nil {
		return nil, err
	}
	s := &Store{save: save, vote: vote, latest: &Write{done: make(chan struct{})}}
	s.term.Store(vote.Term)
	return s, nil
}

// Term returns the latest term that raft has begun, on disk or not. It changes before raft acts in
// that term.
func (s *Store) Term() uint64 { return s.term.Load() }

// Saved returns the write after which the present term and vote are on disk, and starts it if necessary.
func (s *Store) Saved() *Write {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest.wanted = true
	s.startLatest()
	return s.latest
}

// IsSaving reports whether a write is in progress.
func (s *Store) IsSaving() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running != nil
}

// startLatest starts the latest write if it is due. The caller holds mu.
func (s *Store) startLatest() {
	w, vote := s.latest, s.vote
	if w.started || !w.wanted || s.running != nil {
		return
	}
	w.started, w.err, s.running = true, errInterrupted, w
	go func() {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.running = nil
			close(w.done)
			s.startLatest()
		}()
		w.err = s.save(vote)
	}()
}

// changed makes sure that a write which has not started yet will have vote. The caller holds mu.
func (s *Store) changed() {
	if s.latest.started {
		s.latest = &Write{done: make(chan struct{})}
	}
}

// SetUint64 implements raft.StableStore.
func (s *Store) SetUint64(key []byte, value uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch string(key) {
	case voteTermKey:
		s.voteTerm = value
	case termKey:
		if value != s.vote.Term {
			s.vote.Term = value
			s.term.Store(value)
			s.changed()
		}
	default:
		panic("votestore: raft stores " + string(key))
	}
	return nil
}

// Set implements raft.StableStore.
func (s *Store) Set(key, value []byte) error {
	if string(key) != candidateKey {
		panic("votestore: raft stores " + string(key))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.vote.VoteTerm, s.vote.Candidate = s.voteTerm, bytes.Clone(value)
	s.changed()
	return nil
}

// GetUint64 implements raft.StableStore.
func (s *Store) GetUint64(key []byte) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if string(key) == termKey {
		return s.vote.Term, nil
	}
	return s.vote.VoteTerm, nil
}

// Get implements raft.StableStore. Raft asks for the candidate only.
func (s *Store) Get([]byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.vote.Candidate, nil
}
