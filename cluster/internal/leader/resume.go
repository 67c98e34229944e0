package leader

import (
	"context"
	"slices"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rpc"
	"lockd/cluster/timekeeper"
	"lockd/gate"
	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// remainingTimers is what was left of the timers when a node stopped leading.
type remainingTimers struct {
	term   uint64
	timers []timekeeper.Remaining
	// seen is the highest restart of a session that the timers include.
	seen uint64
	// stopped is when the node stopped leading. It is not sent.
	stopped time.Time
}

// timersPage asks for up to MaxTimersAsked of the timers of term, from first on.
type timersPage struct{ term, first uint64 }

// askTimers asks a former leader for a part of its remainingTimers.
var askTimers = rpc.Method[timersPage, remainingTimers]{
	Kind: rpc.KindTimers,
	Request: rpc.Codec[timersPage]{
		Append: func(b []byte, p timersPage) []byte { return rpc.AppendNumbers(b, p.term, p.first) },
		Decode: func(d *rpc.Decoder) timersPage { return timersPage{d.Number(), d.Number()} },
	},
	Response: rpc.Codec[remainingTimers]{
		Append: func(b []byte, r remainingTimers) []byte {
			b = rpc.AppendNumbers(b, r.seen)
			for _, t := range r.timers {
				b = rpc.AppendNumbers(append(b, byte(t.Kind)), t.ID, uint64(t.Left))
			}
			return b
		},
		Decode: func(d *rpc.Decoder) (r remainingTimers) {
			for r.seen = d.Number(); d.More(); {
				kind, id, left := gate.TimerKind(d.Byte()), d.Number(), time.Duration(d.Number())
				r.timers = append(r.timers, timekeeper.Remaining{Kind: kind, ID: id, Left: left})
			}
			return r
		},
	},
}

// from returns up to MaxTimersAsked of the timers, beginning with first. Windows have kept running
// until now, even without a leader.
func (r remainingTimers) from(first uint64, now time.Time) remainingTimers {
	r.timers = r.timers[min(first, uint64(len(r.timers))):]
	r.timers = slices.Clone(r.timers[:min(len(r.timers), MaxTimersAsked)])
	for i, timer := range r.timers {
		if timer.Kind == gate.MinHold {
			r.timers[i].Left = max(0, timer.Left-now.Sub(r.stopped))
		}
	}
	return r
}

// stop returns what is left of the timers, nil if they never started. The term must be over, so that
// renew fails.
func (t *timers) stop() *remainingTimers {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.keeper == nil {
		return nil
	}
	r := &remainingTimers{term: t.term, stopped: t.env.Clock()}
	r.timers, r.seen = t.keeper.Remaining(r.stopped)
	return r
}

// resumeTimers asks the last leader how much was left of its timers. Otherwise a client
// could have leadership transferred in a loop, and nothing would ever expire.
//
// The response is safe to use, whatever has become of that leader: it acknowledges a keepalive only if a
// quorum still followed it after the keepalive had arrived. That quorum elected this node before this
// node asked, so the response includes every keepalive that was, or will be, acknowledged.
func (l *Leadership) resumeTimers(t *timers) {
	latest := t.replica.LatestTerm()
	if latest.Number != t.term || latest.Previous == nil {
		return
	}
	ctx, cancel := context.WithTimeout(t.leading, t.env.Timing.Answer)
	defer cancel()
	for previous, first := latest.Previous, uint64(0); ; first += MaxTimersAsked {
		r, err := l.askRemaining(ctx, raft.ServerID(previous.Leader), timersPage{previous.Number, first})
		if err != nil {
			t.env.Logger.Info(
				"timers restart with their full duration: the previous leader did not report their remaining time",
				"leader", previous.Leader, "term", previous.Number, "error", err)
			return
		}
		t.mu.Lock()
		t.keeper.Resume(r.timers, r.seen, t.env.Clock())
		t.mu.Unlock()
		if len(r.timers) < MaxTimersAsked {
			return
		}
	}
}

func (l *Leadership) askRemaining(ctx context.Context, leader raft.ServerID, p timersPage) (remainingTimers, error) {
	if leader == l.env.ID {
		return l.remaining(ctx, p)
	}
	return askTimers.Call(ctx, l.config.Peers, leader, p)
}

// remaining returns what was left of the timers when this node stopped leading in the term that is asked
// for. It waits until this node has learned that it lost that term.
func (l *Leadership) remaining(ctx context.Context, p timersPage) (remainingTimers, error) {
	for {
		changed := l.replica.LeaderChanged()
		current, former := l.Current(), l.former.Load()
		if former != nil && former.term == p.term {
			return former.from(p.first, l.env.Clock()), nil
		}
		if current == nil || current.number != p.term {
			return remainingTimers{}, env.ErrNotApplied
		}
		if !chans.Await(ctx, changed) {
			return remainingTimers{}, env.ErrNotApplied
		}
	}
}
