package clonecheck

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"sync"
	"time"

	"lockd/internal/atomicfile"
)

// A Store keeps a small text. It belongs into the node's data directory, so that it is copied,
// restored and lost together with the node's log.
type Store interface {
	// Load returns the text that was saved last, or nothing if there is none.
	Load() ([]byte, error)
	// Save replaces the text. After a crash the store has the old text or the new one, and after
	// Save has returned nil it has the new one.
	Save(text []byte) error
}

// File returns a store that keeps its text in the file at path.
func File(path string) Store { return file(path) }

type file string

func (f file) Load() ([]byte, error) {
	text, err := os.ReadFile(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return text, err
}

func (f file) Save(text []byte) error { return atomicfile.Replace(string(f), text) }

// A record is what a node keeps about another member, see side.
type record struct {
	Number  number    `json:"number"`
	Next    number    `json:"next,omitzero"`
	Written time.Time `json:"written,omitzero"` // for display
	// Removed members never come back.
	Removed bool `json:"removed,omitempty"`
}

// records keeps the records of all members in a store. A change takes effect in memory at once. One
// goroutine saves, and each save contains all changes that were made during the last one. No method
// blocks on the store.
type records struct {
	store Store
	// onFailure is called once, when a save has failed. Nothing is saved after that, because the
	// content of the store is unknown.
	onFailure func(error)
	failed    error // used by write only
	saving    sync.WaitGroup

	mu       sync.Mutex
	byMember map[string]record
	// saves has the save that contains the member's record. A record that was only loaded has none:
	// the last process may have been killed before its fsync.
	saves    map[string]*save
	next     *save // has not begun; nil if no change waits
	isSaving bool
}

// A save is one write of all records.
type save struct {
	done chan struct{}
	err  error // valid when done is closed
}

func loadRecords(store Store, onFailure func(error)) (*records, error) {
	r := &records{store: store, onFailure: onFailure, byMember: make(map[string]record), saves: make(map[string]*save)}
	text, err := store.Load()
	if err == nil && len(text) > 0 {
		err = json.Unmarshal(text, &r.byMember)
	}
	if err != nil {
		return nil, storeError(err)
	}
	return r, nil
}

func storeError(err error) error {
	return fmt.Errorf("%w: %w; check the disk (space, health, mount), then start the node again", ErrStore, err)
}

// get returns the newest record of a member, which may not be saved yet.
func (r *records) get(member string) record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byMember[member]
}

// set replaces the numbers of a member that was not removed. It returns the save that contains them.
func (r *records) set(member string, common, next number) (*save, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.byMember[member]
	if known.Removed {
		return nil, ErrRemoved
	}
	if s := r.saves[member]; s != nil && known.Number == common && known.Next == next {
		return s, nil // an interrupted meeting has set them
	}
	return r.change(member, record{Number: common, Next: next, Written: time.Now().Round(time.Second)}), nil
}

// forget notes that a member was removed. The note stays: if the member comes back, its number must
// not make this node look out of date.
func (r *records) forget(member string) *save {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.change(member, record{Removed: true})
}

// change replaces a record and has it saved. The caller holds mu.
func (r *records) change(member string, changed record) *save {
	if r.next == nil {
		r.next = &save{done: make(chan struct{})}
	}
	r.byMember[member], r.saves[member] = changed, r.next
	if !r.isSaving {
		r.isSaving = true
		r.saving.Go(r.saveAll)
	}
	return r.next
}

// saveAll saves until no change waits.
func (r *records) saveAll() {
	for {
		r.mu.Lock()
		s, byMember := r.next, maps.Clone(r.byMember)
		r.next, r.isSaving = nil, s != nil
		r.mu.Unlock()
		if s == nil {
			return
		}
		s.err = r.write(byMember)
		close(s.done)
	}
}

// write is called by one goroutine at a time.
func (r *records) write(byMember map[string]record) error {
	if r.failed != nil {
		return r.failed
	}
	text, err := json.MarshalIndent(byMember, "", " ")
	if err == nil {
		err = r.store.Save(append(text, '\n'))
	}
	if err != nil {
		r.failed = storeError(err)
		r.onFailure(r.failed)
	}
	return r.failed
}
