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

// reduce orders the request of the claim among p.holders, or sets p.cycle.
func (p *placing) reduce(c claim) {
	remaining := make([]claim, 0, len(p.holders)+1)
	stuck := map[Owner]bool{p.run: true}
	for _, r := range p.holders {
		remaining, stuck[r.Owner()] = append(remaining, p.state.claimOf(r)), true
	}
	remaining = append(remaining, c)
	stays := func(h *Hold) bool {
		p.left.spend(1)
		return stuck[h.Owner()] && !p.state.isDisowned(h.Session)
	}
	var order []Owner
	for before := -1; len(order) > before; {
		before = len(order)
		remaining = slices.DeleteFunc(remaining, func(x claim) bool {
			if !p.left.spend(len(x.Wants)+p.state.ownBelow(x)) || !p.state.couldBeGranted(x, stays, math.MaxInt) {
				return false
			}
			order, stuck[x.Owner()] = append(order, x.Owner()), false
			return true
		})
	}
	if stuck[p.run] && !p.isTooLarge() {
		among := placing{state: p.state, run: p.run, turn: p.turn, left: p.left, stuck: stuck}
		among.cameFrom = make(map[Owner]edge)
		among.findHolders(c)
		p.cycle = among.cycle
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
