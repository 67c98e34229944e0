package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// SeparateAcquires gives each acquire of one run but the last a run of its own. It finds the runs with Again: a hold
// with a smaller token than the last grant belongs to an earlier acquire, which was never answered and may have ended
// at any time. With Resent, a larger token belongs to a later acquire. SeparateAcquires does not change ops.
func SeparateAcquires(ops []Op) []Op {
	ops = splitRegrants(separateLateCopies(ops))
	last := lastGrants(ops)
	earlier := make(map[string]Op)
	// seen has one token of each earlier acquire of a run. The tokens of one acquire are adjacent.
	seen := make(map[string][]uint64)
	runOf := func(p holdKey, token uint64) string {
		grant, isEarlier := grantAfter(last[p.run], p.name, token)
		if !isEarlier {
			return p.run
		}
		op := grant.op
		nth := slices.IndexFunc(seen[p.run], func(t uint64) bool {
			return max(t, token)-min(t, token) < uint64(len(op.Wants))
		})
		if nth < 0 {
			nth, seen[p.run] = len(seen[p.run]), append(seen[p.run], token)
		}
		run := fmt.Sprint(p.run, " before ", nth+1)
		isNamed := grant.name == p.name
		if !isNamed && len(op.Wants) < len(last[p.run]) {
			op = anyOneOf(last[p.run])
		}
		if _, isKnown := earlier[run]; isNamed || !isKnown {
			earlier[run] = withoutAnswer(op, run)
		}
		return run
	}
	for i := range ops {
		op := &ops[i]
		op.Holders = slices.Clone(op.Holders)
		for j, h := range op.Holders {
			op.Holders[j].Run = runOf(holdKey{h.Run, h.Name}, h.Token)
		}
		if op.Kind == Break {
			op.Run = runOf(holdKey{op.Run, op.Wants[0].Name}, op.Wants[0].Token)
		}
	}
	return appendWithReleases(ops, earlier)
}

// separateLateCopies gives the holds that have followed the grant of an acquire with Resent a run of their own.
func separateLateCopies(ops []Op) []Op {
	resent, late := make(map[string]Op), make(map[string]Op)
	for _, op := range ops {
		if op.Resent {
			resent[op.Run] = op
		}
	}
	runOf := func(run string, token uint64) string {
		op, found := resent[run]
		if !found || slices.ContainsFunc(op.Wants, func(w Want) bool { return token <= w.Token }) {
			return run
		}
		op = withoutAnswer(op, run+" late")
		op.Session, op.TTL, op.Leased = "", 0, op.isInSession() // it has a session of its own, which may end at any time
		late[op.Run] = op
		return op.Run
	}
	ops = slices.Clone(ops)
	for i := range ops {
		op := &ops[i]
		op.Holders = slices.Clone(op.Holders)
		for j, h := range op.Holders {
			op.Holders[j].Run = runOf(h.Run, h.Token)
		}
		if op.Kind == Break {
			op.Run = runOf(op.Run, op.Wants[0].Token)
		}
	}
	return appendWithReleases(ops, late)
}

// appendWithReleases appends acquires without an answer, each with a release that may be applied at any time.
func appendWithReleases(ops []Op, acquires map[string]Op) []Op {
	for _, run := range slices.Sorted(maps.Keys(acquires)) {
		op := acquires[run]
		ops = append(ops, op)
		op.Kind = Release
		ops = append(ops, op)
	}
	return ops
}

// withoutAnswer returns a copy of an acquire, for another run and without an answer.
func withoutAnswer(op Op, run string) Op {
	op.Run, op.Outcome, op.End, op.Index, op.Exact, op.Queued = run, Unknown, Never, 0, false, nil
	op.Wants = slices.Clone(op.Wants)
	for i := range op.Wants {
		op.Wants[i].Token = 0
	}
	return op
}

// anyOneOf returns an acquire of any one name of a call that [splitRegrants] has split.
func anyOneOf(last []lastGrant) Op {
	op := last[0].op
	for _, grant := range last {
		w := grant.op.Wants[0]
		w.Token = 0
		op.Pool = append(op.Pool, w)
	}
	op.Any, op.Wants = 1, op.Pool
	return op
}

// splitRegrants makes one operation for each name of a call that got a broken name anew. The run may have kept its
// other names meanwhile (rule 3), so they need not come from one grant.
func splitRegrants(ops []Op) (split []Op) {
	highest, broken := highestTokens(ops), make(map[holdKey]uint64)
	for _, op := range ops {
		if op.Kind == Break && op.mayBeApplied() {
			key := holdKey{op.Run, op.Wants[0].Name}
			broken[key] = min(cmp.Or(broken[key], op.Wants[0].Token), op.Wants[0].Token)
		}
	}
	for _, op := range ops {
		isAnew := func(w Want) bool {
			token := broken[holdKey{op.Run, w.Name}]
			// Without an answer, the only sign may be a refusal, which does not say which name a token is for.
			isOutdated := op.Outcome == Unknown && token+uint64(len(op.Wants)) <= highest[holdKey{run: op.Run}]
			return token != 0 && (token < highest[holdKey{op.Run, w.Name}] || isOutdated)
		}
		if !op.Again || !slices.ContainsFunc(op.Wants, isAnew) {
			split = append(split, op)
			continue
		}
		for _, w := range op.Wants {
			one := op
			one.Wants, one.Index, one.Exact, one.Queued = []Want{w}, 0, false, nil
			split = append(split, one)
		}
	}
	return split
}

// highestTokens returns the highest token that any answer shows for each run and name. The empty name stands for all.
func highestTokens(ops []Op) map[holdKey]uint64 {
	highest := make(map[holdKey]uint64)
	note := func(run string, name Name, token uint64) {
		for _, p := range []holdKey{{run, name}, {run: run}} {
			highest[p] = max(highest[p], token)
		}
	}
	for _, op := range ops {
		for _, h := range op.Holders {
			note(h.Run, h.Name, h.Token)
		}
		if op.Kind == Acquire {
			for _, w := range op.Wants {
				note(op.Run, w.Name, w.Token)
			}
		}
	}
	return highest
}

// A lastGrant is the last known grant of a name to a run with Again.
type lastGrant struct {
	op   Op
	name Name
	// token is a lower bound if op has no answer.
	token uint64
}

// lastGrants returns the last grants of each run with Again.
func lastGrants(ops []Op) map[string][]lastGrant {
	highest, last := highestTokens(ops), make(map[string][]lastGrant)
	for _, op := range ops {
		if op.Kind != Acquire || !op.Again {
			continue
		}
		for _, w := range op.Wants {
			// The other tokens of the last grant are adjacent to the highest one.
			if token, others := highest[holdKey{run: op.Run}], uint64(len(op.Wants)-1); op.Outcome == Unknown {
				w.Token = token - min(token, others)
			}
			last[op.Run] = append(last[op.Run], lastGrant{op, w.Name, w.Token})
		}
	}
	return last
}

// grantAfter returns the one of a run's last grants that has followed a hold, if there is one.
func grantAfter(last []lastGrant, name Name, token uint64) (grant lastGrant, isEarlier bool) {
	if len(last) == 0 || token == 0 {
		return grant, false
	}
	if i := slices.IndexFunc(last, func(g lastGrant) bool { return g.name == name }); i >= 0 {
		return last[i], token < last[i].token
	}
	// A refusal lists holders under the name that it was asked for, not under their own.
	grant = slices.MaxFunc(last, func(a, b lastGrant) int { return cmp.Compare(a.token, b.token) })
	return grant, token < grant.token && !slices.ContainsFunc(last, func(g lastGrant) bool { return g.token == token })
}
