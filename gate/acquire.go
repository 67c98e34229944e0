package gate

import (
	"cmp"
	"slices"
	"time"
)

// MergeWants returns wants sorted by name, with equal names merged to the
// strongest mode and scope asked for (rule 4). It reorders the slice in place.
func MergeWants(wants []Want) []Want {
	slices.SortStableFunc(wants, func(a, b Want) int { return cmp.Compare(a.Name.Text, b.Name.Text) })
	merged := wants[:0]
	for _, w := range wants {
		if last := len(merged) - 1; last >= 0 && merged[last].Name == w.Name {
			merged[last].Mode = min(merged[last].Mode, w.Mode)
			merged[last].Scope = max(merged[last].Scope, w.Scope)
			continue
		}
		merged = append(merged, w)
	}
	return merged
}

func (t *Table) acquire(cmd *Command, op *Acquire) Result {
	if refusal, ok := t.checkAcquire(cmd, op); !ok {
		return refusal
	}
	// The search for a place mostly costs more than the looks at the run's holds before it, and then pays for them.
	price := duplicatePrice(&t.state, Owner{cmd.Caller.User, op.Run}, op.Wants, &op.Attributes)
	left, isAffordable := t.budget.search.after(price)
	if !isAffordable {
		return t.tooCostly(&Request{Run: op.Run, Attributes: op.Attributes})
	}
	result := t.acquireWithin(cmd, op)
	t.budget.search.limitTo(left)
	return result
}

// acquireWithin is acquire for one that the caller may send, and that the entry can afford to look at.
func (t *Table) acquireWithin(cmd *Command, op *Acquire) Result {
	r, heldLimit := t.newRequest(cmd, op)
	if r == nil {
		return Result{Code: LimitMismatch, Run: op.Run, Limit: heldLimit}
	}
	if result, found := t.tellRemoval(cmd, op, r); found {
		return result
	}
	if refusal, ok := t.checkBuildNumber(cmd, r); !ok {
		return refusal
	}
	if op.Resume != 0 {
		return t.resume(cmd, op, r)
	}
	if result, isDecided := t.decideDuplicate(cmd, op, r); isDecided {
		return result
	}
	c, isAffordable := t.newClaim(r, &t.budget.search)
	if !isAffordable {
		return t.tooCostly(r)
	}
	return t.decide(cmd, op, r, c)
}

// decide grants, queues or refuses the request of an acquire.
func (t *Table) decide(cmd *Command, op *Acquire, r *Request, c claim) Result {
	waiting := t.requestOf(r.Owner())
	repeats := waiting != nil && t.mayJoin(r, waiting)
	hasSession := !cmd.Session.IsZero() || op.TTL != 0
	isTry := op.Wait == 0 || !hasSession
	joins := repeats && !isTry // rule 6
	switch {
	case len(c.Wants) < c.needs() && !joins: // rule 26
		t.budget.search.chargeNoMatch(r)
		if t.budget.search.isSpent() && t.budget.isWorthRetrying(r) {
			return t.tooCostly(r)
		}
		return t.noMatch(op, c)
	case op.Extend && !repeats && c.notHeld() != nil: // rule 22
		return Result{Code: NotHeld, Run: op.Run, Missing: c.notHeld()}
	}

	t.budget.search.chargeClaim(c)
	switch {
	case t.budget.search.isSpent():
		return t.tooCostly(r)
	case c.held(): // rule 3
		return t.take(op, c)
	case joins && r.Persistent != waiting.Persistent && t.has(unlikeRepeatOnlyJoins):
		return t.enqueue(cmd, op, r, c)
	}

	if later := t.laterBuild(r); later != nil && !joins { // rule 19
		return supersededBy(r, later)
	}

	search := t.budget.searchFor(r)
	wants := t.grantableAtOnce(c, search) // rule 5
	switch {
	case wants == nil && search.isSpent() && t.budget.isWorthRetrying(r):
		return t.tooCostly(r)
	case wants == nil && isTry:
		return t.occupied(c)
	case wants == nil:
		return t.enqueue(cmd, op, r, c)
	case joins && t.has(repeatGrantsRequest):
		return t.joinAndGrant(cmd, op, r, waiting, wants)
	}
	if c.hasChoice() { // rule 21
		c = t.claimOf(r.narrowed(wants))
	}
	result := t.take(op, c)
	if result.Code == Acquired && t.has(grantSupersedes) {
		t.supersede(r)
		t.endIfUnused(r)
	}
	return result
}

// tooCostly refuses an acquire whose search has run out of budget. With More, its node sends it again.
func (t *Table) tooCostly(r *Request) Result {
	return Result{Code: Overloaded, Run: r.Run, More: t.budget.isWorthRetrying(r)}
}

// newRequest returns the request that an acquire makes, at the end of the queue. It has no
// client until it enters a session. If the acquire asks for a lower limit than the
// run's hold has, newRequest returns nil and heldLimit.
func (s *state) newRequest(cmd *Command, op *Acquire) (r *Request, heldLimit uint32) {
	r = &Request{
		Place: atTheEnd, Caller: cmd.Caller, Run: op.Run, Session: cmd.Session, Wants: op.Wants, Wait: op.Wait,
		Reason: op.Reason, Persistent: op.Persistent, Latest: op.Latest, MinHold: op.MinHold, Attributes: op.Attributes,
		Extend: op.Extend, opensSession: op.TTL > 0,
	}
	r.Nesting = s.nestingOf(r)
	names := op.Wants
	if r.isUnresolved() && s.holdsAny(r.Owner()) {
		names = s.resolve(r, MaxResources).Wants
	}
	limit, ok := s.limitFor(r.Owner(), cmd, op, names)
	if !ok {
		return nil, limit
	}
	r.setLimit(limit)
	if op.Any > 0 && op.TTL > 0 {
		r.Session = s.formerSession(r.Owner(), names) // until enterSession decides
	}
	return r, 0
}

// setLimit also gives a request for a key the mode that the limit implies.
func (r *Request) setLimit(limit uint32) {
	r.Limit = limit
	if want := (Want{Name: r.Wants[0].Name, Mode: keyMode(limit)}); want.Name.Kind == Key && want != r.Wants[0] {
		r.Wants = []Want{want}
	}
}

// take grants an acquire that need not wait.
func (t *Table) take(op *Acquire, c claim) Result {
	waiting := t.requestOf(c.Owner())
	if waiting != nil {
		t.budget.search.chargeRequeue(waiting)
		left, isAffordable := t.budget.search.after(requeuedSelectorPrice(&t.state, waiting))
		if !isAffordable && t.budget.isWorthRetrying(c.Request) {
			return t.tooCostly(c.Request)
		}
		defer t.budget.search.limitTo(left)
	}
	if more := c.newHolds(); more > 0 && t.tooManyHolds(more, accountOf(c.Caller.User, &op.Client)) {
		return Result{Code: Overloaded, Run: op.Run}
	}
	if ok := t.enterSession(op, c.Request); !ok {
		return Result{Code: Overloaded, Run: op.Run}
	}
	lastToken := t.counters.Token
	result := t.grant(c)
	// A hotfix must wait for a tree lock that has moved to a session.
	mayHaveMoved := t.counters.Token > lastToken && t.has(queueFollowsTreeLocks)
	blocksMore := !result.Reentrant || mayHaveMoved
	isNew := func(g Grant) bool { return g.Token > lastToken }
	switch {
	case waiting == nil:
	case slices.ContainsFunc(result.Grants, isNew) && t.wouldReplace(c.Request, waiting):
		t.replaceRequest(waiting, c.Request)
		t.endIfUnused(c.Request)
	case blocksMore:
		t.lineUpAgain(waiting)
	}
	return result
}

// grant gives a run all that it claims.
func (t *Table) grant(c claim) Result {
	reentrant := c.held()
	t.builds.noteGrant(c.Request)
	for i, w := range c.joinedWants {
		own := c.own[i]
		if !c.has(i) || t.moves(c.Request, own) {
			c.own[i] = t.grantOne(c.Request, w, own)
		}
		if c.Extend && own != nil {
			c.own[i] = t.extend(c.own[i], c.Request)
		}
	}
	t.endIfUnused(c.Request)
	result := t.acquired(c)
	result.Reentrant = reentrant
	return result
}

// endIfUnused ends the private session of a granted request if it is idle. A persistent grant leaves no hold in it.
func (t *Table) endIfUnused(r *Request) {
	if r.Persistent {
		t.endIfIdle(r.Session)
	}
}

// grantOne gives the request's run a hold with a new token. own is the run's hold
// on the name, or nil. The new hold is then a copy of own that moves to another
// session, is stronger, or both (rule 3).
func (t *Table) grantOne(r *Request, w Want, own *Hold) *Hold {
	h := &Hold{Name: w.Name, User: r.Caller.User, Run: r.Run, At: t.now, Limit: r.Limit, Attributes: r.holdAttributes()}
	if own != nil {
		*h = *own
	}
	h.Mode, h.Scope, h.Token = w.Mode, w.Scope, t.nextToken()
	if h.Mode == Exclusive && h.Name.Kind == Reference {
		h.Limit, h.Slot = 0, 0
	}
	h.Reason, h.Client, h.Request = r.Reason, r.Client, r.Number
	if session := r.holdSession(); !session.IsZero() {
		h.Session = session
	}
	t.noteWork(h)
	if own != nil {
		t.replace(own, h, r)
		return h
	}
	h.First = r.goesFirst()
	h.Waited = t.waited(r)
	if h.Limit > 1 {
		h.Slot = t.freeSlot(h.Name)
	}
	if length := max(r.MinHold, r.HoldFor); length > 0 {
		t.openWindow(h, length)
	}
	if !h.isBooking() || !t.has(laterBookingsStayInService) {
		t.noteService(h)
	}
	t.putHold(h)
	t.grantEvent(h)
	return h
}

// waited returns Hold.Waited for a request that is granted now.
func (t *Table) waited(r *Request) time.Duration {
	if r.Number == 0 || !t.has(spansAreArchived) {
		return 0
	}
	return t.since(r.At)
}

// openWindow gives a hold with a new token a window that begins now.
func (t *Table) openWindow(h *Hold, length time.Duration) {
	h.Window = &Window{Token: h.Token, Run: h.Run, Start: t.now, Length: length}
	t.timer(MinHold, h.Token, length)
}

// replace puts h, which a request has moved or strengthened, in the place of own.
func (t *Table) replace(own, h *Hold, r *Request) {
	stronger, moves := own.strength() != h.strength(), t.moves(r, own)
	beginsJob := moves && t.has(spansAreArchived)
	if stronger || beginsJob {
		h.At = t.now
		h.Waited = t.waited(r)
	}
	passesAgain := r.hasThrough() && r.takesOver(own) && t.has(takeoverWaits)
	if stronger || passesAgain {
		asked := r.holdAttributes()
		h.Through, h.AlsoThrough = asked.Through, asked.AlsoThrough
	}
	if moves || r.BuildNumber != 0 {
		h.BuildNumber = r.BuildNumber
	}
	if moves {
		h.KeepOnFailure = r.KeepOnFailure
		h.Outer = r.Outer
		h.UntilSuccess = r.UntilSuccess
	}
	switch hasMinHold := h.Window != nil && h.HoldFor == 0; {
	case moves && own.Session.IsZero(): // a client with a lease must not lose its lock unawares
		h.Keep = nil
		h.Unrepaired = t.unrepairedOf(own)
		t.setEnd(h, r.HoldFor, h.Token)
		wantsWindow := own.IsKept() || r.UntilSuccess
		if wantsWindow && h.Window == nil && r.MinHold > 0 && t.has(retryOpensWindow) {
			t.openWindow(h, r.MinHold)
		}
	case h.Session.IsZero() && !hasMinHold && !r.Extend && t.has(strengtheningMovesEnd):
		t.setEnd(h, r.HoldFor, h.Token)
	}
	if h.isTreeLock() && !own.isTreeLock() && t.has(queueFollowsTreeLocks) {
		t.free(own.strength()) // a hotfix passes it from now on
	}
	t.notePassable(h)
	t.noteService(h)
	t.noteService(own)
	t.noteRun(own.Owner())
	t.dropHold(own)
	t.remember(&Ending{Hold: own, End: EndReplaced}, 0)
	t.putHold(h)
	if moves {
		e := eventOf(EventMoved, h, h.Reason)
		if passesAgain { // the audit log must show each hotfix
			e = t.with(e, Details{Attributes: h.Attributes})
		}
		t.lossEvent(e, own.Session)
		t.endIfIdle(own.Session)
	}
	if stronger {
		t.grantEvent(h)
	}
}

// acquired describes the holds of a claim that was granted.
func (t *Table) acquired(c claim) Result {
	r := Result{Code: Acquired, Run: c.Run, Limit: c.Limit, Session: c.own[0].Session, Grants: make([]Grant, len(c.own))}
	for i, h := range c.own {
		r.At = max(r.At, h.At)
		r.Grants[i] = t.grantWithPast(h)
	}
	return r
}

func grantOf(h *Hold) Grant {
	g := Grant{
		Name: h.Name, Mode: h.Mode, Scope: h.Scope, Token: h.Token, Slot: h.Slot,
		Attributes: h.Attributes, EndsAt: h.EndsAt(),
	}
	if h.Name.Kind == Reference {
		g.Limit = h.Limit
	}
	return g
}

// grantWithPast is grantOf with what the run must know of the last holder.
func (s *state) grantWithPast(h *Hold) Grant {
	g, last := grantOf(h), s.previous(h.Name)
	if x := s.resource(h.Name); x != nil {
		g.Labels = x.Labels
	}
	switch {
	case last == nil:
	case last.End.bad():
		g.Previous = last
	default:
		g.Failed = last
	}
	isOwnLoss := last != nil && last.Owner() == h.Owner()
	if h.Unrepaired != nil && g.Failed == nil && !isOwnLoss && s.has(retryIsAlwaysTold) {
		g.Failed = &Ending{Hold: h, End: EndReleased, Failure: h.Unrepaired.Failure}
	}
	return g
}

func (t *Table) nextToken() uint64 {
	t.counters.Token++
	if t.counters.Token >= MaxToken {
		panic("gate: the token counter has reached 2^53")
	}
	return t.counters.Token
}

// resume answers a copy of an acquire that is known to have been queued. It
// reports what became of the request and takes nothing.
func (t *Table) resume(cmd *Command, op *Acquire, asked *Request) Result {
	from := t.senderOf(cmd)
	if r := t.request(op.Resume); r != nil && r.Owner() == asked.Owner() && !t.isElsewhere(from, r.Session) {
		return t.rejoin(cmd, op, r)
	}
	if t.isDuplicate(from, asked) {
		result := t.refuseDuplicate(from, asked)
		result.Withdrawn = true
		return result
	}
	c := t.claimOf(asked)
	if c.held() && grantedBy(c.own, op.Resume) {
		return t.acquired(c)
	}
	result := t.occupied(c)
	result.Withdrawn = true
	return result
}

// grantedBy reports whether the holds are as a request's grant left them: at least
// one is from it, and none has a later token.
func grantedBy(holds []*Hold, request uint64) bool {
	var granted, highest uint64
	for _, h := range holds {
		highest = max(highest, h.Token)
		if h.Request == request {
			granted = max(granted, h.Token)
		}
	}
	return granted != 0 && granted == highest
}

// occupied refuses a claim and lists what is in its way, name by name, until it has listed
// MaxBlockers holds. It does not look below trees in which the run itself holds very much.
func (s *state) occupied(c claim) Result {
	r := Result{Code: Occupied, Run: c.Run, Limit: c.Limit}
	left, looksBelow := MaxBlockers, affordsListingBelow(s, c)
	freezesLeft := MaxBlockers
	c.frozen = s.newFrozenFilter(maxLooks)
	for i, w := range c.joinedWants {
		if c.has(i) || !s.policy.Sees(c.Caller.User, Want{Name: w.Name}) {
			continue
		}
		if left == 0 || len(r.Conflicts) == MaxWants {
			break
		}
		x := Conflict{Name: w.Name, Waiting: s.waitingAt(w.Name), Freezes: s.freezesInTheWay(c.Request, w, freezesLeft)}
		freezesLeft -= len(x.Freezes)
		if !looksBelow {
			w.Scope = Node
		}
		add := func(h *Hold) bool {
			x.Holders = append(x.Holders, *h)
			return len(x.Holders) < left
		}
		hasRoom := s.blockingHolds(c.Request, w.exclusiveIfKey(), add)
		if hasRoom && s.avoids(c.Request, c.own[i]) {
			hasRoom = add(c.own[i])
		}
		if hasRoom && s.isFull(c, i) {
			s.sharers(w.Name, add)
		}
		left -= len(x.Holders)
		if len(x.Holders)+len(x.Freezes) > 0 || s.blockedByRequest(c, w) {
			r.Conflicts = append(r.Conflicts, x)
		}
	}
	return r
}

// RefusableByRead reports whether a read can refuse the command in place of Apply: it is
// an acquire that does not wait, and the table would keep nothing of it, not even a reply
// for its seq.
func (c *Command) RefusableByRead() bool {
	op, ok := c.Op.(*Acquire)
	return ok && op.Wait == 0 && op.Resume == 0 && !op.Extend && c.Seq == 0 && c.Acked == 0 && len(c.Done) == 0
}

// Refusal returns Apply's answer to cmd if that is Occupied, Frozen or Forbidden for a name; refused is false otherwise.
// It panics unless cmd is RefusableByRead.
func (v *View) Refusal(cmd *Command) (answer Result, refused bool) {
	if !cmd.RefusableByRead() {
		panic("gate: Refusal of a command that must go through the log")
	}
	s := stateIn(v)
	if _, ok := s.checkCaller(cmd); !ok {
		return Result{}, false
	}
	if refusal, ok := s.checkAcquire(cmd, cmd.Op.(*Acquire)); !ok {
		return refusal, true
	}
	r, _ := s.newRequest(cmd, cmd.Op.(*Acquire))
	if r == nil {
		return Result{}, false
	}
	if _, ok := s.checkBuildNumber(cmd, r); !ok {
		return Result{}, false
	}
	if from := s.senderOf(cmd); s.isDuplicate(from, r) {
		return s.refuseDuplicate(from, r), true
	}
	search := newSearchBudget(s)
	c, isAffordable := s.newClaim(r, &search)
	if !isAffordable {
		return Result{}, false
	}
	search.chargeClaim(c)
	if search.isSpent() || len(c.Wants) < c.needs() || c.held() {
		return Result{}, false
	}
	if wants := s.grantableAtOnce(c, &search); wants != nil {
		return Result{}, false
	}
	return s.occupied(c), true
}
