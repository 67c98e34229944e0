package sim

import (
	"slices"

	"lockd/gate"
)

// This file checks which requests are refused as deadlocks, also through nested runs (rules 6 and 28). It leaves to
// package gate when a pool or a limit offers a way out: such a cycle may be refused, and any other must be.

// checkDeadlock checks the response to an acquire. The lists must still describe the table before the command.
func (k *checker) checkDeadlock(cmd *gate.Command, result *gate.Result) {
	op, _ := cmd.Op.(*gate.Acquire)
	if op == nil || op.Resume != 0 {
		return
	}
	x := k.requestOf(cmd)
	switch {
	case result.Code == gate.Deadlock && !k.closesCycle(&x, false):
		k.w.fail("deadlock", "%s closes no cycle, but is told: %s", commandText(cmd), resultText(result))
	case result.Code == gate.Deadlock && len(x.outerRuns) > 0:
		k.w.stats.NestedCycles++
	case result.Code == gate.Queued && !result.SameRun && k.request(result.Request) == nil && k.closesCycle(&x, true):
		k.w.fail("deadlock", "%s closes a cycle, but is queued", commandText(cmd))
	}
}

// closesCycle reports whether x would wait for a run that waits for x. With onlyCertain, it ignores pools and limits.
func (k *checker) closesCycle(x *request, onlyCertain bool) bool {
	runs := k.runsInTheWay(x, onlyCertain)
	for i := 0; i < len(runs); i++ {
		if k.waitsFor(runs[i], x, onlyCertain) {
			return true
		}
		for j := range k.requests {
			q := &k.requests[j]
			isActive := !q.deferred && q.run != x.run && !k.hasExpired(q.session)
			if !isActive || !k.waitsFor(runs[i], q, onlyCertain) {
				continue
			}
			for _, run := range k.runsInTheWay(q, onlyCertain) {
				if !slices.Contains(runs, run) {
					runs = append(runs, run)
				}
			}
		}
	}
	return false
}

// waitsFor reports whether a run cannot finish before the request has ended. That is certain only if no
// outer run can be in the way, and possible unless one certainly is.
func (k *checker) waitsFor(run string, x *request, onlyCertain bool) bool {
	if run == x.run || !x.isPartOf(run) {
		return run == x.run
	}
	return !slices.ContainsFunc(k.runsInTheWay(x, !onlyCertain), x.isPartOf)
}

// runsInTheWay returns the other runs for whose holds a request waits.
func (k *checker) runsInTheWay(x *request, onlyCertain bool) (runs []string) {
	if onlyCertain && x.any > 0 {
		return nil
	}
	wants := k.strengthened(x)
	for i := range k.holds {
		h := &k.holds[i]
		if h.run == "" || h.run == x.run || k.hasExpired(h.session) {
			continue
		}
		isSlot := func(other hold) bool { return other.want.Name == h.want.Name && other.limit > 1 }
		blocks := func(w gate.Want) bool {
			competesForSlot := !onlyCertain && w.Name == h.want.Name && (x.limit > 1 || slices.ContainsFunc(k.holds, isSlot))
			excludes := conflict(h.want, w) && !x.passes(h, w) // a hold that is passed still has its slot
			return (excludes || competesForSlot) && !k.reenters(x, w)
		}
		if slices.ContainsFunc(wants, blocks) {
			runs = append(runs, h.run)
		}
	}
	return runs
}
