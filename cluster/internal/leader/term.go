package leader

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/compare"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/readindex"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Config names the parts of a node that a leader works with.
type Config struct {
	Peers   *rpc.Client
	Tables  *compare.Checker
	Tracker *batcher.Tracker
	// ClientURL is where this node serves clients.
	ClientURL string
	// RequireTokens says that a cluster which this node founds requires authentication.
	RequireTokens bool
	// Committed is told how long a batch of commands took to be committed and applied.
	Committed func(commands int, took time.Duration)
}

// Term is what this node keeps in memory while it leads. Any goroutine may call its methods.
type Term struct {
	env     *env.Env
	replica *replica.Replica
	config  Config
	number  uint64
	// leading is done once resign was called.
	leading context.Context
	resign  context.CancelFunc
	// ready is set once the table contains every entry of earlier terms.
	ready atomic.Bool
	// handsOver is set once a slow disk has made this node ask another to lead.
	handsOver atomic.Bool
	// mayTransfer is closed once the timers have run for minTermTime from where the last leader's stopped.
	mayTransfer chan struct{}
	// surveyed is closed once each member that is alive has answered.
	surveyed chan struct{}
	// membersChanged holds a value when the registry of members has changed.
	membersChanged chan struct{}

	readIndex *readindex.Confirmer
	progress  progress
	timers    *timers
	// waits gets the final results of the requests that are queued in this term.
	waits      *batcher.Registry
	admission  admission
	goroutines sync.WaitGroup
}

// Number returns raft's number of the term.
func (t *Term) Number() uint64 { return t.number }

// Progress returns what is known of another member, and whether it can acknowledge the next entry.
func (t *Term) Progress(member raft.ServerID) (known Progress, works bool) {
	return t.progress.of(member), t.progress.works(member)
}

// HasQuorum reports whether a majority of the voters works, if this node does.
func (t *Term) HasQuorum() bool {
	voters := t.replica.Voters()
	lame := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool {
		return id == t.env.ID || t.progress.works(id)
	})
	return 2*len(lame) < len(voters)
}

// IsReady reports whether the term serves requests. Until then, it must be given none.
func (t *Term) IsReady() bool { return t.ready.Load() }

// An Entry is a batch that raft has taken.
type Entry struct {
	term   *Term
	batch  *batcher.Batch
	future raft.ApplyFuture
	began  time.Time
}

// Append appends the commands of a batch to the log as one entry, except those that it refuses. It
// returns when raft has taken the entry, so that entries keep their order. The caller must then Await
// the entry. If all commands were refused, Append releases the batch and returns false.
func (t *Term) Append(b *batcher.Batch) (_ Entry, appended bool) {
	log, clock := t.replica, t.env.Clock
	log.LockLog()
	defer log.UnlockLog()
	if t.admission.admit(b); len(b.Proposals) == 0 {
		b.Release()
		return Entry{}, false
	}
	t.config.Tracker.Track(b, t.number)
	batch := b.Proposals
	entry := fsm.Batch{Time: t.env.ClusterClock.Wall(), Term: t.number, Commands: make([][]byte, len(batch))}
	commands, size := make([]*gate.Command, len(batch)), 2*(binary.MaxVarintLen64+2)
	for i, p := range batch {
		entry.Commands[i], commands[i] = p.Encoded, p.Command
		size += len(p.Encoded) + binary.MaxVarintLen32 + 1
		entry.Spans = batcher.AppendTag(entry.Spans, p.Tag)
	}
	began := clock()
	data := fsm.AppendBatch(make([]byte, 0, size+len(entry.Spans)*usualSpanBytes), &entry)
	log.Expect(data, commands)
	return Entry{term: t, batch: b, future: log.Append(data), began: began}, true
}

// Await waits until the entry is applied, releases its batch and finishes the proposals. After an error,
// as from replica.Await, the caller must finish them. An entry that was applied in another term fails: its
// queued requests are not in this term's registry.
func (e Entry) Await() error {
	t, batch := e.term, e.batch.Proposals
	applied, err := replica.Await(e.future)
	if err == nil && applied.Term != t.number {
		err = fmt.Errorf("%w: applied in term %d, proposed in %d", env.ErrOutcomeUnknown, applied.Term, t.number)
	}
	e.batch.Release()
	if err != nil {
		return err
	}
	e.batch.Forget()
	t.config.Committed(len(batch), t.env.Clock().Sub(e.began))
	if len(applied.Outcomes) != len(batch) {
		panic(fmt.Sprintf("cluster: entry %d has %d outcomes of %d commands",
			applied.Index, len(applied.Outcomes), len(batch)))
	}
	for i, p := range batch {
		p.Finish(batcher.Result{Result: &applied.Outcomes[i].Result, Index: applied.Index, Waits: t.waits})
	}
	return nil
}

// applied is called with what an entry of this term did, on the goroutine that applies the log.
func (t *Term) applied(a *fsm.Applied) {
	setsTimers := false
	for i := range a.Outcomes {
		outcome := &a.Outcomes[i]
		setsTimers = setsTimers || len(outcome.Timers) > 0
		if outcome.Result.Code == gate.Queued {
			t.waits.Reserve(outcome.Result.Request)
		}
		for j := range outcome.EndedRequests {
			result := outcome.EndedRequests[j].Result
			t.waits.Trigger(outcome.EndedRequests[j].Request, batcher.Result{Result: &result, Index: a.Index})
		}
	}
	if setsTimers {
		t.timers.set(a)
	}
}

// Waiting returns the number of queued requests whose final result the term will pass on.
func (t *Term) Waiting() int { return t.waits.Len() }

// Read runs a query linearizably.
func (t *Term) Read(ctx context.Context, request replica.ReadRequest) (replica.ReadResponse, error) {
	if err := t.confirm(ctx, env.Unreserved(MaxConfirmations)); err != nil {
		return replica.ReadResponse{}, err
	}
	return t.replica.Read(ctx, request, t.TTLLeft)
}

// ReadAll is Read for several queries. Like replica.Replica.ReadAll, it may leave out the last ones.
func (t *Term) ReadAll(ctx context.Context, requests []replica.ReadRequest) ([]replica.ReadResponse, error) {
	if err := t.confirm(ctx, env.Unreserved(MaxConfirmations)); err != nil {
		return nil, err
	}
	return t.replica.ReadAll(ctx, requests, t.TTLLeft)
}

// Refusal returns the table's refusal of an acquire, which must be RefusableByRead. It changes nothing,
// so it needs no log entry. If the command must go through the log, the error is ErrNotApplied.
func (t *Term) Refusal(ctx context.Context, cmd *gate.Command) (batcher.Result, error) {
	if t.confirm(ctx, env.Unreserved(MaxConfirmations)) == nil {
		view, index := t.replica.View()
		if result, refused := view.Refusal(cmd); refused {
			return batcher.Result{Result: &result, Index: index}, nil
		}
	}
	return batcher.Result{}, env.ErrNotApplied
}

// confirm returns nil once it is certain that this node led when confirm was called, and that the table
// contains every entry that was committed then. It fails if mostWaiting calls wait for that already.
func (t *Term) confirm(ctx context.Context, mostWaiting int) error {
	committed := t.replica.ReadIndex()
	switch err := t.readIndex.Confirm(ctx, mostWaiting); {
	case errors.Is(err, readindex.ErrLeadershipLost):
		return fmt.Errorf("%w: %w", env.ErrNotApplied, err)
	case errors.Is(err, readindex.ErrOverloaded):
		return fmt.Errorf("%w: %w", env.ErrOverloaded, err)
	case err != nil:
		return err
	}
	select {
	case <-t.replica.WaitApplied(committed):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// ConfirmedUntil returns the latest time at which a quorum is known to have followed this node.
func (t *Term) ConfirmedUntil() time.Time { return t.readIndex.ConfirmedUntil() }

// Fence refuses the commands of another node up to the tag last from now on, and records that in the log.
func (t *Term) Fence(term uint64, last batcher.Tag) error {
	r := t.replica
	if term != t.number {
		return env.ErrNotApplied
	}
	r.LockLog()
	err := t.admission.fence(last)
	r.UnlockLog()
	if err == nil {
		_, err = r.Commit(&fsm.Batch{Term: term, Spans: batcher.Fence(last)})
	}
	return err
}

// ReportShortage has the leader refuse what would add to the table, for ShortageLasts.
func (t *Term) ReportShortage(s Shortage) { t.admission.report(s) }

// Go runs work on a goroutine for which the next term waits.
func (t *Term) Go(work func()) { t.goroutines.Go(work) }
