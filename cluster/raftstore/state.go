package raftstore

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"time"

	"lockd/cluster/datadir"
	"lockd/internal/atomicfile"
	"lockd/internal/setaside"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/hashicorp/raft-wal/types"
	"go.etcd.io/bbolt"
)

// Keys under which raft stores its term. It stores its vote under others.
const currentTerm = "CurrentTerm"

// lockTimeout is how long to wait for another process that has the file open. The
// directory is locked already, so there is none.
const lockTimeout = time.Second

// errNotFound has the text by which raft recognises a value that was never stored.
var errNotFound = errors.New("not found")

// state is what a node has to remember beside its log entries.
type state struct {
	// Raft has raft's term and vote.
	Raft map[string][]byte
	// Segments lists the files of the log.
	Segments types.PersistentState
	// LogEnd is an entry that the log has had: it must not end before that.
	LogEnd uint64
}

// stateStore keeps the state in BoltDB, as one value with one checksum. It implements
// raft.StableStore, and types.MetaStore for the log.
type stateStore struct {
	bolt *raftboltdb.BoltStore
	// writing is held during a change. Reads do not wait for it, because the disk may be slow.
	writing sync.Mutex
	mu      sync.Mutex
	now     state
}

// VoteSyncs is how many fsyncs a write to Stores.Stable takes, or SaveVote.
const VoteSyncs = 4

// stateKey is the key of the only value.
const stateKey = "state"

// openState opens the file in the data directory. A new directory has none.
func openState(dir string) (*stateStore, error) {
	path := filepath.Join(dir, datadir.StateFile)
	segments, _ := os.ReadDir(filepath.Join(dir, datadir.LogFolder))
	isNew := !datadir.Exists(path)
	if isNew && len(segments) > 0 {
		// With an empty list of its files, the log would remove them all.
		return nil, fmt.Errorf("%w: %s has a log but no %s; restore that file, or: %s",
			datadir.ErrIncomplete, dir, datadir.StateFile, setaside.Remedy)
	}
	bolt, text, err := openBolt(path)
	if failed := new(fs.PathError); errors.As(err, &failed) || isDiskFailure(err) {
		return nil, fmt.Errorf("open the votes: %w; %s", err, diskRemedy(err))
	}
	s := &stateStore{bolt: bolt}
	if err == nil && (len(text) > 0 || len(segments) > 0) {
		err = s.parse(text)
	}
	if err != nil {
		err = fmt.Errorf("%w: votes: %s: %w; %s", ErrDamaged, path, err, setaside.Remedy)
	} else if isNew {
		err = withRemedy(atomicfile.SyncDirectory(dir)) // BoltDB fsyncs the file only
	}
	if err != nil && bolt != nil {
		err = errors.Join(err, bolt.Close())
	}
	return s, err
}

// openBolt opens the file and reads its value, which is empty if there is none. BoltDB
// panics, or reads beyond the end of its file, if a page is damaged: that is an error
// here.
func openBolt(path string) (store *raftboltdb.BoltStore, value []byte, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if reason := recover(); reason != nil {
			store, value, err = nil, nil, fmt.Errorf("cannot be read: %v", reason)
		}
	}()
	store, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{Timeout: lockTimeout}})
	if err != nil {
		return nil, nil, err
	}
	value, err = store.Get([]byte(stateKey))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		err = nil
	}
	return store, value, err
}

func (s *stateStore) parse(text []byte) error {
	content, sum, _ := bytes.Cut(text, []byte("\n"))
	if string(sum) != checksumLine(content) {
		return errors.New("wrong checksum")
	}
	return json.Unmarshal(content, &s.now)
}

func checksumLine(content []byte) string {
	return fmt.Sprintf("crc32c %08x\n", crc32.Checksum(content, castagnoli))
}

// change stores the state as edit leaves it.
func (s *stateStore) change(edit func(*state)) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	next := s.read()
	edit(&next)
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	value := append(append(text, '\n'), checksumLine(text)...)
	// BoltDB has two meta pages and falls back to the older one, and so to the
	// transaction before the last, if the newer one is damaged. Both transactions must
	// have this state: a forgotten vote could make two leaders in one term.
	for range 2 {
		if err := s.bolt.Set([]byte(stateKey), value); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.now = next
	return nil
}

func (s *stateStore) read() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// Set implements raft.StableStore.
func (s *stateStore) Set(key, value []byte) error {
	return s.setAll(map[string][]byte{string(key): value})
}

// setAll stores all values in one change.
func (s *stateStore) setAll(changed map[string][]byte) error {
	return s.change(func(next *state) {
		values := maps.Clone(next.Raft)
		if values == nil {
			values = make(map[string][]byte)
		}
		for key, value := range changed {
			values[key] = bytes.Clone(value)
		}
		next.Raft = values
	})
}

// Get implements raft.StableStore.
func (s *stateStore) Get(key []byte) ([]byte, error) {
	value, ok := s.read().Raft[string(key)]
	if !ok {
		return nil, errNotFound
	}
	return bytes.Clone(value), nil
}

// SetUint64 implements raft.StableStore.
func (s *stateStore) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore.
func (s *stateStore) GetUint64(key []byte) (uint64, error) {
	value, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%s has %d bytes, want 8", key, len(value))
	}
	return binary.BigEndian.Uint64(value), nil
}

// Load implements types.MetaStore.
func (s *stateStore) Load(string) (types.PersistentState, error) { return s.read().Segments, nil }

// CommitState implements types.MetaStore.
func (s *stateStore) CommitState(segments types.PersistentState) error {
	return s.change(func(next *state) { next.Segments = segments })
}

// GetStable implements types.MetaStore; the log does not call it.
func (s *stateStore) GetStable(key []byte) ([]byte, error) { return s.Get(key) }

// SetStable implements types.MetaStore; the log does not call it.
func (s *stateStore) SetStable(key, value []byte) error { return s.Set(key, value) }

// Close implements types.MetaStore. The log calls it when it closes.
func (s *stateStore) Close() error { return s.bolt.Close() }
