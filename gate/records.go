package gate

import (
	"cmp"
	"time"
)

// The records of a table. They are immutable once they are in it: a change puts
// another record in place of the old one, so that versions can share them.

// Hold is a run's lock on one name. When a hold moves, gets stronger or weaker, or
// leaves its name closed, the new record is a copy of the old one with some fields
// changed, so that all others carry over.
type Hold struct {
	Name  Name
	Mode  Mode
	Scope Scope
	// Ended says how the hold ended that left the name closed; zero for a
	// hold that a run has.
	Ended End
	// Limit is how many holders of its name this one allows, and Slot its number among them, which is
	// below Limit. Both are zero for a reference, unless it is shared with a limit.
	Limit, Slot uint32
	// Run is empty if the hold has ended and keeps the name closed: see closed.go.
	User    User
	Run     string
	Session SessionID
	Token   uint64
	At      Wall
	Reason  string
	Client  *Client
	// Request is the number of the request that was granted as this hold, or
	// zero if the acquire did not wait.
	Request uint64
	// Waited is how long the run waited before At; for display. It is zero below level 4.
	Waited time.Duration
	// Delay is the whole duration of a lock delay.
	Delay time.Duration
	// Window is nil if the hold has none, or if it is over.
	Window *Window
	// Attributes are those of the acquire that got the first grant.
	Attributes
	// Keep is nil unless the hold was kept or, while it has a session, is going to be: see keep.go.
	Keep *Keep
	// Unrepaired is nil unless the hold has taken over one that was kept after a failure.
	Unrepaired *Unrepaired
	// Stopping is nil unless the hold was broken, and its Delay waits for the job to let go: see stopping.go.
	Stopping *Stopping
	// HasRepaired says that the hold was exclusive until a downgrade, after a writer had ended badly (rule 34).
	HasRepaired bool
	// sum is the hash of all other fields, once the hold is in a table.
	sum uint64
}

// isClosed reports whether the hold has ended and keeps its name closed.
func (h *Hold) isClosed() bool { return h.Run == "" }

// strength returns what the hold covers.
func (h *Hold) strength() Want { return Want{Name: h.Name, Mode: h.Mode, Scope: h.Scope} }

// join returns the weakest strength that is at least w and the hold's own:
// acquiring never weakens a hold (rule 3).
func (h *Hold) join(w Want) Want {
	return Want{Name: w.Name, Mode: min(w.Mode, h.Mode), Scope: max(w.Scope, h.Scope)}
}

// Request is a waiting acquire in its place in the queue.
type Request struct {
	// Number says in which order the requests of the cluster came.
	Number uint64
	// Place is where the request stands in the queue.
	Place Place
	// Caller sent the request, or the last of its copies with the newest API token.
	Caller  Caller
	Run     string
	Session SessionID
	// Persistent says that the holds will not belong to the session.
	Persistent bool
	Latest     bool
	MinHold    time.Duration
	Wants      []Want
	Limit      uint32
	Wait       time.Duration
	At         Wall
	Reason     string
	Client     *Client
	// Joins are the numbered commands that get the request's result as their reply.
	Joins []Join
	Attributes
	// Parked says that too few names of the request's pool are in service (rule 21).
	Parked bool
	// Extend is that of the acquire.
	Extend bool
	// isResolved says that Wants has resources, and not the base of Select (selection.go). It is false in a table.
	isResolved bool
	// isShortlist says that those are only some of its pool (shortlist.go).
	isShortlist bool
	// NextToken is the lowest token that was not granted yet when the request came. It is zero unless the
	// request can be parked, and came with laterBookingsStayInService.
	NextToken uint64
	// PromotedBy is nil unless an operator has promoted the request.
	PromotedBy *Breaker
	// RemovedBy is nil while the request is in the queue: see removal.go.
	RemovedBy *Breaker
	// Replaced says that another acquire of its run has removed the request: see repeats.go.
	Replaced bool
	// Deferred says that the request waits outside the queue, for another client of its run: see duplicates.go.
	Deferred bool
	// Nesting is zero unless the request has an Outer.
	Nesting Nesting
	// opensSession says that the request is still to get a private session. It is false in a table.
	opensSession bool
	// scanned counts the resources and holds that resolve has looked at to make this copy. It is zero in a table.
	scanned int
	// tried counts those of them whose holds and queue a sampler has looked at.
	tried int
	// work is nil unless the request is resolved while there are freezes.
	work *workMemo
}

// Join is one command that waits for a request.
type Join struct {
	Session uint64
	Seq     uint64
}

// holdSession returns the session to which the request's holds will belong.
func (r *Request) holdSession() SessionID {
	if r.Persistent {
		return SessionID{}
	}
	return r.Session
}

// want returns what the request asks of n, if it names it.
func (r *Request) want(n Name) (w Want, named bool) {
	for _, w := range r.Wants {
		if w.Name == n {
			return w, true
		}
	}
	return Want{}, false
}

// names reports whether the request wants n.
func (r *Request) names(n Name) bool {
	_, named := r.want(n)
	return named
}

// Session is a client's lease on its holds and requests.
type Session struct {
	ID        SessionID
	User      User
	Client    *Client
	TTL       time.Duration
	LockDelay time.Duration
	// Private sessions were opened by an acquire with a TTL and end with
	// their last hold or request.
	Private bool
	// Lost counts the holds that were taken from the session: see Table.loser, and breaks and moves.
	Lost uint64
	At   Wall
	// Restart is the number of the last logged command that gave a private
	// session its full TTL again; zero for none.
	Restart uint64
	// ClientID is that of the command that opened the session. It is zero for a private session.
	ClientID ClientID
	// WaitTTL is that of the acquire that waits in a private session, or zero.
	WaitTTL time.Duration
}

// PresentTTL returns for how long a keepalive renews x.
func (x *Session) PresentTTL() time.Duration { return cmp.Or(x.WaitTTL, x.TTL) }

// Acks says which replies a session's client has seen (rule 12).
type Acks struct {
	// Session is the session's number.
	Session uint64
	// Acked: all seqs up to it are seen. Done: later ones that are, in order
	// and with gaps between.
	Acked uint64
	Done  []SeqRange
}

// SeqRange is the sequence numbers From to To, both included.
type SeqRange struct{ From, To uint64 }

// Reply is what the table keeps of a numbered command, for its repeats.
type Reply struct {
	// Session is the session's number.
	Session uint64
	Seq     uint64
	// Digest tells the command from another one with the same seq.
	Digest uint64
	// Request is the request that the command waits for; zero when it has its
	// Result.
	Request uint64
	// Result is nil while Request waits.
	Result *Result
}

// Ending is how a hold ended.
type Ending struct {
	// Hold is the hold as it was.
	*Hold
	End End
	// Order is the ending's place in the log order of endings.
	Order uint64
	// EndedAt is when the hold ended; for display.
	EndedAt Wall
	// By is nil unless the hold was broken or lifted.
	By *Breaker
	// Failure is empty unless the work under the hold has failed (rule 24).
	Failure string
	// Overlooked says that the next holder is still told of an earlier ending in place of this one (rule 34).
	Overlooked bool
	// Unfinished says that the hold was released, or ran out, without a verdict on its work (rule 29).
	Unfinished bool
}

// Breaker is the operator who broke or lifted a hold, or removed or promoted a request, and the reason.
type Breaker struct {
	Reason string
	Caller Caller
	Client Client
}

// End says how a hold ended.
type End uint8

const (
	// EndReleased, by its run.
	EndReleased End = 1
	// EndClosed, with its session's close.
	EndClosed End = 2
	// EndExpired, with its session's expiry.
	EndExpired End = 3
	// EndBroken, by an operator.
	EndBroken End = 4
	// EndReplaced, by the same run's hold with a new token: it moved to another
	// session or was strengthened. The run holds on.
	EndReplaced End = 5
)

// bad reports whether the next holder is told.
func (e End) bad() bool { return e == EndExpired || e == EndBroken }

// String returns the wire word.
func (e End) String() string {
	switch e {
	case EndReleased:
		return "released"
	case EndClosed:
		return "closed"
	case EndExpired:
		return "expired"
	case EndBroken:
		return "broken"
	case EndReplaced:
		return "replaced"
	}
	return ""
}

// Counters are the table's replicated scalars.
type Counters struct {
	// Token is the highest token granted so far.
	Token uint64
	// Number is the highest session or request number given so far.
	Number uint64
	// Fence is the highest number of a session that has ended or was cancelled: see reservation.go. It is
	// zero below level 3.
	Fence uint64
	// Ahead is the highest Place.Ahead given so far.
	Ahead uint64
	// Ending is the highest order of an ending so far.
	Ending uint64
	// Restart is the highest number of a restart of a session so far.
	Restart   uint64
	Term      uint64
	Leader    string
	ClientURL string
	// Upgrades counts the levels above the first that the log has reached.
	Upgrades uint32
	// BackupAt is the time of the last NoteBackup, or zero.
	BackupAt Wall
	Freeze   Freeze
	// HistorySince is when the long history began, or began again after a restore or a large step of the clock.
	HistorySince Wall
	// ClockSteps is the sum of each StepClock so far.
	ClockSteps Wall
}

// Task is work that would have taken one command too long. Later commands go on with it.
type Task struct {
	// Number orders the tasks.
	Number uint64
	// Session has expired, and its holds and requests are still to be ended. User and
	// LockDelay are the session's.
	User      User
	Session   SessionID
	LockDelay time.Duration
	// Queue is looked at for requests that may be grantable, if Session and Recheck are zero.
	Queue Stretch
	// Recheck is the number of the next request to be checked against a new policy, and for being parked.
	Recheck uint64
	// Again has a review or a sweep begin once more when it is done, because the name has changed meanwhile.
	Again bool
}

// Stretch is the part of the queue at one name or, with Tree, also at the names below it.
type Stretch struct {
	Name Name
	Tree bool
	// From and After are where to go on: with the requests at the text From that stand
	// after a place.
	From  string
	After Place
	// Pools selects the requests that can be parked, for a review (parking.go).
	Pools bool
	// Sweep grants as it goes (sweep.go).
	Sweep bool
}
