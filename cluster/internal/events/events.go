package events

import (
	"context"
	"errors"
	"sort"
	"sync"

	"lockd/cluster/internal/env"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/chans"
)

const (
	// Kept is the number of events that a Log keeps, and BytesKept limits the size of their texts.
	Kept      = 65_536
	BytesKept = 16 << 20
	// MaxRead bounds the events that one Next returns. Each open stream of events may hold that many
	// while its client is slow.
	MaxRead = 64
)

// ErrTooOld says that a Log has dropped the events.
var ErrTooOld = errors.New("events are too old")

// EventID places an event in the order of all changes of the cluster: the log
// index of its entry, and its position among the entry's events, from 1. It is
// the same on every node.
type EventID struct {
	Index    uint64
	Position uint32
}

func (a EventID) before(b EventID) bool {
	return a.Index < b.Index || a.Index == b.Index && a.Position < b.Position
}

// Event is one change of the table with its place.
type Event struct {
	ID EventID
	gate.Event
}

// Log contains the last changes that a node has applied: at most Kept, with at most BytesKept of
// text. The zero value is empty and ready to use.
type Log struct {
	mu sync.Mutex
	// ring has the events. Its blocks are allocated when they are first used, so that a
	// node with few events takes little memory, and growing copies nothing.
	ring [Kept / eventsPerBlock]*[eventsPerBlock]Event
	// next is the place of the next event in the ring, kept the number of events before it,
	// and bytes the size of their texts.
	next, kept, bytes int
	// shrunkBy says by how many powers of two the log is smaller than Kept and BytesKept.
	shrunkBy int
	// floor is the last event that is not in the ring any more.
	floor EventID
	// last is the latest event, or floor.
	last      EventID
	published env.Notifier
}

const eventsPerBlock = 1024

// fullBytes is about the memory of a full log, with its texts.
const fullBytes = 2 * BytesKept

// Shrink lowers both limits, so that the log takes about that many bytes at most. Call it before all other methods.
func (l *Log) Shrink(bytes int) {
	for fullBytes>>l.shrunkBy > bytes && l.size() > eventsPerBlock {
		l.shrunkBy++
	}
}

// size returns the number of places in the ring.
func (l *Log) size() int { return Kept >> l.shrunkBy }

// Subscription is a reader's position in a Log. It belongs to one goroutine and
// needs no Close.
type Subscription struct {
	log *Log
	// after is the last event that was read or skipped.
	after EventID
	kinds kindSet
}

// kindSet is a set of kinds of events. The zero value has all kinds.
type kindSet uint64

func (k kindSet) has(kind gate.EventKind) bool { return k == 0 || k>>kind&1 != 0 }

// Subscribe returns a reader of the events after the given one, limited to the given
// kinds if there are any. With a zero EventID it begins with the next event. It returns
// ErrTooOld if the log has dropped some of the events.
func (l *Log) Subscribe(after EventID, kinds ...gate.EventKind) (*Subscription, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if after == (EventID{}) {
		after = l.last
	}
	if after.before(l.floor) {
		return nil, ErrTooOld
	}
	s := &Subscription{log: l, after: after}
	for _, kind := range kinds {
		s.kinds |= 1 << kind
	}
	return s, nil
}

// Next returns the next events, at least one and at most MaxRead. It waits until
// there is one. It returns ErrTooOld if events were dropped before they were read, so
// that the reader must subscribe again, or the context's error.
func (s *Subscription) Next(ctx context.Context) ([]Event, error) {
	for {
		published := s.log.published.Changed()
		events, last, err := s.log.read(s.after, s.kinds)
		if err != nil {
			return nil, err
		}
		skipped := last != s.after
		s.after = last
		switch {
		case len(events) > 0:
			return events, nil
		case skipped:
			continue
		}
		if !chans.Await(ctx, published) {
			return nil, ctx.Err()
		}
	}
}

// read returns copies of the next events of those kinds, and the last event that it
// looked at.
func (l *Log) read(after EventID, kinds kindSet) (events []Event, last EventID, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if after.before(l.floor) {
		return nil, after, ErrTooOld
	}
	if !after.before(l.last) {
		return nil, after, nil
	}
	first := sort.Search(l.kept, func(i int) bool { return after.before(l.at(i).ID) })
	count := min(l.kept-first, MaxRead)
	for i := first; i < first+count; i++ {
		if e := l.at(i); kinds.has(e.Kind) {
			events = append(events, *e)
		}
	}
	return events, l.at(first + count - 1).ID, nil
}

// at returns the i-th oldest event.
func (l *Log) at(i int) *Event {
	place := (l.next - l.kept + i + l.size()) % l.size()
	return &l.ring[place/eventsPerBlock][place%eventsPerBlock]
}

// Publish adds the events of one log entry.
func (l *Log) Publish(a *fsm.Applied) {
	l.mu.Lock()
	position := uint32(0)
	for i := range a.Outcomes {
		for _, e := range a.Outcomes[i].Events {
			position++
			l.add(Event{ID: EventID{Index: a.Index, Position: position}, Event: e})
		}
	}
	l.mu.Unlock()
	if position > 0 {
		l.published.Notify()
	}
}

func (l *Log) add(e Event) {
	l.bytes += textBytes(&e)
	for l.kept == l.size() || l.kept > 0 && l.bytes > BytesKept>>l.shrunkBy {
		oldest := l.at(0)
		l.bytes -= textBytes(oldest)
		l.floor = oldest.ID
		*oldest = Event{}
		l.kept--
	}
	l.kept++
	block := &l.ring[l.next/eventsPerBlock]
	if *block == nil {
		*block = new([eventsPerBlock]Event)
	}
	(*block)[l.next%eventsPerBlock] = e
	l.next = (l.next + 1) % l.size()
	l.last = e.ID
}

func textBytes(e *Event) int {
	return len(e.Name.Text) + len(e.Run) + len(e.Reason) + len(e.User) + len(e.By.User) +
		len(e.By.Address) + len(e.Leader) + len(e.ClientURL)
}

// Restart drops all events, because a snapshot has replaced the table as of index.
func (l *Log) Restart(index uint64) {
	l.mu.Lock()
	clear(l.ring[:])
	l.next, l.kept, l.bytes = 0, 0, 0
	l.floor = EventID{Index: index, Position: ^uint32(0)}
	l.last = l.floor
	l.mu.Unlock()
	l.published.Notify()
}
