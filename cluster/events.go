package cluster

import (
	"lockd/cluster/internal/events"
	"lockd/gate"
)

// EventsKept is the number of events that a node keeps. MaxEventsRead bounds those that one Subscription.Next
// returns.
const (
	EventsKept    = events.Kept
	MaxEventsRead = events.MaxRead
)

// EventID places an event in the order of all changes of the cluster: the log Index of its entry, and its
// Position among the entry's events, from 1. It is the same on every node.
type EventID = events.EventID

// Event is one change of the table, with its ID.
type Event = events.Event

// Subscription is a reader's position in an EventLog. It belongs to one goroutine and needs no Close.
type Subscription = events.Subscription

// EventLog contains the last changes that this node has applied: at most EventsKept, and fewer if their
// texts are long. A subscriber that is too slow gets ErrTooOld; it never delays the node.
type EventLog struct{ log events.Log }

// Subscribe returns a reader of the events after the given one, limited to the given kinds if there are
// any. With a zero EventID it begins with the next event. It returns ErrTooOld if the log has dropped some
// of the events.
func (l *EventLog) Subscribe(after EventID, kinds ...gate.EventKind) (*Subscription, error) {
	return l.log.Subscribe(after, kinds...)
}
