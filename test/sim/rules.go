package sim

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"lockd/fsm"
	"lockd/gate"
)

// This file checks each command against the rules of docs/RULES.md, without any code of the table.

// hold is a hold as the events report it. A closed name has no run.
type hold struct {
	want    gate.Want
	user    gate.User
	run     string
	session uint64
	token   uint64
	// limit is zero for a reference without one. slot counts only with a limit above 1.
	limit, slot uint32
	// window is the token of its window until that is over. delayed is set during its lock delay.
	window  uint64
	delayed bool
	// stopping is set, with delayed, while a closed name waits for the holder that was broken.
	stopping *stopping
	// toKeep is what a closed name becomes when that holder has let go, or nil.
	toKeep *hold
	// wasWriter says that the hold was a writer until a downgrade, which came after a writer had ended badly.
	wasWriter bool
	gate.Attributes
	// kept says that the hold has outlasted its job. keepFor is for how long it is going to.
	kept    bool
	keepFor time.Duration
	// hasFailed says that it is a kept failure, or unless kept the retry of one that was to end at failedUntil.
	hasFailed   bool
	failedUntil gate.Wall
}

// request is a queued request as the events report it.
type request struct {
	number   uint64
	user     gate.User
	run      string
	session  uint64
	clientID gate.ClientID
	wants    []gate.Want
	limit    uint32
	// any is the number of wants that a request for a pool needs, and else zero.
	any     int
	latest  bool
	minHold time.Duration
	// serial is that of the newest API token with which it was sent.
	serial uint64
	// holder says that the run, or one around it, held something while it waited.
	holder     bool
	attributes gate.Attributes
	rank       rank
	// lastToken is the highest that was granted before it came.
	lastToken uint64
	// isJob says that its holds will belong to a session.
	isJob     bool
	outerRuns []string
	// deferred says that it waits outside the queue, for another client of its run.
	deferred bool
}

// requestOf returns the request that an acquire makes. It comes after all that are queued.
func (k *checker) requestOf(cmd *gate.Command) request {
	op := cmd.Op.(*gate.Acquire)
	x := request{
		number: 1 << 63, user: cmd.Caller.User, run: op.Run, session: cmd.Session.Number, wants: op.Wants,
		limit: op.Limit, any: int(op.Any), latest: op.Latest, minHold: op.MinHold, serial: cmd.Caller.Serial,
		attributes: op.Attributes, lastToken: k.token, isJob: op.TTL > 0 || !cmd.Session.IsZero(),
		clientID: cmd.ClientID,
	}
	k.nest(&x)
	x.rank = k.rankOf(&x)
	if op.Wants[0].Name.Kind == gate.Key {
		x.limit = max(x.limit, 1)
	}
	return x
}

// commandApplied checks the outcome of a command. withTasks says that the outcome also has work that
// earlier entries have left: the table does that after the last command of an entry.
func (k *checker) commandApplied(e *entry, p *proposal, o *gate.Outcome, withTasks bool) {
	if a := p.attempt; a != nil && p.cmd == a.cmd {
		if a.applied++; a.applied > 1 {
			k.w.fail("copies", "a command that was sent once is applied twice: %s", commandText(p.cmd))
		}
	}
	k.copyApplied(p.cmd, o)
	hasEffect := len(o.Events)+len(o.EndedRequests) > 0
	if withTasks {
		hasEffect = slices.ContainsFunc(o.Events, func(ev gate.Event) bool { return !k.isOfTask(o, &ev) })
	}
	repeated := k.checkExactlyOnce(p, o, hasEffect)
	if k.w.failure != nil || repeated && !withTasks {
		return
	}
	if k.w.tracing() {
		k.w.log("%d: %s: %s", e.index, proposalText(p), resultText(&o.Result))
	}
	switch op := p.cmd.Op.(type) {
	case *gate.StartTerm:
		k.term = op.Term
	case *gate.SetResource:
		if o.Result.Code == gate.Done && !repeated {
			k.resourceEdited(op)
		}
	case *gate.Expire:
		if op.Term == k.term {
			k.sessionsExpired(p, op, o)
			k.timersEnded(p, op)
			defer k.checkNamesOpen()
		} else if hasEffect {
			k.w.fail("deposed leader", "an expiry of term %d has an effect in term %d", op.Term, k.term)
		}
	}
	if o.Result.Code != gate.Unauthenticated {
		k.freezesEdited(p, o)
	}
	k.checkTokens(o)
	k.checkLatest(p.cmd, o, repeated)
	k.holdersLetGo(p, o, repeated)
	if !repeated {
		k.checkDuplicate(p.cmd, &o.Result)
		k.checkDeadlock(p.cmd, &o.Result)
	}
	// All names of one acquire may get the same token.
	newToken := k.token
	pools := k.poolAnswers(p, o, !repeated)
	if o.Result.Code == gate.Promoted && !repeated {
		k.promoted(o.Result.Request)
	}
	isInTasks := false
	for i := range o.Events {
		pools = k.checkCompletePools(pools)
		if !isInTasks && withTasks && k.endsLeftOver(p.cmd, &o.Events[i]) {
			isInTasks = true
			k.admitDeferred() // the command has done that before the tasks begin
		}
		k.eventHappened(p, o, &o.Events[i], &newToken)
	}
	if k.keeping.run != "" {
		k.keep(o, &gate.Event{})
	}
	for i := range o.EndedRequests {
		k.removeRequest(o.EndedRequests[i].Request)
	}
	k.admitDeferred()
	for _, a := range pools {
		k.checkPoolAnswer(a)
	}
}

func (k *checker) eventHappened(p *proposal, o *gate.Outcome, ev *gate.Event, newToken *uint64) {
	if k.keeping.run != "" {
		k.keep(o, ev)
		return
	}
	switch ev.Kind {
	case gate.EventAcquired, gate.EventMoved:
		if ev.Details != nil && ev.Details.Extended {
			k.extended(p, o, ev)
		} else {
			k.granted(p, o, ev, newToken)
		}
	case gate.EventReleased, gate.EventExpired, gate.EventBroken:
		k.ended(p, o, ev)
	case gate.EventQueued:
		k.queued(p, o, ev)
	case gate.EventLeft:
		k.left(p, o, ev)
	case gate.EventSessionOpened, gate.EventSessionClosed, gate.EventSessionEnded:
		k.sessionEvent(p, ev)
	}
}

// granted checks a new, strengthened, moved or weakened hold.
func (k *checker) granted(p *proposal, o *gate.Outcome, ev *gate.Event, newToken *uint64) {
	h := hold{
		want: gate.Want{Name: ev.Name, Mode: ev.Mode, Scope: ev.Scope}, user: ev.User, run: ev.Run,
		session: ev.Session.Number, token: ev.Token,
	}
	k.noteGrantedRepeat(p.cmd, &o.Result, ev)
	asked := k.askedBy(p, ev.Request)
	var own *hold
	i := slices.IndexFunc(k.holds, func(x hold) bool { return x.run == h.run && x.want.Name == h.want.Name })
	if i >= 0 {
		own = &k.holds[i]
		if k.carryOver(&h, own, asked, o, ev.At); k.hasExpired(k.holds[i].session) {
			k.w.fail("expiry", "%s changes its hold on %v after its session has expired", h.run, ev.Name)
		}
	} else if h.Attributes = asked.attributes; asked.minHold+h.HoldFor > 0 {
		k.openWindow(&h, o, h.token, ev.At, asked.minHold+h.HoldFor)
	}
	if own == nil {
		k.checkInherited(&h, ev)
		k.checkTold(&h, cmp.Or(resultOf(o, ev.Request), &o.Result))
	}
	sameToken := i >= 0 && k.holds[i].token == h.token
	if op, ok := p.cmd.Op.(*gate.Downgrade); ok && op.Run == h.run && op.Name == ev.Name && sameToken {
		h.limit, h.slot = own.limit, own.slot
		h.wasWriter = own.countsAsWriter() && k.badEndings[ev.Name].writer != 0
		k.holds[i] = h
		return
	}
	k.checkOwnRun(&h, k.senderOf(asked.session, asked.clientID))
	if own == nil || own.want != h.want || own.session == 0 {
		k.checkNewWork(&asked, h.want)
	}
	k.assignSlot(&h, own, asked.limit, cmp.Or(resultOf(o, ev.Request), &o.Result))
	if again := sameToken && *newToken == h.token; !again {
		if h.token <= k.token {
			k.w.fail("tokens", "%v: token %d is granted to %s after %d", ev.Name, h.token, h.run, k.token)
		}
		if i >= 0 {
			k.replacedBy[k.holds[i].token] = h.token
			k.revoked[k.holds[i].token] = k.holds[i].session != h.session
		}
		k.checkOrder(p, o, ev)
	}
	k.token, *newToken = max(k.token, h.token), h.token
	k.runOf[h.token] = h.run
	k.treeLocks[h.token] = h.session == 0 && h.want.Scope == gate.Tree && h.Through == "" && h.limit == 0
	if h.session != 0 && (k.sessions[h.session] == nil || k.hasExpired(h.session)) {
		k.w.fail("session", "%v is granted to %s in session %d, which does not exist", ev.Name, h.run, h.session)
	}
	moved := i >= 0 && k.holds[i].want == h.want
	if i >= 0 {
		k.holds = slices.Delete(k.holds, i, i+1)
	}
	k.checkExclusion(&h, &asked, moved)
	k.addHold(h)
}

// addHold lists h. Its run may then go ahead of the requests that wait for it (rule 5).
func (k *checker) addHold(h hold) {
	k.holds = append(k.holds, h)
	for i := range k.requests {
		k.requests[i].holder = k.requests[i].holder || k.requests[i].isPartOf(h.run)
	}
}

// askedBy returns the request that is being granted, or with number zero that of the command.
func (k *checker) askedBy(p *proposal, number uint64) request {
	if _, ok := p.cmd.Op.(*gate.Acquire); ok && number == 0 {
		return k.requestOf(p.cmd)
	}
	return *cmp.Or(k.request(number), &k.granting)
}

// isOwn reports whether a hold counts as the run's own. A closed name does not, nor does a hold whose
// session has expired.
func (k *checker) isOwn(h *hold, run string) bool { return h.run == run && !k.hasExpired(h.session) }

// checkExclusion checks a new hold against all others (rules 1, 2, 7, 10, 20 and 25). A hold that only moved
// to another session may overlap what it did before: a name that its run has left closed, or a hold that it has passed.
func (k *checker) checkExclusion(h *hold, asked *request, moved bool) {
	holders, limit := uint32(1), h.limit
	for i := range k.holds {
		other := &k.holds[i]
		if other.want.Name == h.want.Name {
			holders, limit = holders+1, lowerLimit(limit, other.limit)
		}
		overlapped := other.run == "" || other.run == h.run || goesThrough(&h.Attributes, other.want.Name)
		switch {
		case !conflict(other.want, h.want), k.isOwn(other, h.run):
		case h.session != 0 && other.session != 0 && h.run != other.run:
			k.w.fail("exclusion", "%s works on %s while %s works on %s", h.run, wantText(h.want), other.run,
				wantText(other.want))
		case moved && overlapped:
		case asked.passes(other, h.want):
			k.w.stats.Hotfixes++
		default:
			k.w.fail("exclusion", "token %d of %s on %s conflicts with token %d of %q on %s",
				h.token, h.run, wantText(h.want), other.token, other.run, wantText(other.want))
		}
	}
	if limit > 0 && holders > limit {
		k.w.fail("exclusion", "%v has %d holders, its limit is %d", h.want.Name, holders, limit)
	}
}

// conflict is rule 2.
func conflict(a, b gate.Want) bool {
	if a.Name.Kind != b.Name.Kind || a.Mode == gate.Shared && b.Mode == gate.Shared {
		return false
	}
	return a.Name == b.Name || a.Scope == gate.Tree && isAbove(a.Name, b.Name) || b.Scope == gate.Tree && isAbove(b.Name, a.Name)
}

func isAbove(a, b gate.Name) bool {
	return a.Kind == gate.Reference && strings.HasPrefix(b.Text, a.Text+"/")
}

// ended checks the end of a hold, or the opening of a closed name.
func (k *checker) ended(p *proposal, o *gate.Outcome, ev *gate.Event) {
	i := slices.IndexFunc(k.holds, func(x hold) bool { return x.token == ev.Token && x.run == ev.Run })
	if i < 0 {
		// One expiry may end a hold and then its window.
		if ev.Run != "" || !slices.Contains(k.windowsEnded, ev.Token) {
			k.w.fail("log", "token %d of %q ends, but is not held", ev.Token, ev.Run)
		}
		return
	}
	h := k.holds[i]
	k.holds = slices.Delete(k.holds, i, i+1)
	if h.run == "" {
		k.opened(h, ev.Kind)
		return
	}
	switch expired := k.hasExpired(h.session); {
	case expired && ev.Kind == gate.EventBroken:
		k.w.stats.LeftOverBroken++
	case expired != (ev.Kind == gate.EventExpired):
		k.w.fail("expiry", "token %d of %s is %v; its session has expired: %v", h.token, h.run, ev.Kind, expired)
	}
	k.noteEnding(p.cmd, &h, ev.Kind)
	switch p.cmd.Op.(type) {
	case *gate.Release, *gate.ReleaseRun:
		if ev.Kind != gate.EventExpired && !k.mayRelease(p.cmd, &h) {
			k.w.fail("release", "%s ends token %d of %s", commandText(p.cmd), h.token, h.run)
		}
		k.revoked[h.token] = k.revoked[h.token] || ev.Kind != gate.EventExpired && isFromOutside(p.cmd, &h)
	case *gate.Break:
		k.revoked[h.token] = k.revoked[h.token] || ev.Kind != gate.EventExpired
	case *gate.Expire:
		if ev.Kind == gate.EventReleased {
			if k.w.stats.Ends++; h.HoldFor == 0 || h.window != 0 {
				k.w.fail("window", "token %d of %s is released before its end", h.token, h.run)
			}
			k.revoked[h.token] = true
		}
	}
	if op, ok := p.cmd.Op.(*gate.Break); ok && op.Lift && ev.Kind != gate.EventExpired {
		k.w.stats.Lifts++
		if h.session != 0 || ev.Kind != gate.EventReleased {
			k.w.fail("release", "token %d in session %d is %v by a lift", h.token, h.session, ev.Kind)
		}
	}
	switch kept, isKept := k.keptAfter(p, h, ev); {
	case !isKept:
		k.leaveClosed(h, o, ev.Kind)
	case ev.Kind == gate.EventBroken && k.isAtWork(&h):
		k.keepLater(kept, o)
	default:
		k.keeping = kept
	}
}

// queued notes a new request. Each of its names has an event.
func (k *checker) queued(p *proposal, o *gate.Outcome, ev *gate.Event) {
	w := gate.Want{Name: ev.Name, Mode: ev.Mode, Scope: ev.Scope}
	if last := len(k.requests) - 1; last >= 0 && k.requests[last].number == ev.Request {
		k.requests[last].wants = append(k.requests[last].wants, w)
		return
	}
	x := k.requestOf(p.cmd)
	x.number, x.session, x.wants, x.holder = ev.Request, ev.Session.Number, []gate.Want{w}, k.holdsAny(&x)
	x.deferred = o.Result.SameRun
	k.requests = append(k.requests, x)
	k.arrivals++
}

// request returns the waiting request with that number, or nil.
func (k *checker) request(number uint64) *request {
	if i := slices.IndexFunc(k.requests, func(x request) bool { return x.number == number }); i >= 0 {
		return &k.requests[i]
	}
	return nil
}

// holdsAny reports whether the run of the request, or one around it, holds something.
func (k *checker) holdsAny(x *request) bool {
	return slices.ContainsFunc(k.holds, func(h hold) bool { return x.isPartOf(h.run) && !k.hasExpired(h.session) })
}

// left checks a request that ends without a grant. Each of its names has an event. So have the names of a
// pool that a grant has not chosen.
func (k *checker) left(p *proposal, o *gate.Outcome, ev *gate.Event) {
	if k.request(ev.Request) == nil || isGranted(o, ev.Request) {
		return
	}
	if op, ok := p.cmd.Op.(*gate.Expire); ok && slices.Contains(op.Requests, ev.Request) {
		k.checkTimer(p, gate.RequestWait, ev.Request)
		if r := resultOf(o, ev.Request); r != nil && r.Code == gate.Occupied { // each wait times out in a step of its own
			k.admitDeferred()
			defer k.admitDeferred()
		}
	}
	k.checkWithdrawal(p.cmd, k.request(ev.Request), resultOf(o, ev.Request))
	k.removeRequest(ev.Request)
}

func (k *checker) removeRequest(number uint64) {
	k.requests = slices.DeleteFunc(k.requests, func(x request) bool { return x.number == number })
}

// checkOrder checks that a grant does not overtake an earlier request unless its run holds something, for which
// others may wait (rules 5, 7, 21 and 23). Package gate compares the exact order with a model. The lists still
// describe the table before the grant.
func (k *checker) checkOrder(p *proposal, o *gate.Outcome, ev *gate.Event) {
	var x request
	if ev.Request != 0 {
		q := k.request(ev.Request)
		if q == nil {
			return // another name of a request that was checked already
		}
		x, k.granting = *q, *q
		defer k.removeRequest(x.number)
		// The grant of names that a run holds already has no event.
		for i := 0; i < len(o.EndedRequests) && o.EndedRequests[i].Request != x.number; i++ {
			k.removeRequest(o.EndedRequests[i].Request)
		}
		k.admitDeferred()
		if q = k.request(x.number); q.deferred {
			k.w.fail("same run", "request %d of %s is granted while it must wait for another client", x.number, x.run)
		}
		x.rank = q.rank
	} else if _, ok := p.cmd.Op.(*gate.Acquire); ok {
		x = k.requestOf(p.cmd)
		x.holder = k.holdsAny(&x)
	}
	if x.run != ev.Run {
		k.w.fail("order", "%s is granted %v without asking for it", ev.Run, ev.Name)
		return
	}
	if x.holder {
		return
	}
	// While the request waited, its run may have come to keep a name after a failure. It takes that from nobody.
	x.wants = slices.DeleteFunc(k.strengthened(&x), func(w gate.Want) bool { return k.has(x.run, w) })
	if x.any > 0 {
		grants := cmp.Or(resultOf(o, ev.Request), &o.Result).Grants
		x.wants = slices.DeleteFunc(x.wants, func(w gate.Want) bool {
			return !slices.ContainsFunc(grants, func(g gate.Grant) bool { return g.Name == w.Name })
		})
	}
	for i := range k.requests {
		q := &k.requests[i]
		competes := func(w gate.Want) bool { return k.competes(q, &x, w) }
		if !q.rank.before(x.rank) || !slices.ContainsFunc(x.wants, competes) {
			continue
		}
		if k.isParked(q) {
			k.w.stats.ParkedPassed++
		} else {
			k.w.fail("order", "%s is granted %v before the earlier request %d of %s", x.run, ev.Name, q.number, q.run)
		}
	}
}

// strengthened returns the wants of a request with the strength in which its run would hold them.
func (k *checker) strengthened(x *request) []gate.Want {
	wants := k.poolOf(x)
	for i := range wants {
		w := &wants[i]
		if x.limit > 1 {
			w.Mode = gate.Shared
		}
		for j := range k.holds {
			if h := &k.holds[j]; h.run == x.run && h.want.Name == w.Name {
				w.Mode, w.Scope = min(w.Mode, h.want.Mode), max(w.Scope, h.want.Scope)
			}
		}
	}
	return wants
}

// competes reports whether request x must not take w before request q, unless q is parked. Shared requests compete
// for a name if one of them has a limit.
func (k *checker) competes(q, x *request, w gate.Want) bool {
	return q.run != x.run && !q.deferred && slices.ContainsFunc(k.unfrozenPlaces(q), func(a gate.Want) bool {
		return max(q.limit, x.limit) > 1 && a.Name == w.Name || conflict(a, w)
	})
}

// checkRequestsAreBlocked checks that each request has a reason to wait, unless a task is going to look at
// it. It does so after every 16th entry, and after each that leaves tasks.
func (k *checker) checkRequestsAreBlocked() {
	if len(k.log)%16 != 0 && len(k.tasks) == 0 {
		return
	}
	for _, x := range k.requests {
		if k.awaitsTask(&x) {
			continue
		}
		if k.isRevoked(&x) || k.hasExpired(x.session) {
			k.w.fail("users", "request %d of %s outlives its API token or its session", x.number, x.run)
		}
		if !x.deferred && k.isGrantable(&x) {
			k.w.fail("order", "request %d of %s waits, but nothing blocks it", x.number, x.run)
		}
	}
}

// isGrantable reports whether a request can get enough of its names, wherever rule 5 may have placed it. A later
// request can stand ahead of it only if its run has held something.
func (k *checker) isGrantable(x *request) bool {
	available := 0
	for _, w := range k.strengthened(x) {
		isLeftOver := func(h hold) bool { return h.run == x.run && h.want.Name == w.Name && k.hasExpired(h.session) }
		if slices.ContainsFunc(k.holds, isLeftOver) {
			return false
		}
		mayBeAhead := func(q request) bool {
			return (q.rank.before(x.rank) || q.holder) && k.competes(&q, x, w) && !k.isParked(&q)
		}
		isOpen := !k.isShut(x, w) && !k.isTaken(x, w, func(*hold) bool { return true })
		if k.reenters(x, w) || isOpen && !slices.ContainsFunc(k.requests, mayBeAhead) {
			available++
		}
	}
	return available >= x.needs()
}

// seqKey identifies a numbered command.
type seqKey struct{ session, seq uint64 }

// firstAnswer is the result of the first copy of a numbered command.
type firstAnswer struct {
	// request is the queued request that the command waits for; zero if it has its answer.
	request uint64
	run     string
	answer  []byte
}

// answerOf returns what must be the same in every answer to a command: a refusal names what is
// in its way at the time.
func answerOf(r *gate.Result) []byte {
	same := *r
	same.Conflicts, same.Cycle, same.Repeated = nil, nil, false
	return fsm.AppendResult(nil, &same)
}

// checkExactlyOnce checks that a repeated command has no effect and the same answer as the first
// copy (rule 12). It reports whether the command is repeated or refused.
func (k *checker) checkExactlyOnce(p *proposal, o *gate.Outcome, hasEffect bool) bool {
	defer k.requestsAnswered(o) // a task may end the request after the command has been answered Queued
	if p.cmd.Seq == 0 || p.cmd.Session.IsZero() {
		return false
	}
	key := seqKey{p.cmd.Session.Number, p.cmd.Seq}
	first := k.firstAnswers[key]
	refused := false
	switch o.Result.Code {
	case gate.SessionNotFound, gate.Overloaded, gate.StaleRequest, gate.SeqReused, gate.Unauthenticated:
		refused = true
	}
	switch {
	case hasEffect && (refused || first != nil):
		k.w.fail("exactly once", "a copy of seq %d in session %d has an effect: %s", key.seq, key.session, resultText(&o.Result))
	case refused:
		return true
	case first == nil:
		first = &firstAnswer{}
		k.firstAnswers[key] = first
		if o.Result.Code == gate.Queued {
			first.request, first.run = o.Result.Request, o.Result.Run
			k.joined[first.request] = append(k.joined[first.request], key)
		} else {
			first.answer = answerOf(&o.Result)
		}
		return false
	case first.request != 0 && (o.Result.Code != gate.Queued || o.Result.Request != first.request):
		k.w.fail("exactly once", "seq %d in session %d waits for request %d, but a copy is answered: %s",
			key.seq, key.session, first.request, resultText(&o.Result))
	case first.request == 0 && !bytes.Equal(first.answer, answerOf(&o.Result)):
		k.w.fail("exactly once", "a copy of seq %d in session %d has another answer than the first one: %s",
			key.seq, key.session, resultText(&o.Result))
	}
	return true
}

// requestsAnswered notes the answers of numbered commands that waited in the queue.
func (k *checker) requestsAnswered(o *gate.Outcome) {
	for i := range o.EndedRequests {
		a := &o.EndedRequests[i]
		for _, key := range k.joined[a.Request] {
			switch a.Result.Code {
			case gate.SessionNotFound:
				delete(k.firstAnswers, key)
			case gate.Unauthenticated: // a repeat needs a valid API token, and learns that the request has ended
				refusal := gate.Result{Code: gate.Forbidden, Run: k.firstAnswers[key].run, Withdrawn: true}
				*k.firstAnswers[key] = firstAnswer{answer: answerOf(&refusal)}
			default:
				*k.firstAnswers[key] = firstAnswer{answer: answerOf(&a.Result)}
			}
		}
		delete(k.joined, a.Request)
	}
}
