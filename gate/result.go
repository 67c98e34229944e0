package gate

import "time"

// Code says how a command ended. Refusals are codes, not errors. The numbers
// are in snapshots and on the wire between nodes: never reuse one.
type Code uint8

const (
	// Acquired: Grants lists what the run now holds.
	Acquired Code = 1
	// Queued: the request waits at Position; its result follows as an EndedRequest.
	Queued Code = 2
	// Occupied: Conflicts says by whom; the request is not (or no longer) queued.
	Occupied Code = 3
	// Released: Grants lists what was released.
	Released Code = 4
	// NotHeld: Missing lists the names that the run does not hold; nothing changed.
	NotHeld Code = 5
	// Deadlock: Cycle lists the runs, first and last the same.
	Deadlock Code = 6
	// AlreadyWaiting: the run waits for another request, whose number is Request.
	AlreadyWaiting Code = 7
	// LimitMismatch: the run holds a name with Limit, zero for none, and asked for a lower one.
	LimitMismatch Code = 8
	// StaleRequest: the client has said that it saw this seq's answer.
	StaleRequest Code = 9
	// SeqReused: the seq was used with another body.
	SeqReused Code = 10
	// Overloaded: a limit of limits.go is reached; nothing changed.
	Overloaded Code = 11
	// SessionNotFound: the session never existed, was closed or has expired.
	SessionNotFound Code = 12
	// NotWeaker: a downgrade asked for more than is held; nothing changed.
	NotWeaker Code = 13
	// Downgraded: Grants has the hold as it is now.
	Downgraded Code = 14
	// Broken: Run and Grants name the hold that was broken.
	Broken Code = 15
	// SessionOpened: Session, TTL and LockDelay are those of the new session.
	SessionOpened Code = 16
	// SessionClosed: Count holds were released.
	SessionClosed Code = 17
	// RunReleased: Count holds were released.
	RunReleased Code = 18
	// TermStarted: the term is ready.
	TermStarted Code = 19
	// Expired: Count sessions, requests, lock delays and windows ended.
	Expired Code = 20
	// Unauthenticated: the caller's token has ended, or the cluster needs one; nothing changed.
	Unauthenticated Code = 21
	// Forbidden: the user has no rule for the name in Missing, may not break all names of Request, does
	// not own Session, or may open no session; nothing changed. With Withdrawn, a waiting request has ended.
	Forbidden Code = 22
	// Frozen: the table was restored and not thawed yet; nothing changed.
	Frozen Code = 23
	// Done: an admin's command was applied. A Thaw has ended Count sessions, and grants begin within Wait.
	// A SetResource has changed Count resources.
	Done Code = 24
	// Superseded: a newer request of the run SupersededBy has ended this one (rules 6 and 19). Without
	// SupersededBy, the name was granted with the higher BuildNumber (rule 31).
	Superseded Code = 25
	// Promoted: the request of Run now waits at Position.
	Promoted Code = 26
	// NoMatch: only Count resources below the name in Missing match the selector; nothing changed.
	NoMatch Code = 27
	// TooManyResources: the table has MaxResources; nothing changed.
	TooManyResources Code = 28
	// FreezeSet: Freezes contains the freeze. Reentrant says that it has replaced one.
	FreezeSet Code = 29
	// Unfrozen: Freezes lists what was removed, which may be nothing.
	Unfrozen Code = 30
	// SeveralFreezes: an Unfreeze must say which of Freezes it means; nothing changed.
	SeveralFreezes Code = 31
	// TooManyFreezes: MaxFreezes, its share or MaxFreezesOfName is reached; nothing changed.
	TooManyFreezes Code = 32
	// LabelsDoNotFit: a merge would leave more than MaxLabels, or two that are the same variable; nothing changed.
	LabelsDoNotFit Code = 33
	// BuildNumberReset: the name has forgotten BuildNumber, which is zero if it had none.
	BuildNumberReset Code = 34
	// TooManyBuildNumbers: MaxBuildRecords or its share is reached; nothing changed.
	TooManyBuildNumbers Code = 35
)

// Result is the answer to one command. Which fields are set depends on Code.
// A Result is immutable once returned.
type Result struct {
	Code Code
	// Reentrant says that the run already held everything, at least as strongly.
	Reentrant bool
	// Withdrawn says that an Occupied request left the queue because its
	// names were released or its session ended.
	Withdrawn bool
	// Repeated says that Occupied or Deadlock was decided for an earlier copy of the command. Conflicts
	// and Cycle are those of now, and may be empty.
	Repeated bool
	// Hidden says that Cycle is left out, because it leads through holds that the user may not see.
	Hidden    bool
	Limit     uint32
	Run       string
	Session   SessionID
	Grants    []Grant
	Conflicts []Conflict
	Missing   []Name
	Cycle     []string
	// SupersededBy is a run of the same user.
	SupersededBy string
	// At is when the names were acquired, or the request was queued; for display.
	At Wall
	// Request, Position (from 1) and Waiting (requests at the name, this one
	// included) describe a queued request; Wait is its whole wait.
	Request  uint64
	Position uint32
	Waiting  uint32
	Wait     time.Duration
	// Waited is how long an ended request was queued, by wall time; for display.
	Waited    time.Duration
	TTL       time.Duration
	LockDelay time.Duration
	Count     uint32
	// More says that the command is not finished: there was too much to end, or earlier commands have
	// spent the entry's search budget. Whoever sent it must send it again, until More is false.
	More bool
	// Removed says that a Break has taken an Occupied request out of the queue, and Reason why, or that its own run
	// has replaced a Superseded one. Request is then set if the table remembers the removal: see removal.go.
	Removed bool
	Reason  string
	// Kept says that a release has left a hold behind, or that a break does (rule 24).
	Kept bool
	// NeedsBreak says that the rule which a Forbidden acquire lacks is break.
	NeedsBreak bool
	// Values are pairs that the resources of a NoMatch have. A key may be there several times.
	Values Labels
	// Freezes are those that a SetFreeze or an Unfreeze has found.
	Freezes []FreezeRecord
	// BuildNumber is that of the request or the grant that has superseded this one, or the one that was reset.
	BuildNumber uint64
	// SameRun says that another client of the run is the cause of Queued, Occupied or NotHeld (rule 32).
	SameRun bool
	// Verdict is that of the jobs which a release has ended (rule 29).
	Verdict Verdict
}

// Grant is one name that a command granted, released or broke.
type Grant struct {
	Name  Name
	Mode  Mode
	Scope Scope
	Slot  uint32
	Token uint64
	// Previous is how the last holder ended, if it ended badly; else nil.
	Previous *Ending
	// Limit is that of a hold on a reference; that of a key is in the Result.
	Limit uint32
	Attributes
	// EndsAt is when HoldFor is over, or zero; for display.
	EndsAt Wall
	// Failed is how the last holder ended, if its work failed; else nil.
	Failed *Ending
	// Labels are those of the name, if it is a resource.
	Labels Labels
}

// Conflict is one name that a refused acquire did not get, and the holds in its way.
type Conflict struct {
	Name    Name
	Holders []Hold
	// Waiting counts the requests queued at the name.
	Waiting uint32
	// Freezes are in its way, too.
	Freezes []FreezeRecord
}

// EndedRequest is a request that waited, and its result. The result belongs to the
// callers that were told Queued with that Request number.
type EndedRequest struct {
	Request uint64
	Result  Result
}

// TimerKind says what a timer of the leader's timekeeper ends.
type TimerKind uint8

const (
	// SessionTTL ends the session with that number.
	SessionTTL TimerKind = 1
	// RequestWait ends the request with that number.
	RequestWait TimerKind = 2
	// LockDelay ends the lock delay with that token.
	LockDelay TimerKind = 3
	// Unfinished has the leader propose an Expire, so that the table can go on with its tasks.
	Unfinished TimerKind = 4
	// MinHold ends the window with that token.
	MinHold TimerKind = 5
)

// Timer tells the timekeeper to start or restart a timer. If After is zero, it tells
// the timekeeper to stop the timer.
type Timer struct {
	Kind  TimerKind
	ID    uint64
	After time.Duration
	// First, unless it is zero, replaces After until the session's next keepalive.
	First time.Duration
	// Restart is the session's; zero for other kinds.
	Restart uint64
}

// Outcome is everything that one command did.
type Outcome struct {
	Result Result
	// EndedRequests are the waiting requests that ended, in order.
	EndedRequests []EndedRequest
	// Events are what changed, in order.
	Events []Event
	// Notes are the other changes.
	Notes []Note
	// Timers are for the leader's timekeeper.
	Timers []Timer
}
