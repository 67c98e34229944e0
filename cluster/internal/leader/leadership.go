package leader

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/readindex"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// Leadership begins a Term whenever raft makes this node the leader. Any goroutine may call its methods.
type Leadership struct {
	env     *env.Env
	replica *replica.Replica
	config  Config
	current atomic.Pointer[Term]
	// former is what was left of the timers when this node last stopped leading.
	former        atomic.Pointer[remainingTimers]
	continuations atomic.Uint64
	// handedOver is when this node last stepped down because of a slow disk. Only Begin and StepDown use it.
	handedOver time.Time
}

// New returns a Leadership, and has server respond to what other leaders ask of this node.
func New(e *env.Env, r *replica.Replica, server *rpc.Server, config Config) *Leadership {
	l := &Leadership{env: e, replica: r, config: config}
	askTimers.Handle(server, l.remaining)
	probeDisk.Handle(server, l.answerProbe)
	return l
}

// Current returns the term in which this node leads, ready or not; nil if it does not lead.
func (l *Leadership) Current() *Term { return l.current.Load() }

// Continuations counts the entries that were proposed for work which the table had left over.
func (l *Leadership) Continuations() uint64 { return l.continuations.Load() }

// Run follows raft's changes of leadership until the node stops.
func (l *Leadership) Run() {
	var current *Term
	stepDown := func() {
		if current != nil {
			l.StepDown(current)
			current = nil
		}
	}
	defer stepDown()
	for {
		select {
		case leads := <-l.replica.Elections():
			stepDown()
			// Raft may have gone on to a term in which it does not lead.
			if term, stillLeads := l.replica.LeadingTerm(); leads && stillLeads {
				current = l.Begin(term)
			}
		case <-l.env.Running.Done():
			return
		}
	}
}

// Begin begins a term, which serves requests once it is ready.
func (l *Leadership) Begin(number uint64) *Term {
	e, r := l.env, l.replica
	t := &Term{
		env: e, replica: r, config: l.config, number: number, waits: batcher.NewRegistry(),
		mayTransfer: make(chan struct{}), surveyed: make(chan struct{}), membersChanged: make(chan struct{}, 1),
		progress: progress{env: e, replica: r, began: e.Clock(), members: make(map[raft.ServerID]Progress)},
		admission: admission{
			env: e, replica: r, tables: l.config.Tables, term: number, fences: make(map[uint64]uint64),
		},
	}
	t.leading, t.resign = context.WithCancel(context.Background())
	t.timers = &timers{env: e, replica: r, term: number, leading: t.leading, changed: make(chan struct{}, 1)}
	t.readIndex = readindex.New(readindex.Config{
		Self: e.ID, Voters: r.Voters, Clock: e.Clock, Heartbeat: r.SendHeartbeats, Lost: t.leading.Done(),
	})
	l.current.Store(t)
	// This node, too, counts as heard when it begins or stops leading.
	hadNoSuccessor := !l.handedOver.IsZero() && !r.Contact().Heard.After(l.handedOver)
	r.BeganLeading(number)
	t.Go(func() { t.watchDisk(hadNoSuccessor) })
	t.Go(t.readIndex.Run)
	t.Go(func() { l.lead(t) })
	return t
}

// StepDown stops a term. Every request that waits for it fails or is sent to the next leader.
func (l *Leadership) StepDown(t *Term) {
	t.resign()
	if remaining := t.timers.stop(); remaining != nil {
		l.former.Store(remaining)
	}
	if t.IsReady() {
		l.replica.WasCurrentAt(t.ConfirmedUntil())
	}
	l.replica.StoppedLeading(t.number)
	if t.handsOver.Load() {
		l.handedOver = time.Now()
	}
	l.current.CompareAndSwap(t, nil)
	l.replica.AnnounceLeader()
	t.waits.Close()
	t.goroutines.Wait()
}

// lead makes the term ready and then runs its timers. Resuming the timers of a leader that does not
// respond takes long, so the new leader serves meanwhile.
func (l *Leadership) lead(t *Term) {
	for !l.prepare(t) {
		if !chans.Sleep(t.leading, l.env.Timing.RetryPause) {
			return
		}
	}
	t.Go(func() {
		l.resumeTimers(t.timers)
		t.timers.resumed.Store(true)
		t.Go(t.watchClocks)
		if chans.Sleep(t.leading, minTermTime) {
			close(t.mayTransfer)
		}
	})
	t.Go(t.reconcile)
	t.Go(t.watchTokens)
	t.timers.run(l.config.Tables, &l.continuations)
}

// prepare commits the first command of the term. Once that is applied, the table contains every entry of
// earlier terms.
func (l *Leadership) prepare(t *Term) bool {
	e, r := l.env, l.replica
	start := &gate.StartTerm{Term: t.number, Leader: string(e.ID), ClientURL: l.config.ClientURL}
	applied, err := r.CommitCommand(&gate.Command{Op: start})
	if err != nil || applied.Term != t.number {
		e.Logger.Warn("term not started", "term", t.number, "error", err)
		return false
	}
	if err := t.recordFounders(); err != nil {
		e.Logger.Warn("first members not recorded", "term", t.number, "error", err)
		return false
	}
	if started := t.startClock(); !started {
		e.Logger.Warn("term not started: too few voters have reported their clocks", "term", t.number)
		return false
	}
	level := r.Counters().Level()
	if err := t.raiseLevel(gate.MinLevel); err != nil {
		e.Logger.Warn("term not started: the level was not raised", "term", t.number, "error", err)
		return false
	}
	if level < access.LifeLevel {
		e.Logger.Warn("the level was raised, so each API token from before a `lockctl user rotate` now works for "+
			"one more week; give its clients the newest file", "from", level, "to", gate.MinLevel)
	}
	t.timers.start()
	if t.leading.Err() != nil {
		return false
	}
	t.ready.Store(true)
	e.Logger.Info("ready to lead", "term", t.number)
	r.AnnounceLeader()
	return true
}

// raiseLevel commits a gate.RaiseLevel, unless the log has reached that level. The table must contain every entry
// of earlier terms.
func (t *Term) raiseLevel(level uint32) error {
	if t.replica.Counters().Level() >= level {
		return nil
	}
	raise := &gate.Command{Caller: gate.Caller{User: access.Root}, Op: &gate.RaiseLevel{Level: level}}
	_, err := t.replica.CommitCommand(raise)
	return err
}

// Applied must be called with each entry, in the order of the log.
func (l *Leadership) Applied(a *fsm.Applied) {
	if t := l.Current(); t != nil && t.number == a.Term {
		t.applied(a)
	}
}

// Accepted must be called as described at rafttransport.Config.
func (l *Leadership) Accepted(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time) {
	if t := l.Current(); t != nil && t.number == request.Term {
		t.readIndex.Accepted(member, sent)
		t.progress.accepted(request, member, sent)
	}
}

// AwaitsLog is as in replica.Config.
func (l *Leadership) AwaitsLog() bool {
	t := l.Current()
	return t != nil && slices.ContainsFunc(l.replica.Servers(), func(s raft.Server) bool {
		return t.progress.answers(s.ID) && !t.progress.works(s.ID)
	})
}

// Resign tries until ctx is done to transfer leadership to any other member, if this node leads.
func (l *Leadership) Resign(ctx context.Context) (err error) {
	for t := l.Current(); t != nil && len(l.replica.Servers()) > 1; t = l.Current() {
		if l.env.Pause(ctx, nil) != nil {
			break
		}
		if err = t.transferTo(ctx, ""); err == nil {
			break
		}
	}
	return err
}

// ResignTo transfers leadership to the first of the members that can take it, if this node leads.
func (l *Leadership) ResignTo(members []raft.ServerID) {
	t := l.Current()
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), MaxTransferTime)
	defer cancel()
	for _, id := range members {
		if slices.Contains(l.replica.Voters(), id) && t.transferTo(ctx, id) == nil {
			return
		}
	}
}
