package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Replay applies the history to a sequential lock table in the order of the log, which follows from exact indices and
// from the tokens of grants.
//
// If no answer confirms the end of a hold, the hold may have ended from when the first command was sent that could end
// it, or from when its session could expire.
func Replay(ops []Op) []Violation {
	wrong := slices.Concat(indexOrder(ops), tokenOrder(ops), deadGrants(ops))
	parts := make(map[string][]Op)
	for _, op := range ops {
		if p := op.partition(); p != "" {
			parts[p] = append(parts[p], op)
		}
	}
	sessions := leases(ops)
	for _, p := range slices.Sorted(maps.Keys(parts)) {
		r := newReplay(parts[p], sessions)
		r.run()
		r.checkOrder()
		r.checkLockDelays()
		r.checkLatest()
		r.checkPools()
		wrong = append(wrong, r.wrong...)
	}
	return wrong
}

// A hold has what the history says about one hold.
type hold struct {
	want  Want
	grant Op
	// endIndex is the exact index of its end, or zero.
	endIndex uint64
	// The hold ended between from and by.
	from, by int64
	// certain is set if a release or a break has certainly ended the hold, and broken if it was a break.
	certain, broken bool
	// mayBeBroken is also set by a break without an answer.
	mayBeBroken bool
	// free is the earliest time at which other runs could acquire the name: from, or the end of the lock delay
	// or the window.
	free int64
	weaker
}

// mayBeOver reports whether the hold may have ended by index and time t.
func (g *hold) mayBeOver(index uint64, t int64) bool {
	if g.endIndex != 0 {
		return index == 0 || g.endIndex <= index
	}
	return g.from <= t
}

// holdKey identifies a hold: a run has at most one for each name.
type holdKey struct {
	run  string
	name Name
}

type replay struct {
	ops []Op
	// holds are sorted by token. next is the first one that is not granted yet.
	holds []*hold
	next  int
	byKey map[holdKey]*hold
	// state is the table: the holds at the current index.
	state map[*hold]bool
	wrong []Violation
}

func (r *replay) violated(rule Rule, text string, ops ...Op) {
	r.wrong = append(r.wrong, Violation{rule, text, ops})
}

func newReplay(ops []Op, sessions map[string]*lease) *replay {
	r := &replay{ops: ops, byKey: make(map[holdKey]*hold), state: make(map[*hold]bool)}
	shown := shownTokens(ops)
	for _, op := range ops {
		if op.Kind != Acquire || !op.mayBeApplied() {
			continue
		}
		for _, w := range op.Wants {
			p := holdKey{op.Run, w.Name}
			if w.Token == 0 {
				w.Token = shown[p]
			}
			if w.Token == 0 {
				continue // no answer shows a grant
			}
			if r.byKey[p] != nil {
				r.violated(BadRecord, "a run with two acquires of one name", r.byKey[p].grant, op)
			}
			g := &hold{want: w, grant: op, from: Never, by: Never, free: Never, weaker: unweakened}
			r.byKey[p] = g
			r.holds = append(r.holds, g)
		}
	}
	slices.SortFunc(r.holds, func(a, b *hold) int { return cmp.Compare(a.want.Token, b.want.Token) })
	r.findEnds(sessions)
	return r
}

// shownTokens returns the tokens that the answers to other clients show. A refused acquire of a reference may show holds
// of other names, so it does not count.
func shownTokens(ops []Op) map[holdKey]uint64 {
	tokens := make(map[holdKey]uint64)
	for _, op := range ops {
		if op.Kind != Read && !op.Wants[0].Name.IsKey() {
			continue
		}
		for _, h := range op.Holders {
			tokens[holdKey{h.Run, h.Name}] = h.Token
		}
	}
	return tokens
}

func (r *replay) findEnds(sessions map[string]*lease) {
	for _, op := range r.ops {
		if op.Kind == Downgrade && op.mayBeApplied() {
			if g := r.byKey[holdKey{op.Run, op.Wants[0].Name}]; g != nil {
				r.weaken(g, op)
			}
		}
	}
	for _, op := range r.ops {
		if op.Kind != Release && op.Kind != Break || !op.mayBeApplied() {
			continue
		}
		for _, w := range op.Wants {
			switch g := r.byKey[holdKey{op.Run, w.Name}]; {
			case g == nil:
			case g.certain && op.Outcome == OK:
				r.violated(Twice, g.grant.Run, g.grant, op)
			default:
				g.endBy(op)
			}
		}
	}
	for _, g := range r.holds {
		if l := sessions[g.grant.Session]; l != nil && !g.certain {
			g.endWith(l)
		}
		g.free = max(g.free, g.grant.windowEnd())
	}
}

// endBy adds a release or a break.
func (g *hold) endBy(op Op) {
	g.mayBeBroken = g.mayBeBroken || op.Kind == Break
	switch {
	case op.Outcome == OK:
		g.certain, g.broken = true, op.Kind == Break
		g.from, g.by, g.free = op.Start, op.End, g.freeAfter(op)
		if op.Exact {
			g.endIndex = op.Index
		}
	case !g.certain:
		g.from = min(g.from, op.Start)
		g.free = min(g.free, g.freeAfter(op))
	}
}

// endWith adds the end of the session.
func (g *hold) endWith(l *lease) {
	if len(l.ends) == 1 && l.ends[0].Outcome == OK && l.ends[0].Exact && g.from == Never && l.deadline() > l.ends[0].End {
		g.endIndex = l.ends[0].Index
	}
	g.from = min(g.from, l.closing, l.deadline())
	g.by = min(g.by, l.goneBy)
	g.free = min(g.free, l.closing, l.deadline()+g.delay())
}

// run applies the history index by index: first the changes, then the answers that changed nothing.
func (r *replay) run() {
	for _, i := range r.indices() {
		upTo := uint64(0)
		for _, g := range r.holds {
			if g.grant.Exact && g.grant.Outcome == OK && g.grant.Index <= i || g.endIndex != 0 && g.endIndex <= i {
				upTo = max(upTo, g.want.Token)
			}
		}
		r.grantUpTo(upTo, i)
		for g := range r.state {
			if g.endIndex == i {
				delete(r.state, g)
			}
		}
		for _, op := range r.ops {
			if op.Index != i {
				continue
			}
			switch {
			case op.Kind == Read && op.Outcome == OK:
				r.checkRead(op)
			case op.Outcome == Occupied:
				r.checkRefusal(op)
			case op.Outcome == NotHeld:
				r.checkNotHeld(op)
			}
		}
	}
	r.grantUpTo(Never, 0)
}

// indices returns all indices of the history, sorted.
func (r *replay) indices() []uint64 {
	set := make(map[uint64]bool)
	for _, op := range r.ops {
		if op.Index > 0 {
			set[op.Index] = true
		}
	}
	for _, g := range r.holds {
		if g.endIndex > 0 {
			set[g.endIndex] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// grantUpTo applies the grants up to a token, at index or earlier.
func (r *replay) grantUpTo(token, index uint64) {
	for ; r.next < len(r.holds) && r.holds[r.next].want.Token <= token; r.next++ {
		g := r.holds[r.next]
		at := index
		if g.grant.Exact && g.grant.Outcome == OK {
			at = g.grant.Index
		}
		r.grantOne(g, at)
	}
}

func (r *replay) grantOne(g *hold, at uint64) {
	sharers := 0
	for h := range r.state {
		if h.grant.Run == g.grant.Run || !conflict(h.wantAt(at, g.grant.End), g.want) {
			continue
		}
		over := h.mayBeOver(at, g.grant.End)
		switch {
		case g.want.Name.IsKey() && g.grant.Limit > 1:
			if !over {
				sharers++
			}
		case over:
			delete(r.state, h)
		default:
			r.violated(Exclusion, fmt.Sprintf("%v and %v", h.want, g.want), h.grant, g.grant)
		}
	}
	if sharers > 0 && sharers >= g.grant.Limit {
		r.violated(Exclusion, fmt.Sprintf("%d others hold %s", sharers, g.want.Name), g.grant)
	}
	if !g.want.Name.IsKey() {
		r.checkRoom(g, at)
	}
	r.state[g] = true
}

// conflict reports whether two runs cannot hold a and b at the same time, or whether both want the same key.
func conflict(a, b Want) bool {
	if a.Shared && b.Shared {
		return false
	}
	return a.Name == b.Name || a.Tree && below(b.Name, a.Name) || b.Tree && below(a.Name, b.Name)
}

func below(inner, outer Name) bool { return strings.HasPrefix(string(inner), string(outer)+"/") }

// checkRead compares a read with the table.
func (r *replay) checkRead(op Op) {
	name := op.Wants[0].Name
	for _, g := range r.holds {
		// Apply a grant without an exact index as late as possible.
		if g.grant.End < op.Start || shows(op, g) {
			if g.grant.Exact && g.grant.Outcome == OK && g.grant.Index > op.Index {
				break // indexOrder reports this
			}
			r.grantUpTo(g.want.Token, op.Index)
		}
	}
	for _, h := range op.Holders {
		switch g := r.byKey[holdKey{h.Run, h.Name}]; {
		case h.Run == "":
			r.checkLockDelay(h, op)
		case g == nil:
			r.violated(Phantom, h.Run, op)
		case g.want.Token != h.Token:
			r.violated(Tokens, fmt.Sprintf("%d is shown for %d", h.Token, g.want.Token), g.grant, op)
		case g.grant.Exact && g.grant.Outcome == OK && g.grant.Index > op.Index || g.grant.Start > op.End:
			r.violated(Phantom, h.Run+" was granted it later", g.grant, op)
		case !r.state[g] || g.by < op.Start:
			r.violated(StaleRead, h.Run, g.grant, op)
		default:
			r.checkMode(h, g, op)
		}
	}
	for g := range r.state {
		if g.want.Name != name || shows(op, g) {
			continue
		}
		if !g.mayBeOver(op.Index, op.End) {
			r.violated(LostHold, g.grant.Run+" is not shown", g.grant, op)
		}
		delete(r.state, g)
	}
}

func shows(op Op, g *hold) bool {
	return slices.ContainsFunc(op.Holders, func(h Holder) bool { return h.Run == g.grant.Run && h.Name == g.want.Name })
}

// shownHolders is how many holders a refusal names if there are more.
const shownHolders = 10

// checkRefusal checks the holders that a refusal names.
func (r *replay) checkRefusal(op Op) {
	if op.partition() != "" && op.Wants[0].Name.IsKey() && len(op.Holders) < min(max(op.Limit, 1), shownHolders) {
		r.checkFreeSlot(op)
	}
	for _, h := range op.Holders {
		switch g := r.holdOf(h); {
		case h.Run == "":
			r.checkLockDelay(h, op)
		case g == nil:
			r.violated(Phantom, fmt.Sprintf("%s with token %d", h.Run, h.Token), op)
		case g.grant.Exact && g.grant.Outcome == OK && g.grant.Index > op.Index || g.grant.Start > op.End:
			r.violated(Phantom, h.Run+" was granted it later", g.grant, op)
		case g.endIndex != 0 && g.endIndex < op.Index && op.Exact, g.by < op.Start:
			r.violated(StaleRead, h.Run+" is named as holder", g.grant, op)
		case !g.blocks(op) && !r.mayFill(g, op):
			r.violated(Phantom, h.Run+" is named, but does not conflict", g.grant, op)
		}
	}
}

// checkFreeSlot checks the refusal of a key that has a free slot, by the holders that it names. Only the repeat of a
// command may say that, and then it must name every holder. Linearize checks that the key was full at the first attempt.
func (r *replay) checkFreeSlot(op Op) {
	if !op.Repeated || op.Exact {
		r.violated(Phantom, fmt.Sprintf("refused by %d holders", len(op.Holders)), op)
		return
	}
	for _, g := range r.holds {
		granted := g.grant.Outcome == OK && (g.grant.End < op.Start || g.grant.Index != 0 && g.grant.Index < op.Index)
		if granted && g.want.Name == op.Wants[0].Name && !shows(op, g) && !g.mayBeOver(op.Index, op.End) {
			r.violated(LostHold, g.grant.Run+" is not named", g.grant, op)
		}
	}
}

// holdOf finds a hold that a refusal names. It may be on a name above or below the refused one. An unanswered acquire may
// have any token.
func (r *replay) holdOf(h Holder) *hold {
	for _, g := range r.holds {
		if g.grant.Run == h.Run && g.want.Token == h.Token {
			return g
		}
	}
	for i := range r.ops {
		if op := &r.ops[i]; op.Kind == Acquire && op.Run == h.Run && op.Outcome == Unknown {
			return &hold{want: Want{Token: h.Token}, grant: *op, from: op.Start, by: Never, free: op.Start, weaker: unweakened}
		}
	}
	return nil
}

// checkNotHeld checks that a command that was answered with NotHeld did not name existing holds only.
func (r *replay) checkNotHeld(op Op) {
	var last *hold
	for _, w := range op.Wants {
		last = r.byKey[holdKey{op.Run, w.Name}]
		if last == nil || last.grant.End >= op.Start || last.mayBeOver(op.Index, op.End) {
			return
		}
	}
	r.violated(LostHold, "it was not found", last.grant, op)
}
