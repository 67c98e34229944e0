package sim

import (
	"slices"
	"time"

	"lockd/gate"
)

// This file has what clients do to stop others, and the checks: holds with an end (rule 22), going first
// (rule 23), kept holds (rule 24) and hotfixes (rule 25).

func (x *worker) randomEnd() time.Duration {
	return x.rng.between(time.Millisecond, time.Second).Truncate(time.Millisecond)
}

// addStops sometimes lets an acquire go first, keep after a failure, end by itself or pass a tree lock.
func (x *worker) addStops(op *gate.Acquire) {
	r, chance := &x.rng, x.client.w.params.stops
	if op.Reason, op.First = "test", r.chance(chance/2); r.chance(chance) {
		op.KeepOnFailure = x.randomEnd()
	}
	if op.Wants[0].Name.Kind == gate.Key {
		return
	}
	if x.client.kind == withoutSession && op.MinHold == 0 && r.chance(2*chance) {
		op.HoldFor = x.randomEnd()
	}
	if x.client.kind == withoutSession && r.chance(chance) {
		op.Wants[0].Scope = gate.Tree
	}
	if op.Through = x.client.w.params.refs[0].Text; !r.chance(2*chance) ||
		slices.ContainsFunc(op.Wants, func(w gate.Want) bool { return !op.MayPassTo(w.Name) }) {
		op.Through = ""
	}
}

// extend gives a hold another end. One in a session is kept until that end when it leaves the session.
func (x *worker) extend(h *clientHold) {
	op := &gate.Acquire{Run: x.run, Wants: []gate.Want{{Name: h.want.Name, Mode: gate.Shared}}, Extend: true}
	op.HoldFor = x.randomEnd()
	x.call(&gate.Command{Op: op}, func(*gate.Result, *attempt) { x.proceed() })
}

// promote sometimes promotes one of a name's waiting requests, and reports whether it has.
func (x *worker) promote(lock gate.Lock) bool {
	if len(lock.Waiters) == 0 || !x.rng.chance(x.client.w.params.stops) {
		return false
	}
	op := &gate.Promote{Name: lock.Name, Request: lock.Waiters[x.rng.n(len(lock.Waiters))].Request.Number, Reason: "test"}
	x.generation++
	x.call(&gate.Command{Op: op}, func(*gate.Result, *attempt) { x.proceed() })
	return true
}

// rank is a request's place in the queue, unless its run holds something.
type rank struct{ class, since uint64 }

// The classes of ranks.
const (
	hotfix = iota
	goesFirst
	ordinary
)

func (a rank) before(b rank) bool {
	return a.class < b.class || a.class == b.class && a.since < b.since
}

// rankOf returns the rank of an acquire that comes now. In the simulation, every user may break locks.
func (k *checker) rankOf(x *request) rank {
	r := rank{ordinary, k.arrivals + 1}
	isUncovered := func(w gate.Want) bool {
		covers := func(ref string) bool { return freezeOn(ref).meets(gate.Want{Name: w.Name}) }
		return !slices.ContainsFunc(slices.Collect(x.attributes.AllThrough), covers)
	}
	if x.attributes.Through != "" && !slices.ContainsFunc(k.poolOf(x), isUncovered) {
		r.class = hotfix
	} else if x.attributes.First {
		r.class = goesFirst
	}
	return r
}

// noteGrantedRepeat updates a waiting request that gets its tokens because its repeat need not wait (rule 6). It is
// then nested as the repeat is (rule 28). The ranks can differ, too: once a resource is removed, the same selector
// may count as a hotfix.
func (k *checker) noteGrantedRepeat(cmd *gate.Command, result *gate.Result, ev *gate.Event) {
	op, isAcquire := cmd.Op.(*gate.Acquire)
	isAnswer := slices.ContainsFunc(result.Grants, func(g gate.Grant) bool { return g.Token == ev.Token })
	x := k.request(ev.Request)
	if !isAcquire || op.Resume != 0 || !isAnswer || x == nil {
		return
	}
	repeat := k.requestOf(cmd)
	repeat.attributes.First = x.attributes.First // it may have been promoted
	x.attributes, x.outerRuns = repeat.attributes, repeat.outerRuns
	x.holder = x.holder || k.holdsAny(x)
	if repeat.rank.before(x.rank) {
		x.rank = repeat.rank
	}
}

// checkInherited checks that the event of a new hold has the outer run and the through that the rules give it.
// The audit log shows a hotfix by these.
func (k *checker) checkInherited(h *hold, ev *gate.Event) {
	var told gate.Attributes
	if ev.Details != nil {
		told = ev.Details.Attributes
	}
	got, want := slices.Sorted(told.AllThrough), slices.Sorted(h.AllThrough)
	if told.Outer != h.Outer || !slices.Equal(got, want) {
		k.w.fail("nesting", "token %d of %s is inside %q and goes through %v, instead of %q and %v",
			h.token, h.run, told.Outer, got, h.Outer, want)
	}
}

// promoted notes that an operator has promoted a request.
func (k *checker) promoted(number uint64) {
	x := k.request(number)
	if k.arrivals++; x.rank.class == ordinary {
		x.rank = rank{goesFirst, k.arrivals}
	}
	x.attributes.First = true
	k.w.stats.Promotions++
}

// passes reports whether the request may get w beside the hold.
func (x *request) passes(h *hold, w gate.Want) bool {
	isItself := h.want.Name == w.Name && x.limit == 0 && h.limit == 0
	switch {
	case h.run == "", h.session != 0, !goesThrough(&x.attributes, h.want.Name):
		return false
	case h.hasFailed && !h.kept: // a retry is at work
		return false
	case !isItself && !isAbove(h.want.Name, w.Name):
		return false
	case h.want.Scope == gate.Tree && h.Through == "" && h.limit == 0:
		return true
	}
	isOwnBooking := h.HoldFor > 0 && h.user == x.user
	return x.isJob && (h.kept || isOwnBooking)
}

// isLaterBooking reports whether the hold ends by itself and has passed the request (rule 21).
func (h *hold) isLaterBooking(x *request) bool {
	return h.HoldFor > 0 && !h.kept && !h.First && h.token > x.lastToken
}

// setEnd notes that a hold is to end after length, or never. timer is the token of its timer.
func (k *checker) setEnd(h *hold, o *gate.Outcome, timer uint64, start gate.Wall, length time.Duration) {
	if h.HoldFor > 0 {
		h.window = 0
	}
	if h.HoldFor = length; length > 0 {
		k.openWindow(h, o, timer, start, length)
	}
}

// carryOver gives h, which replaces own, the attributes and the end that the rules require.
func (k *checker) carryOver(h, own *hold, asked request, o *gate.Outcome, at gate.Wall) {
	h.Attributes, h.window, h.kept, h.keepFor = own.Attributes, own.window, own.kept, own.keepFor
	h.hasFailed, h.failedUntil, h.wasWriter = own.hasFailed, own.failedUntil, own.wasWriter
	if h.token == own.token {
		return
	}
	passesAgain := own.session == 0 && asked.attributes.Through != ""
	if h.want != own.want || passesAgain {
		h.Through, h.AlsoThrough = asked.attributes.Through, asked.attributes.AlsoThrough
	}
	isRetry := own.kept && own.hasFailed
	if h.session != own.session || isRetry {
		h.KeepOnFailure, h.kept = asked.attributes.KeepOnFailure, false
		h.Outer = asked.attributes.Outer
	}
	if own.session == 0 && (own.window == 0 || own.HoldFor > 0) {
		k.setEnd(h, o, h.token, at, asked.attributes.HoldFor)
	}
	if !own.kept || h.kept {
		return
	}
	if own.hasFailed {
		k.w.stats.Takeovers++
		h.failedUntil = k.windows[own.window].end()
	}
	if asked.minHold > 0 {
		k.openWindow(h, o, h.token, at, asked.minHold)
	}
}

// extended checks that a hold gets the end that was asked for, and keeps its token.
func (k *checker) extended(p *proposal, o *gate.Outcome, ev *gate.Event) {
	i := slices.IndexFunc(k.holds, func(h hold) bool { return h.token == ev.Token && k.isOwn(&h, ev.Run) })
	if i < 0 {
		k.w.fail("extend", "token %d of %s is extended, but is not held", ev.Token, ev.Run)
		return
	}
	h, length := &k.holds[i], p.cmd.Op.(*gate.Acquire).HoldFor
	if k.w.stats.Extensions++; h.session != 0 {
		h.keepFor = length
		return
	}
	timer := uint64(0)
	if i := slices.IndexFunc(o.Timers, func(t gate.Timer) bool { return t.ID > k.token && t.Kind == gate.MinHold }); i >= 0 {
		timer = o.Timers[i].ID
	}
	k.token = max(k.token, timer)
	k.setEnd(h, o, timer, ev.At, length)
}

// keptAfter reports whether a hold that ends must be kept, and returns it with its new keepFor and hasFailed.
func (k *checker) keptAfter(p *proposal, h hold, ev *gate.Event) (_ hold, ok bool) {
	var length time.Duration
	kind, isSuccess := ev.Kind, false
	bySession, hasFailed := kind == gate.EventExpired, kind == gate.EventExpired
	switch op := p.cmd.Op.(type) {
	case *gate.Release:
		if kind == gate.EventReleased {
			bySession, hasFailed = p.cmd.Session.Number == h.session, op.Failure != "" && !op.NoKeep
			isSuccess = op.Failure == ""
		}
	case *gate.CloseSession:
		bySession = true
	case *gate.Break:
		if kind == gate.EventReleased || h.kept { // a person deals with it
			return hold{}, false
		}
		hasFailed = true
	default:
		_, isTimeout := op.(*gate.Expire)
		isRetryOutOfTime := isTimeout && h.hasFailed && !h.kept
		if kind != gate.EventExpired && !isRetryOutOfTime {
			return hold{}, false
		}
	}
	isUnrepaired := h.hasFailed && !isSuccess
	if h.kept {
		h.failedUntil = k.windows[h.window].end()
	}
	switch {
	case bySession && h.keepFor > 0:
		length = h.keepFor
	case hasFailed && h.KeepOnFailure > 0:
		length = h.KeepOnFailure
	case isUnrepaired && h.failedUntil == 0:
		return h, true
	case isUnrepaired:
		length = time.Duration(max(1, h.failedUntil-ev.At)) * time.Millisecond
	default:
		return hold{}, false
	}
	if h.window != 0 && h.HoldFor == 0 {
		length = max(length, k.windows[h.window].length)
	}
	if s := k.sessions[h.session]; kind != gate.EventReleased && s != nil {
		length = max(length, s.lockDelay)
	}
	h.keepFor = length
	h.hasFailed = hasFailed || isUnrepaired
	return h, true
}

// keep checks the event after the end of a hold that must be kept: the run gets the name again at once.
func (k *checker) keep(o *gate.Outcome, ev *gate.Event) {
	h, length := k.keeping, k.keeping.keepFor
	k.keeping = hold{}
	isKept := ev.Kind == gate.EventAcquired && ev.Details != nil && ev.Details.Kept && ev.Session.IsZero()
	if !isKept || ev.Run != h.run || h.want != (gate.Want{Name: ev.Name, Mode: ev.Mode, Scope: ev.Scope}) || ev.Token <= k.token {
		k.w.fail("keep", "token %d of %s is not kept", h.token, h.run)
		return
	}
	if slices.Contains(k.windowsEnded, h.token) { // the same expiry may have ended the window after the hold
		length = max(length, ev.Details.HoldFor)
	}
	h.session, h.token, h.kept, h.keepFor = 0, ev.Token, true, 0
	k.token, k.runOf[h.token] = h.token, h.run
	k.setEnd(&h, o, h.token, ev.At, length)
	k.addHold(h)
	k.keptTokens[h.token] = true
	k.w.stats.Kept++
}
