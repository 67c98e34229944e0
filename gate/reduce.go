package gate

import (
	"math"
	"slices"
)

// Two runs may wait for each other's holds and still finish, if one of them can take another name of its
// pool, or the slot of a third run. Graph reduction tells that from a deadlock (Holt, "Some Deadlock Properties
// of Computer Systems", 1972): take out each request that could be granted if only the remaining runs kept
// their holds, until none can be taken out. What remains can never be granted. The order of taking out is one in
// which the queue cannot deadlock, because each request needs only the holds of runs that stand ahead of it.

// demand is a claim that reduce has not taken out yet.
type demand struct {
	claim
	// names has what the last look at each want has found.
	names []opening
}

// reduce orders the request of the claim among p.holders, or sets p.cycle.
func (p *placing) reduce(c claim) {
	remaining := make([]demand, 0, len(p.holders)+1)
	stuck := map[Owner]bool{p.run: true}
	for _, r := range p.holders {
		x := p.state.claimOf(r)
		remaining = append(remaining, demand{x, make([]opening, len(x.Wants))})
		stuck[r.Owner()] = true
	}
	remaining = append(remaining, demand{c, make([]opening, len(c.Wants))})
	var order []Owner
	for before := -1; len(order) > before; {
		before = len(order)
		remaining = slices.DeleteFunc(remaining, func(x demand) bool {
			if could := p.couldGo(x, stuck); !could {
				return false
			}
			order = append(order, x.Owner())
			stuck[x.Owner()] = false
			return true
		})
	}
	if stuck[p.run] && !p.isTooLarge() {
		p.cycle = p.cycleAmong(stuck, c)
	}
	for _, x := range remaining { // they wait for a cycle that was there before
		order = append(order, x.Owner())
	}
	p.holders = nil
	list := &p.holders
	for _, run := range order {
		if run == p.run {
			list = &p.behind
		} else {
			*list = append(*list, p.state.requestOf(run))
		}
	}
}

// couldGo reports whether a claim would get enough names if only the stuck runs kept their holds.
func (p *placing) couldGo(x demand, stuck map[Owner]bool) bool {
	p.budget.chargeReduction(x.claim)
	if p.budget.isSpent() {
		return false
	}
	stays := func(h *Hold) bool {
		p.budget.chargeKnownHold()
		return stuck[h.Owner()] && !p.state.isDisowned(h.Session)
	}
	open := 0
	for i, last := range x.names {
		isStillBlocked := last.blocker != nil && stuck[last.blocker.Owner()]
		isKnown := last.isOpen || isStillBlocked
		if !isKnown || !p.budget.paysOnce() {
			x.names[i] = p.state.openingOf(x.claim, i, stays, math.MaxInt)
		}
		if x.names[i].isOpen {
			open++
		}
	}
	return open >= x.needs()
}

// cycleAmong returns a cycle that leads from the claim through stuck runs alone, or nil.
func (p *placing) cycleAmong(stuck map[Owner]bool, c claim) []*Hold {
	among := placing{state: p.state, run: p.run, turn: p.turn, budget: p.budget.forSecondPass(), stuck: stuck}
	among.cameFrom = make(map[Owner]edge)
	among.findHolders(c)
	return among.cycle
}
