package applyguard

import (
	"fmt"

	"github.com/hashicorp/raft"
)

// maxListed limits Tail.Listed.
const maxListed = 1000

// Tail is the end of a log, from an entry that has hit a bug. As an error it reports that entry.
type Tail struct {
	*Failure
	// Last is the index of the last entry.
	Last uint64
	// Listed describes the first operations of these entries. Unlisted counts the others.
	Listed   []string
	Unlisted int
}

// Add appends an entry.
func (t *Tail) Add(entry *raft.Log) {
	t.Last = entry.Index
	for _, operation := range describeEntry(entry) {
		if len(t.Listed) < maxListed {
			t.Listed = append(t.Listed, fmt.Sprintf("entry %d: %s", entry.Index, operation))
		} else {
			t.Unlisted++
		}
	}
}
