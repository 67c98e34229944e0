package gate

import "time"

// EventKind is the kind of a change. The numbers are stable.
type EventKind uint8

const (
	EventAcquired      EventKind = 1
	EventReleased      EventKind = 2
	EventExpired       EventKind = 3
	EventBroken        EventKind = 4
	EventMoved         EventKind = 5
	EventQueued        EventKind = 6
	EventLeft          EventKind = 7
	EventSessionOpened EventKind = 8
	EventSessionClosed EventKind = 9
	EventSessionEnded  EventKind = 10
	EventLeader        EventKind = 11
	EventFrozen        EventKind = 12
	EventUnfrozen      EventKind = 13
)

var eventWords = [...]string{
	EventAcquired: "acquired", EventReleased: "released", EventExpired: "expired", EventBroken: "broken",
	EventMoved: "moved", EventQueued: "queued", EventLeft: "left", EventSessionOpened: "session_opened",
	EventSessionClosed: "session_closed", EventSessionEnded: "session_expired", EventLeader: "leader",
	EventFrozen: "frozen", EventUnfrozen: "unfrozen",
}

// String returns the wire word for the kind.
func (k EventKind) String() string { return eventWords[k] }

// Event is one change of the table. Name is zero if the change concerns no name.
type Event struct {
	Kind  EventKind
	Mode  Mode
	Scope Scope
	// FormerScope is that of a hold before its downgrade.
	FormerScope Scope
	// ByClient says that a client asked for the change. By is zero nevertheless if that client has neither
	// a user nor an address.
	ByClient bool
	At       Wall
	// Since is when a hold that has ended was granted.
	Since Wall
	Name  Name
	// User owns the run or the session.
	User    User
	Run     string
	Session SessionID
	// LostBy is the session from which a break or a move took the hold, and Lost how many
	// holds it has lost so far.
	LostBy SessionID
	Lost   uint64
	// Token of the hold; of a moved hold the new one.
	Token uint64
	// Request is the number of the request that was queued, left or granted.
	Request uint64
	Reason  string
	// By is who asked for the change. It is zero for a change that time or a new policy brought about.
	By Caller
	// Term, Leader and ClientURL are those of a leader event.
	Term      uint64
	Leader    string
	ClientURL string
	// Details is nil if it would be zero, and below level 3.
	Details *Details
}

// Details are the fields of an event that few events have.
type Details struct {
	// Attributes are those of a request that was queued or has left, or of a hold that was granted. Any,
	// KeepOnFailure and Select are zero, and HoldFor equals the field below.
	Attributes Attributes
	// First and Through equal those in Attributes.
	First   bool
	Through string
	// HoldFor is the time until the end of a hold that was granted, kept or extended.
	HoldFor  time.Duration
	Kept     bool
	Extended bool
	// Failure is that of a hold that has ended or was kept.
	Failure string
	// FreezeID is that of a freeze that was set or has ended. With Extended, it has replaced one.
	FreezeID string
	// Lifted says that an operator has released the hold in the place of its run.
	Lifted bool
}

// published returns the details as an event shows them. It clears the attributes that the audit lines of
// level 3 lack, because nodes of all releases must write the same lines. A new attribute needs no code
// here: it is zero below its level.
func (d Details) published() Details {
	a := &d.Attributes
	a.Any, a.KeepOnFailure, a.Select = 0, 0, ""
	a.HoldFor = d.HoldFor
	d.First, d.Through = a.First, a.Through
	return d
}

func (t *Table) event(e Event) {
	e.At, e.By, e.ByClient = t.now, t.caller, t.byClient
	t.out.Events = append(t.out.Events, e)
}

func (t *Table) holdEvent(kind EventKind, h *Hold, reason string) {
	t.event(eventOf(kind, h, reason))
}

// grantEvent reports a hold that is new, stronger or kept.
func (t *Table) grantEvent(h *Hold) {
	e := eventOf(EventAcquired, h, h.Reason)
	d := Details{Attributes: h.Attributes, HoldFor: h.HoldFor}
	if h.IsKept() {
		d.Kept, d.Failure = true, h.Keep.Failure
	}
	t.event(t.with(e, d))
}

// with returns the event with details, if the level has them.
func (t *Table) with(e Event, d Details) Event {
	d = d.published()
	if d != (Details{}) && t.has(eventsHaveDetails) {
		e.Details = new(d)
	}
	return e
}

// lossEvent reports a hold that has ended or moved. from is the session from which it was taken, or zero.
func (t *Table) lossEvent(e Event, from SessionID) {
	if x := t.session(from); x != nil {
		next := *x
		next.Lost++
		t.putSession(&next)
		e.LostBy, e.Lost = from, next.Lost
	}
	t.event(e)
}

func eventOf(kind EventKind, h *Hold, reason string) Event {
	return Event{
		Kind: kind, Mode: h.Mode, Scope: h.Scope, Name: h.Name, User: h.User, Run: h.Run, Session: h.Session, Token: h.Token,
		Request: h.Request, Reason: reason,
	}
}

func (t *Table) requestEvent(kind EventKind, r *Request) {
	for _, w := range r.Wants {
		t.wantEvent(kind, r, w)
	}
}

func (t *Table) wantEvent(kind EventKind, r *Request, w Want) {
	t.event(t.with(Event{
		Kind: kind, Name: w.Name, User: r.Caller.User, Run: r.Run, Session: r.Session, Mode: w.Mode, Scope: w.Scope,
		Request: r.Number, Reason: r.Reason,
	}, Details{Attributes: r.Attributes}))
}
