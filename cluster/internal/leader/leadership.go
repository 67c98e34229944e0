package leader

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/expiry"
	"lockd/cluster/internal/members"
	"lockd/cluster/internal/progress"
	"lockd/cluster/internal/rpc"
	"lockd/cluster/internal/transfer"
	"lockd/cluster/internal/waits"
	"lockd/cluster/readindex"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Leadership begins a Term whenever raft makes this node the leader. Any goroutine may call its methods.
type Leadership struct {
	// Continuations counts the entries that were proposed for work which the table had left over.
	Continuations atomic.Uint64

	config  Config
	current atomic.Pointer[Term]
	// former is what was left of the timers when this node last stopped leading.
	former atomic.Pointer[expiry.Remaining]
}

// New returns a Leadership, and has server respond to what other leaders ask of this node.
func New(config Config, server *rpc.Server) *Leadership {
	l := &Leadership{config: config}
	expiry.AskRemaining.Handle(server, l.remaining)
	transfer.ServeProbes(server, config.Env, config.Replica)
	return l
}

// Current returns the term in which this node leads, ready or not; nil if it does not lead.
func (l *Leadership) Current() *Term { return l.current.Load() }

// Run follows raft's changes of leadership until the node stops. Raft's channel holds the latest change
// only: if leadership is gained twice in a row, it was lost in between.
func (l *Leadership) Run() {
	r := l.config.Replica.Raft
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
		case leads := <-r.LeaderCh():
			stepDown()
			// Raft may have gone on to a term in which it does not lead.
			if term := r.CurrentTerm(); leads && r.State() == raft.Leader && r.CurrentTerm() == term {
				current = l.Begin(term)
			}
		case <-l.config.Env.Running.Done():
			return
		}
	}
}

// Begin begins a term, which serves requests once it is ready.
func (l *Leadership) Begin(number uint64) *Term {
	e, r := l.config.Env, l.config.Replica
	t := &Term{
		Number: number, Progress: progress.New(e, r), config: l.config,
		mayTransfer: make(chan struct{}), waits: waits.NewRegistry(),
		admission: admission{
			env: e, replica: r, tables: l.config.Tables, term: number, fences: make(map[uint64]uint64),
		},
	}
	t.leading, t.resign = context.WithCancel(context.Background())
	t.Timers = expiry.New(t.leading, e, r, number)
	t.Transfer = transfer.New(t.leading, e, r, t.Progress)
	t.Members = members.New(t.leading, e, r, t.Progress, t.TransferOnRequest)
	t.readIndex = readindex.New(readindex.Config{
		Self: e.ID, Voters: r.Voters, Clock: e.Clock, Heartbeat: r.SendHeartbeats, Lost: t.leading.Done(),
	})
	l.current.Store(t)
	r.Detector.Heard(e.ID, number)
	t.Go(func() { t.Transfer.WatchDisk(number, l.config.Peers) })
	t.Go(t.readIndex.Run)
	t.Go(func() { l.lead(t) })
	return t
}

// StepDown stops a term. Every request that waits for it fails or is sent to the next leader.
func (l *Leadership) StepDown(t *Term) {
	id, r := l.config.Env.ID, l.config.Replica
	t.resign()
	if remaining := t.Timers.Stop(); remaining != nil {
		l.former.Store(remaining)
	}
	if t.IsReady() {
		l.config.Reader.Freshness.Confirmed(t.ConfirmedUntil())
	}
	r.Detector.Heard(id, t.Number) // requests wait for the next leader from now on
	r.Detector.Lost(id)
	l.current.CompareAndSwap(t, nil)
	r.LeaderChanged.Notify()
	t.waits.Close()
	t.goroutines.Wait()
}

// lead makes the term ready and then runs its timers. Resuming the timers of a leader that does not
// respond takes long, so the new leader serves meanwhile.
func (l *Leadership) lead(t *Term) {
	for !l.prepare(t) {
		select {
		case <-t.leading.Done():
			return
		case <-time.After(l.config.Env.Timing.RetryPause):
		}
	}
	t.Go(func() {
		t.Timers.Resume(l.askRemaining)
		select {
		case <-time.After(minTermTime):
			close(t.mayTransfer)
		case <-t.leading.Done():
		}
	})
	t.Go(t.Members.Run)
	t.Timers.Run(l.config.Tables.MayFreeLocks, &l.Continuations)
}

// prepare commits the first command of the term. Once that is applied, the table contains every entry of
// earlier terms.
func (l *Leadership) prepare(t *Term) bool {
	e, r := l.config.Env, l.config.Replica
	start := &gate.StartTerm{Term: t.Number, Leader: string(e.ID), ClientURL: l.config.ClientURL}
	applied, err := r.CommitCommand(&gate.Command{Op: start})
	if err != nil || applied.Term != t.Number {
		e.Logger.Warn("term not started", "term", t.Number, "error", err)
		return false
	}
	if err := t.Members.RecordFounders(l.config.RequireTokens); err != nil {
		e.Logger.Warn("first members not recorded", "term", t.Number, "error", err)
		return false
	}
	t.Timers.Start()
	if t.leading.Err() != nil {
		return false
	}
	t.ready.Store(true)
	e.Logger.Info("ready to lead", "term", t.Number)
	r.LeaderChanged.Notify()
	return true
}

// Applied must be called with each entry, in the order of the log.
func (l *Leadership) Applied(a *fsm.Applied) {
	if t := l.Current(); t != nil && t.Number == a.Term {
		t.applied(a)
	}
}

// Accepted must be called as described at rafttransport.Config.
func (l *Leadership) Accepted(request *raft.AppendEntriesRequest, member raft.ServerID, sent time.Time) {
	if t := l.Current(); t != nil && t.Number == request.Term {
		t.readIndex.Accepted(member, sent)
		t.Progress.Accepted(request, member, sent)
	}
}

// Resign tries until ctx is done to transfer leadership to any other member, if this node leads.
func (l *Leadership) Resign(ctx context.Context) (err error) {
	for t := l.Current(); t != nil && len(l.config.Replica.Servers()) > 1; t = l.Current() {
		if l.config.Env.Pause(ctx, nil) != nil {
			break
		}
		if err = t.Transfer.To(ctx, ""); err == nil {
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
		if slices.Contains(l.config.Replica.Voters(), id) && t.Transfer.To(ctx, id) == nil {
			return
		}
	}
}

func (l *Leadership) askRemaining(ctx context.Context, leader raft.ServerID, p expiry.Page) (expiry.Remaining, error) {
	if leader == l.config.Env.ID {
		return l.remaining(ctx, p)
	}
	return expiry.AskRemaining.Call(ctx, l.config.Peers, leader, p)
}

// remaining returns what was left of the timers when this node stopped leading in the term that is asked
// for. It waits until this node has learned that it lost that term.
func (l *Leadership) remaining(ctx context.Context, p expiry.Page) (expiry.Remaining, error) {
	for {
		changed := l.config.Replica.LeaderChanged.Changed()
		current, former := l.Current(), l.former.Load()
		if former != nil && former.Term == p.Term {
			return former.From(p.First), nil
		}
		if current == nil || current.Number != p.Term {
			return expiry.Remaining{}, env.ErrNotApplied
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return expiry.Remaining{}, env.ErrNotApplied
		}
	}
}
