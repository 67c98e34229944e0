package addressbook

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"lockd/internal/atomicfile"
	"lockd/internal/memberid"
)

// The limits of a book.
const (
	// MaxEntries is how many members a book has at most.
	MaxEntries = 64
	// MaxAddressBytes limits an address: a host name has at most 253 bytes.
	MaxAddressBytes = 260
)

// An Entry is the announcement of one member.
type Entry struct {
	ID string `json:"id"`
	// Address is a HOST:PORT.
	Address string `json:"address"`
	// Change is one higher for each change of the address.
	Change uint64 `json:"change"`
}

func (e *Entry) isValid() bool {
	return memberid.Valid(e.ID) && e.Address != "" && len(e.Address) <= MaxAddressBytes
}

// A Book has the announcements that one member knows, its own included. Any goroutine may
// call its methods. Entries, Address and Learn never wait for the disk.
type Book struct {
	self    string
	path    string
	replace func(path string, content []byte) error // writes the file

	saving sync.Mutex // held while the file is written; taken before mu

	mu      sync.Mutex
	entries map[string]Entry
	unsaved bool // entries has changed since the last write began, or that write has failed
}

// Open reads the book at path, if that exists, and announces address for the member self. If
// address is empty, the member is where it was. A book without a path is lost with the process.
func Open(path, self, address string) (*Book, error) {
	b := &Book{self: self, path: path, replace: atomicfile.Replace, entries: make(map[string]Entry)}
	if path != "" {
		text, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read the members' addresses: %w", err)
		}
		if wrong := json.Unmarshal(text, &b.entries); err == nil && wrong != nil {
			return nil, fmt.Errorf("read the members' addresses: %s: %w; "+
				"remove the file and give the address of one member with --peer", path, wrong)
		}
	}
	return b, b.Announce(address)
}

// Announce changes the address of this member, if it is another one.
func (b *Book) Announce(address string) error {
	b.mu.Lock()
	if own := b.entries[b.self]; address != "" && own.Address != address {
		b.entries[b.self], b.unsaved = Entry{ID: b.self, Address: address, Change: own.Change + 1}, true
	}
	b.mu.Unlock()
	return b.Save()
}

// Entries returns all announcements, sorted by id.
func (b *Book) Entries() []Entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.SortedFunc(maps.Values(b.entries), func(x, y Entry) int { return strings.Compare(x.ID, y.ID) })
}

// Address returns where a member is reached, or "" if that is not known.
func (b *Book) Address(id string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.entries[id].Address
}

// Merge calls Learn and, if that changes the book, Save. It returns an error if it cannot write the
// file; the book then has the announcements all the same.
func (b *Book) Merge(others []Entry) (changed bool, err error) {
	if !b.Learn(others) {
		return false, nil
	}
	return true, b.Save()
}

// Learn adds the announcements that another member knows, if they are newer, and reports
// whether there were any. It does not write the file, see Save.
func (b *Book) Learn(others []Entry) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, other := range others {
		known, found := b.entries[other.ID]
		switch {
		case !other.isValid() || other.Change < known.Change || other == known:
			continue
		case !found && len(b.entries) >= MaxEntries:
			continue
		case other.ID == b.self:
			// The file is older than what this member has announced.
			if known.Change = other.Change; other.Address != known.Address {
				known.Change++
			}
			other = known
		case other.Change == known.Change && other.Address < known.Address:
			continue // a copy of the member announced both: all must decide alike
		}
		b.entries[other.ID] = other
		changed, b.unsaved = true, true
	}
	return changed
}

// Forget removes a member that has left the cluster.
func (b *Book) Forget(id string) error {
	b.mu.Lock()
	if _, found := b.entries[id]; found && id != b.self {
		delete(b.entries, id)
		b.unsaved = true
	}
	b.mu.Unlock()
	return b.Save()
}

// Save returns when all earlier changes are on disk.
func (b *Book) Save() error {
	b.saving.Lock()
	defer b.saving.Unlock()
	b.mu.Lock()
	entries, unsaved := maps.Clone(b.entries), b.unsaved
	b.unsaved = false
	b.mu.Unlock()
	if !unsaved || b.path == "" {
		return nil
	}
	text, err := json.MarshalIndent(entries, "", "  ")
	if err == nil {
		err = b.replace(b.path, text)
	}
	if err != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.unsaved = true
		return fmt.Errorf("write the members' addresses: %w; check the disk (space, health, mount)", err)
	}
	return nil
}
