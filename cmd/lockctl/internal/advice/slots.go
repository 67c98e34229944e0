package advice

import (
	"fmt"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// BlockedSlots names the run whose missing or lower --limit keeps slots of n empty, or returns "". wanted is the limit
// of a request that n may not list, or zero.
func BlockedSlots(n *locks.Entry, wanted uint32) string {
	for _, w := range n.Waiters {
		wanted = max(wanted, w.Limit)
	}
	highest := wanted
	for _, h := range n.Holders {
		highest = max(highest, h.Limit)
	}
	isFull := func(limit uint32) bool { return n.HolderCount >= int(max(limit, 1)) }
	blocks := func(mode api.Mode, limit uint32) bool {
		isReader := mode == api.Shared && limit == 0
		return !isReader && isFull(limit)
	}
	describe := func(run, verb string, limit uint32) string {
		flag := "without --limit"
		if limit > 1 {
			flag = fmt.Sprint("with --limit ", limit)
		}
		return fmt.Sprintf("run %s %s %s %s, which blocks the free slots of the jobs with --limit %d",
			run, verb, render.Name(n.Name), flag, highest)
	}
	for _, h := range n.Holders {
		if !locks.HasEnded(h) && blocks(h.Mode, h.Limit) && !isFull(wanted) {
			return describe(h.RunID, "holds", h.Limit)
		}
	}
	for _, w := range n.Waiters {
		isInQueue := !w.Parked && !w.SameRun && w.Where == nil && len(w.FrozenBy) == 0
		if isInQueue && blocks(w.Mode, w.Limit) && !isFull(highest) {
			return describe(w.RunID, "waits for", w.Limit)
		}
	}
	return ""
}
