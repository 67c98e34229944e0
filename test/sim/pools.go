package sim

import (
	"cmp"
	"fmt"
	"slices"

	"lockd/gate"
)

// This file checks limits and slots (rule 7), and pools (rule 21).

// needs returns how many of its names the request must get.
func (x *request) needs() int { return cmp.Or(x.any, len(x.wants)) }

// lowerLimit returns the lower of two limits. Zero means no limit.
func lowerLimit(a, b uint32) uint32 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// resultOf returns the result of the request with that number, if the outcome has ended it, or else nil.
func resultOf(o *gate.Outcome, number uint64) *gate.Result {
	for i := range o.EndedRequests {
		if o.EndedRequests[i].Request == number {
			return &o.EndedRequests[i].Result
		}
	}
	return nil
}

// isGranted reports whether the outcome has granted the request with that number.
func isGranted(o *gate.Outcome, number uint64) bool {
	result := resultOf(o, number)
	return result != nil && result.Code == gate.Acquired
}

// assignSlot gives a hold the limit and the slot that the rules require, and checks that the answer reports them.
// own is the run's hold that h replaces, or nil. limit is that of the request.
func (k *checker) assignSlot(h, own *hold, limit uint32, result *gate.Result) {
	isKey := h.want.Name.Kind == gate.Key
	switch {
	case !isKey && h.want.Mode == gate.Exclusive:
	case own != nil:
		h.limit, h.slot = own.limit, own.slot
	default:
		h.limit = limit
		hasSlot := func(x hold) bool { return x.want.Name == h.want.Name && x.limit > 1 && x.slot == h.slot }
		for limit > 1 && slices.ContainsFunc(k.holds, hasSlot) {
			h.slot++
		}
	}
	i := slices.IndexFunc(result.Grants, func(g gate.Grant) bool { return g.Token == h.token })
	if i < 0 {
		k.w.fail("answers", "%s is granted %v, but is told: %s", h.run, h.want.Name, resultText(result))
		return
	}
	g := result.Grants[i]
	if isKey {
		g.Limit = result.Limit
	}
	if g.Limit != h.limit || g.Slot != h.slot {
		k.w.fail("slots", "%s gets slot %d of %d at %v instead of slot %d of %d",
			h.run, g.Slot, g.Limit, g.Name, h.slot, h.limit)
	}
	if !isKey && h.slot > 0 {
		k.w.stats.Slots++
	}
}

// has reports whether the run holds a want already, at least as strongly.
func (k *checker) has(run string, w gate.Want) bool {
	return slices.ContainsFunc(k.holds, func(h hold) bool {
		return h.want.Name == w.Name && h.want.Mode <= w.Mode && h.want.Scope >= w.Scope && k.isOwn(&h, run)
	})
}

// isTaken reports whether the holds for which counts is true keep request x from w: one of them conflicts with w,
// or they leave no room for another holder.
func (k *checker) isTaken(x *request, w gate.Want, counts func(*hold) bool) bool {
	holders, limit, isHolder := uint32(0), x.limit, false
	for i := range k.holds {
		switch h := &k.holds[i]; {
		case k.isOwn(h, x.run):
			isHolder = isHolder || h.want.Name == w.Name
		case !counts(h):
		case conflict(h.want, w) && !x.passes(h, w):
			return true
		case h.want.Name == w.Name:
			holders, limit = holders+1, lowerLimit(limit, h.limit)
		}
	}
	return !isHolder && limit > 0 && holders >= limit
}

// isParked reports whether a request for several names of a pool has too few in service, because of freezes or
// persistent holds. Such a request keeps no name from others.
func (k *checker) isParked(x *request) bool {
	if x.any < 2 {
		return false
	}
	inService, counts := 0, func(h *hold) bool { return h.run != "" && h.session == 0 && !h.isLaterBooking(x) }
	for _, w := range k.strengthened(x) {
		if k.reenters(x, w) || !k.isShut(x, w) && !k.isTaken(x, w, counts) {
			inService++
		}
	}
	return inService < x.any
}

// poolAnswer is a grant of a pool, with the request that it answers.
type poolAnswer struct {
	request request
	result  *gate.Result
}

// poolAnswers returns the grants of pools in an outcome. The lists must still describe the table before it.
// isFirst says that the outcome's own result is not the copy of an earlier one.
func (k *checker) poolAnswers(p *proposal, o *gate.Outcome, isFirst bool) (all []poolAnswer) {
	op, _ := p.cmd.Op.(*gate.Acquire)
	if op != nil && op.Any > 0 && isFirst && o.Result.Code == gate.Acquired {
		all = append(all, k.answerOf(k.requestOf(p.cmd), &o.Result, nil))
	}
	for i := range o.EndedRequests {
		e := &o.EndedRequests[i]
		x := k.request(e.Request)
		if x == nil && op != nil { // the command has queued it
			queued := k.requestOf(p.cmd)
			x = &queued
		}
		if x != nil && x.any > 0 && e.Result.Code == gate.Acquired {
			var earlier []gate.Grant
			if op != nil && op.Run == x.run {
				earlier = o.Result.Grants
			}
			all = append(all, k.answerOf(*x, &e.Result, earlier))
		}
	}
	return all
}

// checkCompletePools checks the answers whose tokens have all been granted, and returns the others. The check cannot
// wait for the last event: the grant of the run's waiting request may replace these holds in the same outcome.
func (k *checker) checkCompletePools(answers []poolAnswer) (rest []poolAnswer) {
	for _, a := range answers {
		if slices.ContainsFunc(a.result.Grants, func(g gate.Grant) bool { return g.Token > k.token }) {
			rest = append(rest, a)
		} else {
			k.checkPoolAnswer(a)
		}
	}
	return rest
}

// checkPoolAnswer checks that a run holds exactly as many names of a pool as it has asked for. If it asks again
// while it has these holds, it must get the same names.
func (k *checker) checkPoolAnswer(a poolAnswer) {
	x, grants := &a.request, a.result.Grants
	isHeld := func(g gate.Grant) bool {
		w := gate.Want{Name: g.Name, Mode: g.Mode, Scope: g.Scope}
		return slices.ContainsFunc(k.holds, func(h hold) bool {
			return h.token == g.Token && h.want == w && k.isOwn(&h, x.run)
		})
	}
	held := 0
	for _, w := range x.wants {
		isGrant := func(g gate.Grant) bool { return g.Name == w.Name && isHeld(g) }
		if slices.ContainsFunc(grants, isGrant) && k.has(x.run, w) {
			held++
		}
	}
	if held != x.any || len(grants) != x.any {
		k.w.fail("pool", "%s wants %d of %v, and holds %d of: %s", x.run, x.any, x.wants, held, resultText(a.result))
	}
	k.w.stats.PoolGrants++
	key := fmt.Sprint(x.run, x.session, x.wants, x.any, x.limit, x.attributes.Select)
	before := k.poolGrants[key]
	k.poolGrants[key] = grants
	if before == nil || slices.ContainsFunc(before, func(g gate.Grant) bool { return !isHeld(g) }) {
		return
	}
	k.w.stats.PoolRepeats++
	if !slices.EqualFunc(before, grants, func(a, b gate.Grant) bool { return a.Name == b.Name }) {
		k.w.fail("pool", "%s asks again for %v and gets other names: %s", x.run, x.wants, resultText(a.result))
	}
}
