package parallelwrite

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Log is a raft.LogStore that writes a leader's commands in the background. Raft must
// use it together with the state machine that FSM returns, and with Stable or BeginTerm.
type Log struct {
	raft.LogStore
	// durable is the last entry on disk, from the first write on.
	durable atomic.Uint64
	// leading is the term in which this node leads, as far as Lead was told.
	leading atomic.Uint64

	mu sync.Mutex
	// changed is signalled after each background write.
	changed sync.Cond
	// term is the latest that raft has stored.
	term uint64
	// pending has the entries that are not on disk yet, without gaps.
	pending []*raft.Log
	writing bool
	// err is the error of the first failed write. Nothing is written after it.
	err error
}

// New returns a log on top of inner.
func New(inner raft.LogStore) (*Log, error) {
	last, err := inner.LastIndex()
	if err != nil {
		return nil, err
	}
	l := &Log{LogStore: inner}
	l.changed.L = &l.mu
	l.durable.Store(last)
	return l, nil
}

// Lead tells the log that this node leads in the term: it has sent entries as its
// leader. Lead does nothing if the node has stored a later term since.
func (l *Log) Lead(term uint64) {
	if l.Leads(term) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if term == l.term {
		l.leading.Store(term)
	}
}

// Leads reports whether the node leads in the term, and has stored no later one.
func (l *Log) Leads(term uint64) bool { return l.leading.Load() == term }

// Durable returns the index of the last entry on disk.
func (l *Log) Durable() uint64 { return l.durable.Load() }

// Flush waits until the whole log is on disk, or a write has failed.
func (l *Log) Flush() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.pending) > 0 && l.err == nil {
		l.changed.Wait()
	}
	return l.err
}

// wait waits until the entry is on disk.
func (l *Log) wait(index uint64) error {
	if index <= l.durable.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for index > l.durable.Load() {
		if l.err != nil {
			return l.err
		}
		l.changed.Wait()
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. Raft calls it on the goroutine on which it stores
// terms and votes.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if !l.ownCommands(entries) {
		if err := l.Flush(); err != nil {
			return err
		}
		if err := l.LogStore.StoreLogs(entries); err != nil {
			return err
		}
		l.durable.Store(entries[len(entries)-1].Index)
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = append(l.pending, entries...)
	if !l.writing && l.err == nil {
		l.writing = true
		go l.write()
	}
	return l.err
}

// ownCommands reports whether the entries are commands that this node has created as a
// leader. They are if they have the term in which it leads: no other node creates any
// in that term.
func (l *Log) ownCommands(entries []*raft.Log) bool {
	leading := l.leading.Load()
	return leading > 0 && !slices.ContainsFunc(entries, func(e *raft.Log) bool {
		return e.Type != raft.LogCommand || e.Term != leading
	})
}

// write writes the pending entries and ends.
func (l *Log) write() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.pending) > 0 && l.err == nil {
		batch := slices.Clone(l.pending)
		l.mu.Unlock()
		err := l.LogStore.StoreLogs(batch)
		l.mu.Lock()
		if l.err = err; err == nil {
			l.pending = slices.Delete(l.pending, 0, len(batch))
			l.durable.Store(batch[len(batch)-1].Index)
		}
		l.changed.Broadcast()
	}
	l.writing = false
}

// GetLog implements raft.LogStore.
func (l *Log) GetLog(index uint64, entry *raft.Log) error {
	if found := l.findPending(index); found != nil {
		*entry = *found
		return nil
	}
	return l.LogStore.GetLog(index, entry)
}

func (l *Log) findPending(index uint64) *raft.Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) == 0 || index < l.pending[0].Index || index > l.pending[len(l.pending)-1].Index {
		return nil
	}
	return l.pending[index-l.pending[0].Index]
}

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.Lock()
	if n := len(l.pending); n > 0 {
		defer l.mu.Unlock()
		return l.pending[n-1].Index, nil
	}
	l.mu.Unlock()
	return l.LogStore.LastIndex()
}

// DeleteRange implements raft.LogStore.
func (l *Log) DeleteRange(from, to uint64) error {
	if to > l.durable.Load() {
		if err := l.Flush(); err != nil {
			return err
		}
	}
	return l.LogStore.DeleteRange(from, to)
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *Log) IsMonotonic() bool {
	inner, ok := l.LogStore.(raft.MonotonicLogStore)
	return ok && inner.IsMonotonic()
}

// BeginTerm must be called, and return nil, before a term or a vote in it is stored. It
// waits until the whole log is on disk.
func (l *Log) BeginTerm(term uint64) error {
	l.mu.Lock()
	l.term = term
	l.leading.Store(0)
	l.mu.Unlock()
	return l.Flush()
}

// Stable returns the store for raft's terms and votes. It stores a term only when the
// whole log is on disk.
func (l *Log) Stable(inner raft.StableStore) raft.StableStore { return &stable{inner, l} }

type stable struct {
	raft.StableStore
	log *Log
}

// SetUint64 stores a term: the node's own, or that of its vote. If the log has failed it
// ends the calling goroutine, which is raft's main loop, because raft would panic on an
// error.
func (s *stable) SetUint64(key []byte, term uint64) error {
	if s.log.BeginTerm(term) != nil {
		runtime.Goexit()
	}
	return s.StableStore.SetUint64(key, term)
}

// FSM returns the state machine for raft. It applies an entry only when that is on this
// node's disk. Raft tells inner of each change of the members, too.
func (l *Log) FSM(inner raft.ConfigurationStore) raft.ConfigurationStore {
	return &stateMachine{inner, l}
}

type stateMachine struct {
	raft.ConfigurationStore
	log *Log
}

// Apply implements raft.FSM. It returns an error if the entry could not be written. The
// process is about to end then, and nothing is applied any more.
func (m *stateMachine) Apply(entry *raft.Log) any {
	if err := m.log.wait(entry.Index); err != nil {
		return err
	}
	return m.ConfigurationStore.Apply(entry)
}
