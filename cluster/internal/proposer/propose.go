package proposer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/gate"
)

// usualCommandBytes is the initial size of a buffer. Most encoded commands are smaller.
const usualCommandBytes = 96

// Proposer proposes the commands of this node's clients, and those that other nodes forward. Any goroutine
// may call its methods.
type Proposer struct {
	env       *env.Env
	replica   *replica.Replica
	router    *router.Router
	link      rpc.Link
	queue     *batcher.Batcher
	tracker   *batcher.Tracker
	forwarded openBatches
}

// New returns a Proposer. tracker must be told of each entry that this node applies.
func New(e *env.Env, r *replica.Replica, to *router.Router, link rpc.Link, tracker *batcher.Tracker) *Proposer {
	grows := func(cmd *gate.Command) bool {
		view, _ := r.View()
		return view.Grows(cmd)
	}
	return &Proposer{
		env: e, replica: r, router: to, link: link, tracker: tracker,
		queue:     batcher.New(e.Clock, grows, e.Running.Done()),
		forwarded: openBatches{all: make(map[*forwardedBatch]struct{})},
	}
}

// Start starts the goroutines that send commands. The replica must have started.
func (p *Proposer) Start() {
	p.env.Loop(p.sendBatches)
	p.env.Loop(p.watchTerms)
}

// Propose has the cluster apply cmd for a client. The result's errors are those of cluster.Node.Do. If the
// request is queued, the caller must pass the result to Waiters.Add.
func (p *Proposer) Propose(ctx context.Context, client string, cmd *gate.Command) batcher.Result {
	if err := p.replica.Validate(cmd); err != nil {
		return batcher.Result{Err: err}
	}
	if refusal, ok := p.refuseByRead(ctx, cmd); ok {
		return refusal
	}
	c := command{cmd, fsm.AppendCommand(make([]byte, 0, usualCommandBytes), cmd), client}
	once := ctx
	if _, isRelease := cmd.Op.(*gate.Release); isRelease && ctx.Err() == nil {
		once = context.WithoutCancel(ctx) // a caller that does not wait for a slow disk still wants its lock freed
	}
	first, result := p.try(once, c, time.Now())
	return p.complete(ctx, c, first, result)
}

// refuseByRead returns the leader's refusal of an acquire that changes nothing if it is refused. It
// returns false if the command must go through the log. This node's own table tells whether it is worth
// asking. It may be out of date, so only the leader's response counts.
func (p *Proposer) refuseByRead(ctx context.Context, cmd *gate.Command) (batcher.Result, bool) {
	if !cmd.RefusableByRead() {
		return batcher.Result{}, false
	}
	view, _ := p.replica.View()
	if _, refused := view.Refusal(cmd); !refused {
		return batcher.Result{}, false
	}
	to := p.router.Leader()
	if to.Self == nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.env.Timing.LeaderWait)
		defer cancel()
	}
	refusal, err := router.Refusal.AskOnce(ctx, p.router, to, cmd)
	return refusal, err == nil
}

// ProposeAll is Propose for many commands, without waiting. It calls done once for each command, with its
// place in cmds, and then allDone. Neither may block.
//
// The commands share the first attempt, and so keep their order. ctx does not cancel that attempt: a
// client may send its releases and disconnect. A command that needs another attempt continues on a
// goroutine of its own.
func (p *Proposer) ProposeAll(ctx context.Context, client string, cmds []*gate.Command,
	done func(nth int, a batcher.Result), allDone func(),
) {
	first, proposals := p.newAttempt(time.Now()), make([]batcher.Proposal, len(cmds))
	var unfinished atomic.Int32
	unfinished.Store(int32(len(cmds)) + 1)
	countDown := func() {
		if unfinished.Add(-1) == 0 {
			first.timer.Stop()
			allDone()
		}
	}
	finish := func(nth int, a batcher.Result) {
		done(nth, a)
		countDown()
	}
	firstDone := func(nth int, a batcher.Result) {
		c := command{proposals[nth].Command, proposals[nth].Encoded, client}
		continues := mayRepeat(c.Command, a.Err) || a.Err == nil && a.Result.More
		if !continues || !p.env.Spawn(func() { finish(nth, p.complete(ctx, c, &first, a)) }) {
			finish(nth, a)
		}
	}
	valid, encoded := make([]*batcher.Proposal, 0, len(cmds)), make([]byte, 0, len(cmds)*usualCommandBytes)
	for i, cmd := range cmds {
		if err := p.replica.Validate(cmd); err != nil {
			finish(i, batcher.Result{Err: err})
			continue
		}
		begin := len(encoded)
		encoded = fsm.AppendCommand(encoded, cmd)
		command{cmd, slices.Clip(encoded[begin:]), client}.fill(&proposals[i], i, firstDone)
		valid = append(valid, &proposals[i])
	}
	p.begin(&first, valid)
	countDown()
}

// command is a valid command of one of this node's clients.
type command struct {
	*gate.Command
	encoded []byte
	client  string
}

func (c command) fill(p *batcher.Proposal, nth int, done func(int, batcher.Result)) {
	p.Command, p.Encoded, p.Client, p.Nth, p.Done = c.Command, c.encoded, c.client, nth, done
}

// attempt is one try at some commands.
type attempt struct {
	// began is when the first attempt at the commands began.
	began time.Time
	// leaderChanged is closed if the leader has changed since this attempt began.
	leaderChanged <-chan struct{}
	// timer abandons the proposals that have no result in time.
	timer router.Timer
}

func (p *Proposer) newAttempt(began time.Time) attempt {
	return attempt{began: began, leaderChanged: p.replica.LeaderChanged()}
}

// begin queues the proposals of an attempt. Each gets its result, or an error that tells whether its
// command may have been applied. The caller must then stop the attempt's timer.
func (p *Proposer) begin(a *attempt, proposals []*batcher.Proposal) {
	a.timer.Start(func(since time.Time) time.Time {
		timing := &p.env.Timing
		left := min(p.router.AnswerDeadline(since).Sub(since), a.began.Add(timing.LongestWait()).Sub(since))
		return since.Add(max(left, timing.Answer))
	}, func() { abandon(proposals, env.ErrNoAnswer) })
	if p.router.Leader().IsKnown() {
		p.queue.Put(proposals...)
	} else {
		batcher.FailAll(proposals, errNoLeaderKnown)
	}
}

var errNoLeaderKnown = fmt.Errorf("%w: no leader", env.ErrNotApplied)

// abandon finishes the proposals that have no result yet.
func abandon(proposals []*batcher.Proposal, reason error) {
	for _, p := range proposals {
		if a, abandoned := p.Abandon(reason); abandoned {
			p.Done(p.Nth, a)
		}
	}
}

// try makes one attempt at a command and waits for its result.
func (p *Proposer) try(ctx context.Context, c command, began time.Time) (*attempt, batcher.Result) {
	a := &struct { // one allocation
		attempt
		proposal batcher.Proposal
		list     [1]*batcher.Proposal
	}{attempt: p.newAttempt(began)}
	results, proposals := make(chan batcher.Result, 1), append(a.list[:0], &a.proposal)
	c.fill(&a.proposal, 0, func(_ int, r batcher.Result) { results <- r })
	p.begin(&a.attempt, proposals)
	defer a.timer.Stop()
	select {
	case r := <-results:
		return &a.attempt, r
	case <-ctx.Done():
		abandon(proposals, ctx.Err())
		return &a.attempt, <-results
	}
}

// complete goes on from the first attempt and its result until the command is applied. The table may apply
// a command in parts, if it releases very many holds.
func (p *Proposer) complete(ctx context.Context, c command, first *attempt, result batcher.Result) batcher.Result {
	var count uint32 // of the holds that earlier parts have released
	for ; ; first, result = p.try(ctx, c, time.Now()) {
		switch a := p.retry(ctx, c, first, result); {
		case a.Err != nil && count > 0:
			return batcher.Result{Err: fmt.Errorf("%w: %d holds were ended: %v", env.ErrOutcomeUnknown, count, a.Err)}
		case a.Err != nil, !a.Result.More && count == 0:
			return a
		case !a.Result.More:
			whole := *a.Result
			whole.Count += count
			a.Result = &whole
			return a
		default:
			count += a.Result.Count
		}
	}
}

// retry makes further attempts after last, whose result is a, while that is safe and there is hope for
// a leader.
func (p *Proposer) retry(ctx context.Context, c command, last *attempt, a batcher.Result) batcher.Result {
	var unknown error   // of an attempt that may have been applied
	since := last.began // the wait for a leader counts from here
	for ; ; last, a = p.try(ctx, c, last.began) {
		switch {
		case a.Err == nil, !mayRepeat(c.Command, a.Err) && unknown == nil:
			return a
		case errors.Is(a.Err, env.ErrOutcomeUnknown):
			unknown, since = a.Err, time.Now()
		case errors.Is(a.Err, env.ErrNotInLog), since.Equal(last.began) && !errors.Is(a.Err, env.ErrNoAnswer):
			since = time.Now() // a slow leader may have held the command back for long before it refused it
		}
		limit := p.env.Timing.LongestWait()
		if unknown != nil && !p.router.IsElecting() {
			limit = min(limit, p.env.Timing.Resend)
		}
		err := p.env.Pause(ctx, last.leaderChanged)
		switch now := time.Now(); {
		case err == nil && now.Before(p.router.LeaderDeadline(since)) && now.Sub(last.began) < limit:
			continue
		case unknown != nil:
			return batcher.Result{Err: unknown}
		case errors.Is(err, env.ErrShuttingDown):
			return batcher.Result{Err: err}
		case errors.Is(a.Err, env.ErrNoAnswer) && p.router.Leader().IsKnown():
			err = env.ErrStalled
		}
		return batcher.Result{Err: errors.Join(fmt.Errorf("%w: %w", env.ErrNoLeader, a.Err), err)}
	}
}

// mayRepeat reports whether an attempt has failed in a way that makes another one useful and safe.
func mayRepeat(cmd *gate.Command, err error) bool {
	if errors.Is(err, env.ErrOutcomeUnknown) {
		return isIdempotent(cmd)
	}
	return errors.Is(err, env.ErrNotApplied)
}

// isIdempotent reports whether it does no harm to apply a command twice.
func isIdempotent(cmd *gate.Command) bool {
	if release, ok := cmd.Op.(*gate.Release); ok && release.Close {
		return false // its stored reply goes with the session
	}
	acquire, ok := cmd.Op.(*gate.Acquire)
	return !cmd.Session.IsZero() && cmd.Seq > 0 || ok && acquire.Resume != 0
}
