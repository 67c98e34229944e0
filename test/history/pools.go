package history

import (
	"cmp"
	"fmt"
	"slices"
)

// lowerLimit returns the lower of two limits. Zero means no limit.
func lowerLimit(a, b int) int { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// asked returns all names that an acquire has asked for.
func (o *Op) asked() []Want {
	if o.Any > 0 {
		return o.Pool
	}
	return o.Wants
}

// hasRightNames reports whether Wants are exactly Any different names of the pool.
func (o *Op) hasRightNames() bool {
	found := 0
	for _, p := range o.Pool {
		if slices.ContainsFunc(o.Wants, func(w Want) bool { return w.Name == p.Name }) {
			found++
		}
	}
	return found == o.Any && len(o.Wants) == o.Any
}

// checkPools checks the number of names that each acquire of a pool has got. Without an answer, it counts those
// that reads show.
func (r *replay) checkPools() {
	granted := make(map[string]int)
	for _, g := range r.holds {
		granted[g.grant.Run]++
	}
	for _, op := range r.ops {
		if op.Any > 0 && (op.Outcome == OK && !op.hasRightNames() || granted[op.Run] > op.Any) {
			r.violated(PoolSize, fmt.Sprintf("%s wants %d of %v", op.Run, op.Any, op.Pool), op)
		}
	}
}

// checkRoom checks that a new hold leaves its reference with no more holders than each of them allows.
func (r *replay) checkRoom(g *hold, at uint64) {
	holders, limit := 1, g.grant.Limit
	for h := range r.state {
		if h.want.Name == g.want.Name && !h.mayBeOver(at, g.grant.End) {
			holders, limit = holders+1, lowerLimit(limit, h.grant.Limit)
		}
	}
	if limit > 0 && holders > limit {
		r.violated(Exclusion, fmt.Sprintf("%s has %d holders, its limit is %d", g.want.Name, holders, limit), g.grant)
	}
}

// mayFill reports whether the hold may have left no room for an acquire, because some run has a limit for its name.
func (r *replay) mayFill(g *hold, refused Op) bool {
	wantsName := func(op Op) bool {
		return slices.ContainsFunc(op.asked(), func(w Want) bool { return w.Name == g.want.Name })
	}
	return wantsName(refused) && slices.ContainsFunc(r.ops, func(op Op) bool { return op.Limit > 1 && wantsName(op) })
}

// alternatives returns what an operation may have done. An acquire of a pool without an answer may have got any
// subset of the right size. The model applies at most one of them.
func alternatives(op *Op) []*Op {
	if op.Any == 0 || op.Outcome != Unknown {
		return []*Op{op}
	}
	var all []*Op
	for _, wants := range subsets(op.Pool, op.Any) {
		one := *op
		one.Wants = wants
		all = append(all, &one)
	}
	return all
}

// subsets returns all ways to choose size of the wants.
func subsets(wants []Want, size int) (all [][]Want) {
	if size == 0 {
		return [][]Want{nil}
	}
	for i, w := range wants {
		for _, rest := range subsets(wants[i+1:], size-1) {
			all = append(all, append([]Want{w}, rest...))
		}
	}
	return all
}
