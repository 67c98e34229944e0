package gate

import "time"

// Wall is a wall-clock time in Unix milliseconds. The table only stores it: see Table.Apply.
type Wall int64

// Mode says whether a hold excludes every other run or only the exclusive ones.
type Mode uint8

const (
	// Exclusive overlaps no other run's hold. It is the default.
	Exclusive Mode = 0
	// Shared overlaps only shared holds.
	Shared Mode = 1
)

// String returns the wire word for the mode.
func (m Mode) String() string {
	if m == Shared {
		return "shared"
	}
	return "exclusive"
}

// Scope says how far down a reference a hold reaches.
type Scope uint8

const (
	// Node covers the reference alone. It is the default.
	Node Scope = 0
	// Tree covers the reference and everything below it.
	Tree Scope = 1
)

// String returns the wire word for the scope.
func (s Scope) String() string {
	if s == Tree {
		return "tree"
	}
	return "node"
}

// Client is what a holder says about itself, for display.
type Client struct {
	Name string
	Host string
	PID  uint32
	// Address is where the client called from, as a node saw it. The client's share of the
	// table is counted under it; see Share. It is empty for a client without a share,
	// and does not count for a user with a token.
	Address string
}

// Command asks the table for one operation. With Session and Seq it is applied once,
// however often it is in the log (rule 12).
type Command struct {
	// Caller is zero in the leader's own commands.
	Caller Caller
	// Session is the session that the operation belongs to; zero for none.
	Session SessionID
	// Seq numbers the session's commands from 1. A command with seq zero is applied as
	// often as it is in the log.
	Seq uint64
	// Acked says that the client has seen the answers of all seqs up to it.
	Acked uint64
	// Done names later seqs whose answers the client has seen.
	Done []uint64
	// ClientID is that of the client which has sent the command, or zero (rule 32).
	ClientID ClientID
	// Op is the operation; never nil.
	Op Op
}

// Op is one of the operations below, always by pointer.
type Op interface{ isOp() }

// Want is one name of an acquire, with the strength asked for.
type Want struct {
	Name  Name
	Mode  Mode
	Scope Scope
}

// Acquire asks for all of Wants at once (rule 4). Wants must be non-empty,
// sorted by name, each name once, of one kind, and a single one if a key:
// MergeWants does that.
type Acquire struct {
	Run   string
	Wants []Want
	// Limit is the number of holders of each name that the run allows. For a key, zero means that of
	// its hold, else 1. For references it is zero, or above 1 with all of Wants shared.
	Limit uint32
	// Wait queues the request for at most that long; zero only tries.
	Wait time.Duration
	// TTL, when positive, opens a session private to this acquire; then
	// Command.Session is zero and Nonce its nonce.
	TTL   time.Duration
	Nonce uint64
	// WaitTTL, when positive, takes the place of TTL while the request waits, and until the first keepalive after its
	// grant (rule 9).
	WaitTTL time.Duration
	// Persistent holds belong to no session: only the request ends with it.
	Persistent bool
	// Latest ends the user's older request with Latest for the same names (rule 19). It needs Wait and a seq.
	Latest bool
	// Extend gives holds that the run has already the end that HoldFor asks for, counted from now. A hold
	// in a session gets that end when it leaves the session, and is kept until then (rules 22 and 24).
	Extend bool
	// MinHold is the length of the window of each new hold (rule 20); zero for none.
	MinHold time.Duration
	Reason  string
	Client  Client
	// Resume is the number of the request that an earlier copy of this command
	// queued, or zero. With it, the command joins that request or reports what became
	// of it, and takes nothing.
	Resume uint64
	Attributes
	// Open, unless it is nil, first opens Command.Session if that is only reserved (rule 8). Its Nonce does
	// not count.
	Open *OpenSession
}

// Give is one name of a release. A zero Token matches whatever the run holds.
type Give struct {
	Name  Name
	Token uint64
}

// Release ends Run's holds on all of Gives, or none. It also withdraws the run's
// waiting request if that names one of them.
type Release struct {
	Run   string
	Gives []Give
	// Withdraw keeps all holds and ignores the tokens, so that a run can give up an upgrade (rule 9).
	Withdraw bool
	// Failure, unless it is empty, says why the work under the holds has failed (rule 24). NoKeep ends them
	// in spite of KeepOnFailure.
	Failure string
	NoKeep  bool
	// Close closes Command.Session if the release succeeds and leaves it without holds and requests.
	Close bool
	// Unfinished says that the work was cancelled or never began, so that it gets no verdict (rule 29).
	Unfinished bool
	// Claim must be ImplicitClaim beside Failure or Unfinished.
	Claim SuccessClaim
}

// Downgrade weakens a hold to Mode and Scope. The hold keeps its token. KeepMode and
// KeepScope leave the mode or the scope as it is.
type Downgrade struct {
	Run       string
	Name      Name
	Token     uint64
	Mode      Mode
	Scope     Scope
	KeepMode  bool
	KeepScope bool
}

// Break ends the hold with Token on Name, because an operator says so.
type Break struct {
	Name   Name
	Token  uint64
	Reason string
	// Client is what the operator says about itself, or zero.
	Client Client
	// Request, in place of Token, is the number of a request for Name that is to leave the queue (rule 9).
	Request uint64
	// Lift ends a persistent hold as if its run had released it (rule 24).
	Lift bool
}

// Promote puts the waiting request with that number ahead of all ordinary ones (rule 23). Name is one
// of its names.
type Promote struct {
	Name    Name
	Request uint64
	Reason  string
	// Client is what the operator says about itself, or zero.
	Client Client
}

// OpenSession opens a session.
type OpenSession struct {
	TTL       time.Duration
	LockDelay time.Duration
	Client    Client
	Nonce     uint64
}

// CloseSession ends Command.Session with its holds and requests. A user who may break all
// locks may close the sessions of others.
type CloseSession struct{}

// ReleaseRun ends all holds of Run and withdraws its request.
type ReleaseRun struct{ Run string }

// StartTerm is the first command of every leader: the term is ready once it is
// applied, and every node knows from it where the leader serves clients.
type StartTerm struct {
	Term      uint64
	Leader    string
	ClientURL string
}

// Expire ends the sessions, requests, lock delays and windows whose time is over, as the
// leader's timekeeper found. It changes nothing unless Term is that of the last
// StartTerm. Unknown numbers are ignored.
type Expire struct {
	Term uint64
	// Seen is the highest Timer.Restart that the timekeeper knew of. A session that a
	// later command gave its full TTL again lives on.
	Seen     uint64
	Sessions []uint64
	// Requests are the numbers of requests whose wait is over.
	Requests []uint64
	// Delays are the tokens of the lock delays that are over.
	Delays []uint64
	// Windows are the tokens of the windows that are over.
	Windows []uint64
}

func (*Acquire) isOp()      {}
func (*Release) isOp()      {}
func (*Downgrade) isOp()    {}
func (*Break) isOp()        {}
func (*Promote) isOp()      {}
func (*OpenSession) isOp()  {}
func (*CloseSession) isOp() {}
func (*ReleaseRun) isOp()   {}
func (*StartTerm) isOp()    {}
func (*Expire) isOp()       {}
