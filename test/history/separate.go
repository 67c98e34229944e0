package history

import (
	"cmp"
	"fmt"
	"slices"
)

// SeparateAcquires gives each acquire of one run but the last a run of its own. It finds the runs with Again: a hold
// with a smaller token than the last grant belongs to an earlier acquire, which was never answered and may have ended
// at any time. SeparateAcquires does not change ops.
func SeparateAcquires(ops []Op) []Op {
	ops = splitRegrants(ops)
	last := lastTokens(ops)
	if len(last) == 0 {
		return ops
	}
	ops = slices.Clone(ops)
	earlier := make(map[string]Op)
	// seen has one token of each earlier acquire of a run. The tokens of one acquire are adjacent.
	seen := make(map[string][]uint64)
	first := func(p holdKey, token uint64) (string, bool) {
		acquire, again := last[p]
		if !again { // a refusal lists holders under the name that it was asked for, not under their own
			acquire, again = last[holdKey{run: p.run}]
		}
		if !again || token == 0 || token >= acquire.token {
			return "", false
		}
		op := acquire.op
		nth := slices.IndexFunc(seen[p.run], func(t uint64) bool {
			return max(t, token)-min(t,
				token) < uint64(len(op.Wants))
		})
		if nth < 0 {
			nth, seen[p.run] = len(seen[p.run]), append(seen[p.run], token)
		}
		run := fmt.Sprint(p.run, " before ", nth+1)
		op.Run, op.Outcome, op.End, op.Index, op.Exact, op.Queued = run, Unknown, Never, 0, false, nil
		op.Wants = slices.Clone(op.Wants)
		for i := range op.Wants {
			op.Wants[i].Token = 0
		}
		earlier[run] = op
		return run, true
	}
	for i := range ops {
		op := &ops[i]
		op.Holders = slices.Clone(op.Holders)
		for j, h := range op.Holders {
			if run, yes := first(holdKey{h.Run, h.Name}, h.Token); yes {
				op.Holders[j].Run = run
			}
		}
		if op.Kind == Break {
			if run, yes := first(holdKey{op.Run, op.Wants[0].Name}, op.Wants[0].Token); yes {
				op.Run = run
			}
		}
	}
	for _, op := range earlier {
		ops = append(ops, op)
		op.Kind = Release
		ops = append(ops, op)
	}
	return ops
}

// splitRegrants makes two acquires of one that got only some of its names anew: an operator had broken them after an
// earlier acquire, and the run had kept the others (rule 3). The acquire of the kept names comes first.
func splitRegrants(ops []Op) (split []Op) {
	broken := make(map[holdKey]uint64)
	for _, op := range ops {
		if op.Kind == Break && op.mayBeApplied() {
			key := holdKey{op.Run, op.Wants[0].Name}
			broken[key] = min(cmp.Or(broken[key], op.Wants[0].Token), op.Wants[0].Token)
		}
	}
	for _, op := range ops {
		kept, anew := op, op
		kept.Wants, anew.Wants = nil, nil
		kept.Index, kept.Exact, kept.Queued = 0, false, nil
		var brokenToken uint64
		for _, w := range op.Wants {
			if token := broken[holdKey{op.Run, w.Name}]; token != 0 && token < w.Token {
				anew.Wants, brokenToken = append(anew.Wants, w), token
			} else {
				kept.Wants = append(kept.Wants, w)
			}
		}
		isLater := func(w Want) bool { return w.Token >= brokenToken+uint64(len(op.Wants)) }
		if op.Kind == Acquire && op.Again && len(anew.Wants) > 0 && len(kept.Wants) > 0 &&
			!slices.ContainsFunc(kept.Wants, isLater) {
			split = append(split, kept, anew)
		} else {
			split = append(split, op)
		}
	}
	return split
}

// A lastGrant is the last known grant of a name to a run with Again.
type lastGrant struct {
	op    Op
	token uint64
}

// lastTokens also has the lowest token of each run's last grant, under the empty name.
func lastTokens(ops []Op) map[holdKey]lastGrant {
	last := make(map[holdKey]lastGrant)
	for _, op := range ops {
		if op.Kind == Acquire && op.Again {
			for _, w := range op.Wants {
				last[holdKey{op.Run, w.Name}] = lastGrant{op, w.Token}
			}
			lowest := slices.MinFunc(op.Wants, func(a, b Want) int { return cmp.Compare(a.Token, b.Token) })
			if kept, isSplit := last[holdKey{run: op.Run}]; isSplit {
				lowest.Token = min(lowest.Token, kept.token)
			}
			last[holdKey{run: op.Run}] = lastGrant{op, lowest.Token}
		}
	}
	for _, op := range ops {
		for _, h := range op.Holders {
			p := holdKey{h.Run, h.Name}
			if l, again := last[p]; again && l.op.Outcome == Unknown {
				l.token = max(l.token, h.Token)
				last[p] = l
			}
		}
	}
	return last
}
