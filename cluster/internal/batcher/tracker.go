package batcher

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"lockd/cluster/internal/env"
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

// tracking is the part of a Batch that Tracker.Track sets. It is zero if the batch is not tracked.
type tracking struct {
	tracker *Tracker
	term    uint64
	// tagged are the proposals of this node's own clients. Their tags count from first.
	tagged  []*Proposal
	first   uint64
	settled atomic.Bool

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

// Track gives tags to this node's own commands in a batch that is about to be sent to the leader of term.
// Unless Forget comes first, the Tracker settles the batch: it finishes those proposals when a later term or
// a fence shows that no more of them will be applied, or when all were applied and Doubt was called.
func (t *Tracker) Track(b *Batch, term uint64) {
	own, isForwarded := b.Proposals, func(p *Proposal) bool { return p.Forwarded }
	if slices.ContainsFunc(own, isForwarded) {
		own = slices.DeleteFunc(slices.Clone(own), isForwarded)
	}
	if len(own) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	b.tracker, b.term, b.tagged, b.first = t, term, own, t.next
	for _, p := range own {
		p.Term, p.Tag = term, Tag{t.origin, t.next}
		t.next++
	}
	t.open = append(t.open, b)
}

// IsSettled reports whether the Tracker has finished those commands.
func (b *Batch) IsSettled() bool { return b.settled.Load() }

// Doubt says that the leader's answer to a tracked batch will not come. It returns the term and the tag
// for a fence that would settle the batch.
func (b *Batch) Doubt() (term uint64, last Tag) {
	b.tracker.settleIf(func(other *Batch) bool {
		b.inDoubt = true
		return other == b && b.isAllSeen()
	})
	return b.term, Tag{b.tracker.origin, b.end() - 1}
}

// end returns the number that follows the last tag.
func (b *Batch) end() uint64 { return b.first + uint64(len(b.tagged)) }

func (b *Batch) isAllSeen() bool { return b.first+b.count == b.end() }

// Forget stops the tracking, if there is any.
func (b *Batch) Forget() {
	if b.tracker == nil {
		return
	}
	t := b.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = slices.DeleteFunc(t.open, func(other *Batch) bool { return other == b })
}

// Applied must be called with each entry, in the order of the log.
func (t *Tracker) Applied(entry *fsm.Applied) {
	t.settleIf(func(b *Batch) bool {
		return entry.Term > b.term || b.note(entry) || b.inDoubt && b.isAllSeen()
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
		if span.Count == 0 && span.First >= b.end()-1 {
			return true
		}
		if from, to := max(span.First, b.first), min(span.First+span.Count, b.end()); from < to {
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
		b.settle()
	}
}

var errInSnapshot = fmt.Errorf("%w: a snapshot has replaced that part of the log", env.ErrOutcomeUnknown)

// settle gives the tagged proposals what the log says of them, unless they have a result already.
func (b *Batch) settle() {
	for _, seen := range b.seen {
		for i := range seen.outcomes {
			a := Result{Result: &seen.outcomes[i].Result, Index: seen.index}
			if a.IsQueued() {
				a.Waits = NewRegistry() // it knows no request, so the waiter resumes it at the leader
			}
			b.tagged[seen.nth+uint64(i)].Finish(a)
		}
	}
	if b.skipped {
		FailAll(b.tagged, errInSnapshot)
	} else {
		FailAll(b.tagged, env.ErrNotInLog)
	}
	b.settled.Store(true)
}
