package client

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"lockd/api"
	"lockd/internal/chans"
)

// Campaign waits for the lock on ref and calls lead while it holds it. If the lock is lost, Campaign
// waits for lead to return, and campaigns again. It also outlasts outages of the cluster.
//
// The context of lead ends when the lock is lost, when ctx is done and when the client is closed; lead
// must then return soon. Campaign releases the guard after that, so that the next leader starts at once.
//
// Campaign returns the result of lead if lead returns while it has the lock. Otherwise it returns an
// error of Lock, such as the one of ctx or ErrForbidden. Reason tells observers who leads.
//
// Each term has the outcome that WithLock would record for lead (rule 29), but a cancelled term reports no error.
// The TTL is 15 s, unless Config.TTL or the TTL option sets another.
func (c *Client) Campaign(
	ctx context.Context, ref string, lead func(context.Context, *Guard) error, opts ...Option,
) error {
	if lead == nil {
		return invalid("Campaign needs a function that leads")
	}
	opts = append(slices.Clip(opts), func(r *lockRequest) {
		if !r.hasTTL && c.config.TTL == 0 {
			r.ttl = electionTTL
		}
	})
	for {
		guard, err := c.enterBlock(ctx, ref, opts)
		if err == nil {
			var lost bool
			if lost, err = c.serveTerm(ctx, guard, lead); !lost {
				return err
			}
		} else if !errors.Is(err, ErrFrozen) {
			return err
		}
		if err := sleep(ctx, jitter(campaignPause)); err != nil {
			return err
		}
	}
}

// serveTerm calls lead and releases the guard, also after a panic.
func (c *Client) serveTerm(
	ctx context.Context, guard *Guard, lead func(context.Context, *Guard) error,
) (lost bool, err error) {
	err = runBlock(ctx, guard, lead, func(r report) {
		if r.failure.Unfinished { // a cancellation is how a term usually ends, so the next leader is not warned
			r = report{kind: reportUnclaimed}
		}
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
		defer cancel()
		_ = c.leaveBlock(cleanup, guard, r) // it continues in the background
	})
	if cause := guard.Err(); errors.Is(cause, ErrClosed) {
		return false, cause
	}
	return errors.Is(guard.Err(), ErrLost), err
}

// Observe yields who holds ref exclusively, such as the leader of a Campaign: first the present holder,
// and then each time that it changes. It yields nil while there is none. A holder that comes and goes
// between two reads is left out, and a holder may have lost the lock by the time it is yielded.
//
// Observe outlasts outages of the cluster. If it must stop, it yields an error as the last value: the
// one of ctx, ErrClosed or a refusal.
func (c *Client) Observe(ctx context.Context, ref string) iter.Seq2[*api.Hold, error] {
	return func(yield func(*api.Hold, error) bool) {
		ctx, stop := merge(ctx, c.ctx)
		var watching sync.WaitGroup
		defer watching.Wait()
		defer stop()
		changed := make(chan struct{}, 1)
		var last *api.Hold
		for first := true; ; first = false {
			state, err := c.LockGet(ctx, ref, Most(1))
			if err != nil {
				yield(nil, err)
				return
			}
			if first {
				watching.Go(func() { c.watchRef(ctx, state.Ref, changed) })
			}
			holder := exclusiveHolder(state)
			if (first || tokenOf(holder) != tokenOf(last)) && !yield(holder, nil) {
				return
			}
			last = holder
			select {
			case <-changed:
			case <-time.After(observePoll):
			case <-ctx.Done():
				yield(nil, ended(ctx))
				return
			}
		}
	}
}

// watchRef signals changed whenever the holder of ref may have changed, until ctx is done.
func (c *Client) watchRef(ctx context.Context, ref string, changed chan<- struct{}) {
	signal := func() { chans.TrySend(changed, struct{}{}) }
	onEvent := func(e Event, _ error) bool {
		if e.Ref == ref && e.Kind != api.EventQueued && e.Kind != api.EventLeft {
			signal()
		}
		return true
	}
	for {
		s := &subscription{c: c, filter: EventFilter{Prefix: ref}, yield: onEvent, onConnect: signal}
		for s.connect(ctx) == nil && ctx.Err() == nil {
		}
		if sleep(ctx, observePoll) != nil {
			return
		}
	}
}

func exclusiveHolder(state *api.LockState) *api.Hold {
	if h := state.Holders; len(h) > 0 && h[0].RunID != "" && h[0].Mode == api.Exclusive {
		return &h[0]
	}
	return nil
}

func tokenOf(h *api.Hold) uint64 {
	if h == nil {
		return 0
	}
	return h.Token
}
