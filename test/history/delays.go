package history

import (
	"fmt"
	"slices"
	"time"
)

// weaker describes the downgrade of a hold.
type weaker struct {
	// kept is the mode and scope after the downgrade.
	kept Want
	// The downgrade was applied between weakFrom and weakBy. weakIndex is its exact index, or zero.
	weakFrom, weakBy int64
	weakIndex        uint64
}

var unweakened = weaker{weakFrom: Never, weakBy: Never}

// weaken adds a downgrade to a hold. The histories have at most one for each hold.
func (r *replay) weaken(g *hold, op Op) {
	if op.Outcome == OK && op.Wants[0].Token != g.want.Token {
		r.violated(Tokens, "a downgrade changed it", g.grant, op)
	}
	g.kept, g.weakFrom = op.Wants[0], op.Start
	if op.Outcome == OK {
		g.weakBy = op.End
		if op.Exact {
			g.weakIndex = op.Index
		}
	}
}

// mayBeWeak reports whether the downgrade may have been applied by index and time t.
func (g *hold) mayBeWeak(index uint64, t int64) bool {
	if g.weakIndex != 0 {
		return index == 0 || g.weakIndex <= index
	}
	return g.weakFrom <= t
}

// wantAt returns the weakest mode and scope that the hold may have had at index and time t.
func (g *hold) wantAt(index uint64, t int64) Want {
	if g.mayBeWeak(index, t) {
		return g.kept
	}
	return g.want
}

// checkMode checks the mode and scope that a read shows.
func (r *replay) checkMode(h Holder, g *hold, op Op) {
	if h.Name.IsKey() {
		return
	}
	strong := h.Shared == g.want.Shared && h.Tree == g.want.Tree
	weak := h.Shared == g.kept.Shared && h.Tree == g.kept.Tree
	switch {
	case strong && g.weakBy < op.Start:
		r.violated(StaleRead, h.Run+" is shown as before its downgrade", g.grant, op)
	case !strong && !(weak && g.mayBeWeak(op.Index, op.End)):
		r.violated(Phantom, h.Run+" is shown with another mode", g.grant, op)
	}
}

// blocks reports whether the hold may have caused the refusal of an acquire.
func (g *hold) blocks(op Op) bool {
	held := g.want
	if g.weakBy < op.Start {
		held = g.kept
	}
	return held.Name == "" || slices.ContainsFunc(op.Wants, func(w Want) bool { return conflict(held, w) })
}

// delay returns the lock delay that certainly follows if the session expires or the hold is broken. It returns zero if the
// hold may have been downgraded.
func (g *hold) delay() int64 {
	if g.weakFrom != Never || g.want.Shared && !g.want.Name.IsKey() && g.grant.Limit == 0 {
		return 0
	}
	return int64(g.grant.Delay)
}

// freeAfter returns the earliest time at which the name is free if op ended the hold.
func (g *hold) freeAfter(op Op) int64 {
	if op.Kind == Break {
		return op.Start + g.delay()
	}
	return op.Start
}

// wallError is how much a new leader may shorten a window on one machine: the log has whole milliseconds.
const wallError = time.Millisecond

// windowEnd returns the earliest end of the window of an acquire, or zero if it has none.
func (o *Op) windowEnd() int64 {
	if o.MinHold == 0 {
		return 0
	}
	return o.Start + int64(o.MinHold-wallError)
}

// checkLockDelay checks a closed name that an answer shows.
func (r *replay) checkLockDelay(h Holder, op Op) {
	i := slices.IndexFunc(r.holds, func(g *hold) bool { return g.want.Token == h.Token })
	if i < 0 {
		unanswered := func(op Op) bool { return op.Kind == Acquire && op.Outcome == Unknown && op.Delay+op.MinHold > 0 }
		if !slices.ContainsFunc(r.ops, unanswered) {
			r.violated(Phantom, fmt.Sprintf("a lock delay of token %d", h.Token), op)
		}
		return
	}
	switch g := r.holds[i]; {
	case g.grant.Delay == 0 && g.grant.MinHold == 0 && (!g.grant.isInSession() || !g.mayBeBroken): // rule 33
		r.violated(Phantom, "a lock delay that its session does not have", g.grant, op)
	case g.certain && !g.broken && g.grant.MinHold == 0:
		r.violated(Phantom, "a lock delay after a release", g.grant, op)
	case !g.mayBeOver(op.Index, op.End):
		r.violated(LostHold, "its lock delay has begun", g.grant, op)
	}
}

// checkLockDelays checks that no other run gets a conflicting hold before the earliest end of a lock delay or a
// window, and that reads show the closed name.
func (r *replay) checkLockDelays() {
	for _, g := range r.holds {
		if g.delay() == 0 && g.grant.MinHold == 0 || g.grant.Outcome != OK {
			continue
		}
		rule := Delay
		if g.free == g.grant.windowEnd() {
			rule = Window
		}
		for _, o := range r.holds {
			if o.want.Token > g.want.Token && o.grant.End < g.free && o.grant.Run != g.grant.Run && conflict(o.want, g.want) && r.exceedsLimit(o) {
				r.violated(rule, fmt.Sprintf("%v after %v", o.want, g.want), g.grant, o.grant)
			}
		}
		for _, op := range r.ops {
			if op.Kind == Read && op.Outcome == OK && op.Wants[0].Name == g.want.Name && g.grant.End < op.Start && op.End < g.free &&
				!slices.ContainsFunc(op.Holders, func(h Holder) bool { return h.Token == g.want.Token }) {
				r.violated(rule, "it is not shown", g.grant, op)
			}
		}
	}
}

// exceedsLimit reports whether the key had no free slot for the grant.
func (r *replay) exceedsLimit(o *hold) bool {
	if !o.want.Name.IsKey() || o.grant.Limit <= 1 {
		return true
	}
	taken := 0
	for _, g := range r.holds {
		if g.want.Token < o.want.Token && g.grant.Outcome == OK && g.free > o.grant.End {
			taken++
		}
	}
	return taken >= o.grant.Limit
}
