package sim

import (
	"time"

	"lockd/cluster/timekeeper"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/gate"
)

// leaderState is a node's leadership of one term. It does in one goroutine what package
// cluster does on a real leader.
type leaderState struct {
	node     *node
	term     uint64
	progress []progress
	// ready is set when the term's first command is applied.
	ready  bool
	keeper *timekeeper.Keeper
	// expiry is the one in progress, or nil. afterExpiry are called when it is applied.
	expiry      *timekeeper.Expiry
	afterExpiry []func()
	// queue and access have the commands for the next entry. At most one entry is in flight.
	queue    []*proposal
	access   *access.Command
	inFlight bool
	// waiting has, by request number, the proposals whose requests are queued.
	waiting map[uint64][]*proposal
	// unconfirmed are reads and keepalives that wait for a confirmation of leadership.
	unconfirmed []confirmation
}

// confirmation calls then when the leader is known to have led at from.
type confirmation struct {
	from time.Duration
	then func()
}

// proposal is a command on its way to the log.
type proposal struct {
	bytes []byte
	cmd   *gate.Command
	// attempt receives the answer; nil for a command of the leader itself.
	attempt *attempt

	// The remaining fields describe an expiry: the node whose timekeeper found it, when by that
	// node's clock, and the timers that had not run for their full time.
	expiry  *timekeeper.Expiry
	node    *node
	foundAt time.Duration
	tooSoon []gate.Timer
}

func ownProposal(op gate.Op) *proposal { return newProposal(&gate.Command{Op: op}) }

func newProposal(cmd *gate.Command) *proposal {
	return &proposal{cmd: cmd, bytes: fsm.AppendCommand(nil, cmd)}
}

func (n *node) becomeLeader() {
	w := n.w
	w.stats.Terms++
	l := &leaderState{node: n, term: n.term, progress: make([]progress, len(w.nodes)), waiting: make(map[uint64][]*proposal)}
	for i := range l.progress {
		l.progress[i].next = n.last() + 1
	}
	n.leading, n.leader = l, n
	if w.tracing() {
		w.log("%s leads term %d from entry %d", n.name, l.term, n.last()+1)
	}
	l.propose(ownProposal(&gate.StartTerm{Term: l.term, Leader: n.name, ClientURL: n.name}))
	l.setUp()
	l.sendHeartbeats()
	l.checkQuorum(n.clock())
}

// propose adds a command to the next entry.
func (l *leaderState) propose(p *proposal) {
	l.queue = append(l.queue, p)
	if l.node.w.config.Bug == ForwardTwice && p.attempt != nil && p.attempt.node != l.node && l.node.rng.chance(30) {
		l.queue = append(l.queue, p)
	}
	l.flush()
}

// flush appends the queue to the log as one entry, unless an entry is in flight.
func (l *leaderState) flush() {
	n := l.node
	if n.leading != l || len(l.queue) == 0 && l.access == nil || l.inFlight {
		return
	}
	batch := fsm.Batch{Time: gate.Wall(n.wall())}
	for _, p := range l.queue {
		batch.Commands = append(batch.Commands, p.bytes)
	}
	if l.access != nil {
		batch.Access = fsm.AppendAccessCommand(nil, l.access)
	}
	n.log = append(n.log, &entry{
		index: n.last() + 1, term: l.term, bytes: fsm.AppendBatch(nil, &batch), proposer: n, proposals: l.queue,
	})
	l.queue, l.access, l.inFlight = nil, nil, true
	for _, f := range n.w.nodes {
		if f != n {
			l.replicate(f)
		}
	}
	if n.w.config.Bug == CommitWithoutQuorum {
		l.advanceCommit()
	}
}

// entryApplied updates timers and answers the commands of an entry.
func (l *leaderState) entryApplied(e *entry, done *fsm.Applied) {
	n := l.node
	if l.keeper != nil {
		for i := range done.Outcomes {
			for _, t := range done.Outcomes[i].Timers {
				l.keeper.Set(t, n.time())
			}
		}
	}
	for i := range done.Outcomes {
		outcome := &done.Outcomes[i]
		if e.term == l.term && i < len(e.proposals) {
			l.commandApplied(e.proposals[i], &outcome.Result, e.index)
		}
		for j := range outcome.EndedRequests {
			a := &outcome.EndedRequests[j]
			for _, p := range l.waiting[a.Request] {
				n.reply(p.attempt, &a.Result, e.index)
			}
			delete(l.waiting, a.Request)
		}
	}
	if e.term == l.term {
		l.inFlight = false
		l.flush()
	}
	l.runConfirmed()
}

// commandApplied handles the result of a command that this leader has proposed.
func (l *leaderState) commandApplied(p *proposal, result *gate.Result, index uint64) {
	switch {
	case result.Code == gate.TermStarted:
		l.becomeReady()
	case p.expiry != nil && p.expiry == l.expiry:
		l.keeper.Settle(*p.expiry)
		l.expiry = nil
		callbacks := l.afterExpiry
		l.afterExpiry = nil
		for _, callback := range callbacks {
			callback()
		}
	case p.attempt != nil:
		if result.Code == gate.Queued {
			l.waiting[result.Request] = append(l.waiting[result.Request], p)
		}
		l.node.reply(p.attempt, result, index)
	}
}

// becomeReady starts all timers with their full time. It does not ask the last leader what was
// left of them: test/virtual has the code that does.
func (l *leaderState) becomeReady() {
	n := l.node
	l.keeper = timekeeper.New(n.time(), maxStall, n.view().Timers(gate.Wall(n.wall())))
	for t := range n.view().Timers(gate.Wall(n.wall())) {
		n.w.checker.timerResumed(n, t)
	}
	l.ready = true
	l.runTimers()
}

// runTimers proposes an expiry for the timers that have ended, one expiry at a time.
func (l *leaderState) runTimers() {
	n := l.node
	if n.leading != l {
		return
	}
	if l.expiry == nil {
		if due := l.keeper.Due(n.time(), maxExpired); !due.Empty() {
			l.proposeExpiry(&due)
		}
	}
	next, ok := l.keeper.Next(n.time())
	if !ok || next > tick || l.expiry != nil {
		next = tick
	}
	n.after(next, l.runTimers)
}

// proposeExpiry proposes an expiry, sometimes late: the node may then have lost this term and
// even won another one.
func (l *leaderState) proposeExpiry(due *timekeeper.Expiry) {
	n := l.node
	l.expiry = due
	p := ownProposal(&gate.Expire{
		Term: l.term, Seen: due.Seen, Sessions: due.Sessions, Requests: due.Requests, Delays: due.Delays, Windows: due.Windows,
	})
	p.expiry, p.node, p.foundAt = due, n, n.clock()
	n.w.checker.expiryFound(p)
	if !n.rng.chance(n.w.params.lateExpiry) || n.w.healed {
		l.propose(p)
		l.meetExpiry(due.Sessions)
		return
	}
	n.after(n.rng.between(0, maxDelay), func() {
		if n.leading != nil {
			n.leading.propose(p)
		}
	})
}

// readIndex calls then when a majority has confirmed that the node still leads, and the node has
// applied everything that was committed when readIndex was called.
func (l *leaderState) readIndex(then func()) {
	n := l.node
	if n.w.config.Bug == NoReadIndex {
		then()
		return
	}
	committed := n.commit
	l.unconfirmed = append(l.unconfirmed, confirmation{from: n.clock(), then: func() { l.waitApplied(committed, then) }})
	for _, f := range n.w.nodes {
		if f != n {
			l.replicate(f)
		}
	}
}

func (l *leaderState) waitApplied(index uint64, then func()) {
	n := l.node
	switch {
	case n.leading != l:
	case n.applied >= index:
		then()
	default:
		n.after(time.Millisecond, func() { l.waitApplied(index, then) })
	}
}

// runConfirmed continues the reads and keepalives whose leadership is confirmed.
func (l *leaderState) runConfirmed() {
	until := l.confirmedUntil()
	for len(l.unconfirmed) > 0 && l.unconfirmed[0].from <= until {
		then := l.unconfirmed[0].then
		l.unconfirmed = l.unconfirmed[1:]
		then()
	}
}
