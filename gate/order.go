package gate

import (
	"cmp"
	"math"
	"slices"
)

// Requests stand in one queue (rule 5). A request goes in the order in which it came,
// unless other requests wait for what its run holds: then it goes in the turn of the
// first of these, and ahead of them. The run can finish then and let them have it. This is
// priority inheritance (Sha, Rajkumar and Lehoczky, "Priority Inheritance Protocols", 1990).
//
// It follows that a request never waits for a hold of a run whose own request stands
// behind it. So the queue cannot deadlock, and a request is grantable as soon as no hold
// and no earlier request is in its way. Only runs that wait for each other's holds can
// deadlock, and lineUp refuses the request that would be the last of them (rule 6). The
// algorithm is that of a topological order that is kept up to date: only requests that
// stand between the two ends of a new edge are looked at (Pearce and Kelly, "A Dynamic
// Topological Sort Algorithm for Directed Acyclic Graphs", 2006).
//
// The turns of hotfixes (rule 25) come before all others, and then those of requests that go first (rule 23).
// Such a request, too, lets the runs whose holds it waits for go ahead of it.
//
// A request for a pool, or for room at a reference, may wait for a hold and yet get by without it. The search
// follows these edges, too. If it then finds a cycle, reduce.go decides.

// Place is where a request stands in the queue.
type Place struct {
	// Turn is the Number of the request in whose turn this one goes, mostly its own. Its highest bits are
	// the class of the turn.
	Turn uint64
	// Ahead is zero for the request whose turn it is. Of the others that go in this turn,
	// the one with the highest Ahead goes first.
	Ahead uint64
}

// The classes of turns. An ordinary turn has none.
const (
	hotfixClass = 1 << 61
	firstClass  = 1 << 60
)

// atTheEnd is the place of a request that is not in the queue yet.
var atTheEnd = Place{Turn: math.MaxUint64}

// frontOf returns the place before all requests that go in the turn.
func frontOf(turn uint64) Place { return Place{turn, math.MaxUint64} }

// nextTurnOf stands for a new turn at the end of a class, until lineUp gives it a number.
func nextTurnOf(class uint64) uint64 { return class | MaxToken }

// rankOf returns a number that rises from each turn to the next.
func rankOf(turn uint64) uint64 {
	if turn == 0 { // the zero place is before all others
		return 0
	}
	return turn ^ (hotfixClass | firstClass)
}

func earlierTurn(a, b uint64) uint64 {
	if rankOf(a) < rankOf(b) {
		return a
	}
	return b
}

func (p Place) compare(q Place) int {
	if p.Turn != q.Turn {
		return cmp.Compare(rankOf(p.Turn), rankOf(q.Turn))
	}
	return cmp.Compare(q.Ahead, p.Ahead)
}

func (p Place) before(q Place) bool { return p.compare(q) < 0 }

// ownTurn returns the turn in which a new request goes if no other waits for its run.
func (s *state) ownTurn(r *Request) uint64 {
	switch {
	case s.isHotfix(r):
		return nextTurnOf(hotfixClass)
	case r.goesFirst():
		return nextTurnOf(firstClass)
	}
	return atTheEnd.Turn
}

// inheritedTurn is turnOf for the run of a request and the runs around it (rule 28).
func (s *state) inheritedTurn(r *Request, search *searchBudget) (turn uint64, known bool) {
	turn = math.MaxUint64
	for run := range r.runAndOuterRuns {
		ofRun, known := s.turnOf(run, search)
		turn = earlierTurn(turn, ofRun)
		if !known {
			return turn, false
		}
	}
	return turn, true
}

// turnOf returns the earliest turn of the requests that wait for what the run holds, or
// math.MaxUint64 if there is none. known is false if that takes too long to find out.
func (s *state) turnOf(run Owner, search *searchBudget) (turn uint64, known bool) {
	turn = math.MaxUint64
	if s.requestsByNumber.Len() == 0 {
		return turn, true
	}
	for h := range s.holdsByRun.From(runKey{run: run}) {
		if h.Owner() != run {
			break
		}
		search.chargeWaitersOf(h)
		if search.isSpent() {
			return turn, false
		}
		first := s.firstWaitingFor(h, frontOf(turn))
		search.chargeLines(&first)
		if first.request != nil && !s.isDisowned(h.Session) {
			turn = earlierTurn(turn, first.request.Place.Turn)
		}
	}
	return turn, true
}

// firstWaitingFor finds the first request of another run that may have to wait for a hold. It may miss those that do
// not stand before end.
func (s *state) firstWaitingFor(h *Hold, end Place) earliest {
	first := earliest{except: h.Owner(), end: end}
	first.among(&s.requests[h.Name.Kind], h.strength())
	if h.Name.Kind == Reference {
		first.among(&s.parkable, h.strength()) // they may be parked
		first.at(&s.limited, h.Name.Text)
		hasLimit := s.lowestLimit(h.Name) > 0
		if hasLimit {
			first.at(&s.requests[Reference], h.Name.Text)
		}
		for _, index := range [...]*selectorIndex{&s.selectors, &s.parkedSelectors} {
			for l := range s.firstLinesAgainst(index, h.strength(), hasLimit, &first, true) {
				l.scan(first.consider)
			}
		}
	}
	return first
}

// placing says where a request would go in the queue.
type placing struct {
	state *state
	run   Owner
	turn  uint64
	// holders are the requests of this turn or a later one whose runs hold what the run
	// would wait for, directly or through other runs. They must go ahead of it.
	holders []*Request
	// behind are those of them that must go behind it nevertheless: see reduce.
	behind []*Request
	// cycle is set if the run would wait for itself. It has the holds for which one run after the
	// other waits; the last is the run's own.
	cycle []*Hold
	// cameFrom has the runs that were found, each with the edge that led to it.
	cameFrom map[Owner]edge
	// nested has the runs that were found because they are nested in one of cameFrom.
	nested map[Owner]bool
	budget *searchBudget
	// moves counts the names of the holders' requests.
	moves int
	// hasChoices says that the search has met a request that need not wait for every hold in its way. A cycle
	// may then be no deadlock, and only sets mayDeadlock.
	hasChoices, mayDeadlock bool
	// stuck is nil, or has the only runs that the search follows. A cycle among them is a deadlock.
	stuck map[Owner]bool
}

// edge says that a run waits for a hold.
type edge struct {
	waiting Owner
	hold    *Hold
}

// placingOf finds the place of a request that is not in the queue. undecided says that it
// takes too long.
func (s *state) placingOf(c claim, search *searchBudget) (p placing, undecided bool) {
	turn, known := s.inheritedTurn(c.Request, search)
	if c.Place == atTheEnd {
		turn = earlierTurn(turn, s.ownTurn(c.Request))
	}
	p = placing{state: s, budget: search, run: c.Owner(), turn: earlierTurn(turn, c.Place.Turn)}
	if !known || p.turn == math.MaxUint64 {
		return p, !known
	}
	p.cameFrom = make(map[Owner]edge)
	p.findHolders(c)
	slices.SortFunc(p.holders, func(a, b *Request) int { return a.Place.compare(b.Place) })
	if p.mayDeadlock && !p.isTooLarge() {
		p.reduce(c)
	}
	if p.cycle == nil && !p.isTooLarge() && s.has(outerRunsWait) {
		p.findNestedCycle(c)
	}
	return p, p.cycle == nil && p.isTooLarge()
}

func (p *placing) isTooLarge() bool { return p.budget.isSpent() || !p.budget.allowsMoving(p.moves) }

// findHolders searches breadth first.
func (p *placing) findHolders(c claim) {
	for next := 0; ; next++ {
		follow := func(h *Hold) bool { return p.follow(c.Owner(), h) }
		for i, w := range c.joinedWants {
			needsRoom := w.Name.Kind == Reference && p.state.needsRoom(c, i)
			p.hasChoices = p.hasChoices || needsRoom || c.hasChoice()
			goesOn := true
			if !c.has(i) {
				goesOn = p.state.blockingHolds(c.Request, w, follow)
			}
			if goesOn && needsRoom {
				goesOn = p.state.sharers(w.Name, follow)
			}
			if !goesOn {
				return
			}
		}
		if next == len(p.holders) {
			return
		}
		c = p.state.claimOf(p.holders[next])
		p.budget.chargeClaim(c)
		if p.budget.isSpent() {
			return
		}
	}
}

// follow notes that a waiting run waits for a hold of another. It returns false when the
// search is over.
func (p *placing) follow(waiting Owner, h *Hold) bool {
	holder := h.Owner()
	_, seen := p.cameFrom[holder]
	if seen {
		p.budget.chargeKnownHold()
	} else {
		p.budget.chargeHold()
	}
	if p.state.isDisowned(h.Session) { // it ends whatever its run waits for
		return !p.isTooLarge()
	}
	if p.stuck != nil && !p.stuck[holder] {
		return !p.isTooLarge()
	}
	if holder == p.run && p.hasChoices && p.stuck == nil {
		p.mayDeadlock = true
		return !p.isTooLarge()
	}
	if holder == p.run {
		p.cycle = []*Hold{h}
		for run := waiting; run != p.run; run = p.cameFrom[run].waiting {
			p.cycle = append(p.cycle, p.cameFrom[run].hold)
		}
		slices.Reverse(p.cycle)
		return false
	}
	if !seen && !h.isClosed() {
		p.cameFrom[holder] = edge{waiting, h}
		if r := p.state.requestOf(holder); r != nil && !p.nested[holder] {
			p.bringAhead(r)
		}
		if p.stuck == nil {
			p.state.requestsNestedIn(holder, p.followNested)
		}
	}
	return !p.isTooLarge()
}

// followNested is follow for the request of a run that is nested in a holder. The holder may finish without it, so
// findNestedCycle decides whether a cycle through it is a deadlock.
func (p *placing) followNested(r *Request) bool {
	p.budget.chargeKnownHold()
	_, isHolder := p.cameFrom[r.Owner()]
	if !isHolder && !p.nested[r.Owner()] && r.Owner() != p.run {
		if p.nested == nil {
			p.nested = make(map[Owner]bool)
		}
		p.nested[r.Owner()] = true
		p.hasChoices = true
		p.bringAhead(r)
	}
	return !p.isTooLarge()
}

// bringAhead adds r to p.holders. Requests of earlier turns are ahead already, and so is all that they wait for.
func (p *placing) bringAhead(r *Request) {
	if !r.Place.before(frontOf(p.turn)) {
		p.holders = append(p.holders, r)
		p.moves += len(r.Wants)
		p.budget.chargeMove(r)
	}
}

// cycleRuns returns the runs of the cycle, if there is one. hidden says that it leads through a
// hold that the run's user may not see; runs is nil then.
func (p *placing) cycleRuns() (runs []string, hidden bool) {
	if p.cycle == nil {
		return nil, false
	}
	runs = []string{p.run.Run}
	for _, h := range p.cycle {
		if h.User != p.run.User && !p.state.policy.Sees(p.run.User, h.strength()) {
			return nil, true
		}
		runs = append(runs, h.Run)
	}
	return shortened(runs), false
}

// lineUp gives a request, which is not in the queue, the place that was found for it.
func (t *Table) lineUp(r *Request, p placing) {
	if p.turn == math.MaxUint64 {
		r.Place = Place{Turn: r.Number}
		return
	}
	if p.turn&MaxToken != 0 { // see nextTurnOf
		p.turn = p.turn&^MaxToken | t.nextNumber()
	}
	t.moveAhead(p.behind, p.turn)
	r.Place = t.nextAhead(p.turn)
	t.moveAhead(p.holders, p.turn)
}

// moveAhead puts requests at the front of a turn, in their order.
func (t *Table) moveAhead(requests []*Request, turn uint64) {
	for _, old := range slices.Backward(requests) {
		moved := *old
		moved.Place = t.nextAhead(turn)
		t.dropRequest(old)
		t.putRequest(&moved)
		t.woken.requests = append(t.woken.requests, moved.Number)
	}
}

func (t *Table) nextAhead(turn uint64) Place {
	t.counters.Ahead++
	return Place{turn, t.counters.Ahead}
}

// lineUpAgain gives a waiting request another place after its run has got one more hold:
// others may wait for that, and the request may now ask for more. If the hold has closed a
// cycle, no place is right, and it refuses the request. Left where it is, the request would
// hide later cycles from the search, even after this one has ended.
func (t *Table) lineUpAgain(old *Request) {
	r := *old
	t.dropRequest(old)
	p, undecided := t.placingOf(t.claimOf(&r), t.budget.searchFor(&r))
	if p.cycle != nil && t.has(lateCyclesAreRefused) {
		t.putRequest(old)
		t.refuseForCycle(old, &p)
		return
	}
	if p.cycle == nil && !undecided {
		t.lineUp(&r, p)
	}
	t.putRequest(&r)
	t.woken.requests = append(t.woken.requests, r.Number)
}

func (t *Table) refuseForCycle(waiting *Request, p *placing) {
	cycle, hidden := p.cycleRuns()
	t.refuseWaiting(waiting, Result{Code: Deadlock, Run: waiting.Run, Cycle: cycle, Hidden: hidden})
}
