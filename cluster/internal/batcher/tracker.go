package batcher

import (
	"math/rand/v2"
	"slices"
	"sync"

	"lockd/fsm"
	"lockd/gate"
)

// A Tag identifies one attempt at a command. The zero value stands for a command without a tag.
type Tag struct {
	// Origin identifies the process, and Number counts its commands.
	Origin, Number uint64
}

// AppendTag adds the tag of an entry's next command to the entry's spans.
func AppendTag(spans []fsm.Span, tag Tag) []fsm.Span {
	if n := len(spans); n > 0 {
		if last := &spans[n-1]; last.Origin == tag.Origin && (tag.Origin == 0 || last.First+last.Count == tag.Number) {
			last.Count++
			return spans
		}
	}
	return append(spans, fsm.Span{Origin: tag.Origin, First: tag.Number, Count: 1})
}

// Fence returns the spans of an entry after which no command of last.Origin up to last.Number follows.
func Fence(last Tag) []fsm.Span { return []fsm.Span{{Origin: last.Origin, First: last.Number}} }

// An Outcome is what became of one command.
type Outcome struct {
	// Result is nil unless the command was applied, in the entry at Index.
	Result *gate.Result
	Index  uint64
	// Unknown says that the command may be in a part of the log that a snapshot has replaced. Without
	// Result and Unknown, the command will never be applied.
	Unknown bool
}

// Tracker finds out from this node's own log what became of commands whose answer was lost. Any goroutine
// may call its methods.
//
// Each command that a node sends has a Tag, and is meant for one term. The leader writes the tags into
// the log entry, and the entry counts in that term only (fsm.Batch.Term). Every node applies the log.
// So a node that sees the tag has the result. A node that reaches a later term without having seen the
// tag knows that the command will never be applied. The same holds when it reaches a fence: an entry by
// which the leader promises, at the node's request, to take no more of its commands up to some number.
type Tracker struct {
	origin uint64

	mu   sync.Mutex
	next uint64
	// open has the batches that are neither settled nor forgotten, in the order of their tags.
	open []*Batch
}

// NewTracker returns a Tracker with a random origin.
func NewTracker() *Tracker { return &Tracker{origin: max(1, rand.Uint64()), next: 1} }

// A Batch is some commands with consecutive tags.
type Batch struct {
	tracker     *Tracker
	term        uint64
	first, size uint64
	settle      func(nth int, o Outcome)
	settled     chan struct{}

	// Guarded by Tracker.mu.
	seen    []part
	count   uint64 // of the commands in seen
	inDoubt bool
	skipped bool // a snapshot has replaced a part of the log
}

// part is some commands of a batch, from the nth on, that were applied in the entry at index.
type part struct {
	nth, index uint64
	outcomes   []gate.Outcome
}

// Track gives tags to size commands that are about to be sent to the leader of term. Unless Forget comes
// first, settle is called once for each command: when a later term or a fence shows that no more of them
// will be applied, or when all were applied and Doubt was called. settle must not block.
func (t *Tracker) Track(term uint64, size int, settle func(nth int, o Outcome)) *Batch {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := &Batch{tracker: t, term: term, first: t.next, size: uint64(size), settle: settle, settled: make(chan struct{})}
	t.next += b.size
	t.open = append(t.open, b)
	return b
}

// Tag returns the tag of the nth command.
func (b *Batch) Tag(nth int) Tag { return Tag{b.tracker.origin, b.first + uint64(nth)} }

// Settled returns a channel that is closed when settle has been called for all commands.
func (b *Batch) Settled() <-chan struct{} { return b.settled }

// Doubt says that the leader's answer will not come.
func (b *Batch) Doubt() {
	b.tracker.settleIf(func(other *Batch) bool {
		b.inDoubt = true
		return other == b && b.count == b.size
	})
}

// Forget ends the tracking.
func (b *Batch) Forget() {
	t := b.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = slices.DeleteFunc(t.open, func(other *Batch) bool { return other == b })
}

// Applied must be called with each entry, in the order of the log.
func (t *Tracker) Applied(entry *fsm.Applied) {
	t.settleIf(func(b *Batch) bool {
		return entry.Term > b.term || b.note(entry) || b.inDoubt && b.count == b.size
	})
}

// note keeps the outcomes of the batch's commands in entry. It reports whether entry is a fence for the batch.
func (b *Batch) note(entry *fsm.Applied) (isFenced bool) {
	rest := entry.Outcomes
	for _, span := range entry.Spans {
		outcomes := rest[:span.Count]
		if rest = rest[span.Count:]; span.Origin != b.tracker.origin {
			continue
		}
		if span.Count == 0 && span.First >= b.first+b.size-1 {
			return true
		}
		if from, to := max(span.First, b.first), min(span.First+span.Count, b.first+b.size); from < to {
			b.seen = append(b.seen, part{from - b.first, entry.Index, outcomes[from-span.First : to-span.First]})
			b.count += to - from
		}
	}
	return false
}

// Restored must be called when a snapshot has replaced the table. term is that of the table now.
func (t *Tracker) Restored(term uint64) {
	t.settleIf(func(b *Batch) bool {
		b.skipped = true
		return term > b.term
	})
}

// settleIf settles the open batches for which condition, which is called with mu held, returns true.
func (t *Tracker) settleIf(condition func(*Batch) bool) {
	var due []*Batch
	t.mu.Lock()
	t.open = slices.DeleteFunc(t.open, func(b *Batch) bool {
		isDue := condition(b)
		if isDue {
			due = append(due, b)
		}
		return isDue
	})
	t.mu.Unlock()
	for _, b := range due {
		all := slices.Repeat([]Outcome{{Unknown: b.skipped}}, int(b.size))
		for _, p := range b.seen {
			for i := range p.outcomes {
				all[p.nth+uint64(i)] = Outcome{Result: &p.outcomes[i].Result, Index: p.index}
			}
		}
		for nth, o := range all {
			b.settle(nth, o)
		}
		close(b.settled)
	}
}
