package expiry

import (
	"context"
	"time"

	"lockd/cluster/internal/rpc"
	"lockd/cluster/timekeeper"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Remaining is what was left of the timers when a node stopped leading.
type Remaining struct {
	Term   uint64
	timers []timekeeper.Remaining
	// seen is the highest restart of a session that the timers include.
	seen uint64
}

// Page asks for up to MaxAsked of the timers of Term, from First on.
type Page struct{ Term, First uint64 }

// AskRemaining asks a former leader for a part of its Remaining.
var AskRemaining = rpc.Method[Page, Remaining]{
	Kind: rpc.KindTimers,
	Request: rpc.Codec[Page]{
		Append: func(b []byte, p Page) []byte { return rpc.AppendNumbers(b, p.Term, p.First) },
		Decode: func(d *rpc.Decoder) Page { return Page{d.Number(), d.Number()} },
	},
	Response: rpc.Codec[Remaining]{
		Append: func(b []byte, r Remaining) []byte {
			b = rpc.AppendNumbers(b, r.seen)
			for _, t := range r.timers {
				b = rpc.AppendNumbers(append(b, byte(t.Kind)), t.ID, uint64(t.Left))
			}
			return b
		},
		Decode: func(d *rpc.Decoder) (r Remaining) {
			for r.seen = d.Number(); d.More(); {
				kind, id, left := gate.TimerKind(d.Byte()), d.Number(), time.Duration(d.Number())
				r.timers = append(r.timers, timekeeper.Remaining{Kind: kind, ID: id, Left: left})
			}
			return r
		},
	},
}

// From returns up to MaxAsked of the timers, beginning with first.
func (r Remaining) From(first uint64) Remaining {
	r.timers = r.timers[min(first, uint64(len(r.timers))):]
	r.timers = r.timers[:min(len(r.timers), MaxAsked)]
	return r
}

// Stop returns what is left of the timers, nil if they never started. The term must be over, so that
// Renew fails.
func (t *Timers) Stop() *Remaining {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.keeper == nil {
		return nil
	}
	r := &Remaining{Term: t.term}
	r.timers, r.seen = t.keeper.Remaining(t.env.Clock())
	return r
}

// Resume uses ask to learn from the last leader how much was left of its timers. Otherwise a client
// could have leadership transferred in a loop, and nothing would ever expire.
//
// The response is safe to use, whatever has become of that leader: it acknowledges a keepalive only if a
// quorum still followed it after the keepalive had arrived. That quorum elected this node before this
// node asked, so the response includes every keepalive that was, or will be, acknowledged.
func (t *Timers) Resume(ask func(ctx context.Context, leader raft.ServerID, p Page) (Remaining, error)) {
	latest := t.replica.LatestTerm()
	if latest.Number != t.term || latest.Previous == nil {
		return
	}
	ctx, cancel := context.WithTimeout(t.leading, t.env.Timing.Answer)
	defer cancel()
	for previous, first := latest.Previous, uint64(0); ; first += MaxAsked {
		r, err := ask(ctx, raft.ServerID(previous.Leader), Page{previous.Number, first})
		if err != nil {
			t.env.Logger.Info(
				"timers start again with their full time: the last leader did not say what was left of them",
				"leader", previous.Leader, "term", previous.Number, "error", err)
			return
		}
		t.mu.Lock()
		t.keeper.Resume(r.timers, r.seen, t.env.Clock())
		t.mu.Unlock()
		if len(r.timers) < MaxAsked {
			return
		}
	}
}
