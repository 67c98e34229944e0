package sim

import (
	"io"
	"time"

	"lockd/gate"
)

// Config describes one simulation.
type Config struct {
	// Seed decides everything that the other fields leave open.
	Seed uint64
	// Operations is the number of client operations.
	Operations int
	// Bug is a deliberate bug in the simulated environment.
	Bug Bug
	// CheckEvery is the number of entries between two full checks of each table.
	CheckEvery uint64
	// Trace, if not nil, receives a line for everything that happens.
	Trace io.Writer
	// Skip has the numbers of operations and faults that are left out.
	Skip map[int]bool
}

// Bug is a deliberate bug in the code around the lock table. The checks must detect each one.
type Bug uint8

const (
	NoBug Bug = iota
	// NoReadIndex acknowledges keepalives and answers reads without confirming leadership.
	NoReadIndex
	// LeaseFromResponse counts a follower's response as proof of leadership from when it
	// arrived, not from when the leader had sent the message.
	LeaseFromResponse
	// AckDuringExpiry acknowledges a keepalive while an expiry of the session is in progress.
	AckDuringExpiry
	// ServeBeforeReady serves reads and keepalives before the term's first command is applied.
	ServeBeforeReady
	// CommitWithoutQuorum commits entries that only the leader has.
	CommitWithoutQuorum
	// ForwardTwice applies some forwarded commands twice.
	ForwardTwice
	// ClientLeaseFromAnswer starts a client's lease when the answer arrives, not when the
	// client sent the keepalive.
	ClientLeaseFromAnswer
	// SmallMargin uses the SDK's lease margin even if clocks differ by more than it covers.
	SmallMargin
	// NoFencing makes the fenced storage ignore tokens.
	NoFencing
)

const (
	// minLatency and maxLatency limit the delay of a normal message, maxDelay that of a late one.
	minLatency = 500 * time.Microsecond
	maxLatency = 8 * time.Millisecond
	maxDelay   = 3 * time.Second

	// The timers are those of cluster.DefaultTiming. Elections come sooner, so that a run has many.
	maxStall        = 250 * time.Millisecond
	tick            = 50 * time.Millisecond
	electionTimeout = 200 * time.Millisecond
	leaderLease     = 150 * time.Millisecond
	heartbeat       = 80 * time.Millisecond
	appendTimeout   = 260 * time.Millisecond

	maxNodes = 5
	// maxAppendEntries limits the entries in one message, maxExpired the timers in one expiry.
	maxAppendEntries = 64
	maxExpired       = 4096

	// A client asks another node if it has no answer after answerTimeout. While its request
	// waits in the queue, it asks again after pollTimeout.
	answerTimeout = 400 * time.Millisecond
	pollTimeout   = 1200 * time.Millisecond

	// maxTime limits the virtual time of all operations. After the last fault, the cluster
	// must recover within recoveryTime, and then become empty within cleanupTime.
	maxTime      = 30 * time.Minute
	recoveryTime = 20 * time.Second
	cleanupTime  = 60 * time.Second
)

// parameters are the properties of one simulated world. The seed decides them.
type parameters struct {
	nodes int
	// drift is how much faster or slower a clock may run, in parts per million.
	drift int64
	// These are probabilities in a thousand: of lost and late messages, of expiries that reach
	// the log late, of a new run id after a lost session, and of a session with a lock delay.
	lost, late, lateExpiry, newRun, lockDelay int
	// So are these: of latest and of min_hold in an acquire, of a large session, and of a command about
	// a hold whose session is expiring.
	latest, minHold, ballast, meetExpiry int
	// And these: of a limit in an acquire of references, and of a pool.
	refLimit, pool int
	// stops is that of each way in which clients stop others: see stops.go.
	stops int
	// selectors is that of an acquire that selects resources, and four times that of an edit of one.
	selectors int
	// freezes is that of an edit of a freeze, and passing that of a lift, an outer run and each further through.
	freezes, passing int
	// reserves is that of a session that its first acquire opens.
	reserves int
	// duplicates is that of a worker taking the run of another client, and clientIDs that of a client with an id.
	duplicates, clientIDs int
	// hasCommonID says that two clients with sessions send the same client id.
	hasCommonID bool
	// works is that of a holder that works for a while, and needs time to stop after a break.
	works int
	// rotates says that the API token of the user is rotated.
	rotates bool
	// checkQuorum makes a leader step down if it does not hear from a majority.
	checkQuorum bool
	// ttl, wait and think are typical durations: of sessions, waits and pauses between operations.
	ttl, wait, think time.Duration
	keys, refs       []gate.Name
}

const (
	// smallDrift is covered by the SDK's lease margin, largeDrift is not. See README.md.
	smallDrift = 50_000
	largeDrift = 200_000
)

func newParameters(r rng, bug Bug) parameters {
	p := parameters{
		nodes:       3,
		drift:       [...]int64{0, smallDrift, largeDrift, largeDrift}[r.n(4)],
		lost:        r.n(30),
		late:        r.n(30),
		lateExpiry:  r.n(200),
		checkQuorum: r.chance(700),
		newRun:      [...]int{0, 500, 1000}[r.n(3)],
		lockDelay:   [...]int{0, 300}[r.n(2)],
		ttl:         r.between(time.Second, 3*time.Second),
		wait:        r.between(300*time.Millisecond, 4*time.Second),
		think:       r.between(5*time.Millisecond, 80*time.Millisecond),
	}
	p.latest, p.minHold, p.rotates = [...]int{0, 500}[r.n(2)], [...]int{0, 100}[r.n(2)], r.chance(500)
	if r.chance(125) {
		p.ballast, p.meetExpiry, p.lockDelay = 300, 700, 700
	}
	if r.chance(100) {
		p.nodes = maxNodes
	}
	for _, text := range []string{"k0", "k1", "slots"}[:2+r.n(2)] {
		p.keys = append(p.keys, gate.Name{Kind: gate.Key, Text: text})
	}
	for _, text := range []string{"a", "a/b", "a/b/c", "a/d", "e", "e/f"}[:2+r.n(5)] {
		p.refs = append(p.refs, gate.Name{Kind: gate.Reference, Text: text})
	}
	p.refLimit, p.pool = [...]int{0, 400}[r.n(2)], [...]int{0, 400}[r.n(2)]
	p.stops = [...]int{0, 100, 300}[r.n(3)]
	p.selectors = [...]int{0, 0, 400}[r.n(3)]
	p.clientIDs = [...]int{0, 500, 1000}[r.n(3)]
	if bug != NoBug { // the features below help to detect none, and would change the few seeds that do
		return p
	}
	p.freezes = [...]int{0, 40}[r.n(2)]
	p.passing = [...]int{0, 250}[r.n(2)]
	p.reserves = [...]int{0, 500}[r.n(2)]
	p.duplicates, p.hasCommonID = [...]int{0, 150}[r.n(2)], r.chance(250)
	p.works = [...]int{0, 100}[r.n(2)]
	return p
}

// limit is the number of holders that a key admits.
func (p *parameters) limit(key gate.Name) uint32 {
	if key.Text == "slots" {
		return 3
	}
	return 1
}
