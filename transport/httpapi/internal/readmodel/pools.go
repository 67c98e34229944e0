package readmodel

import (
	"slices"

	"lockd/gate"
)

// withPoolsMerged replaces the resources, and the names that were asked for as a pool, by a row for the reference
// above them.
func (t *tableReader) withPoolsMerged(rows []overviewRow) []overviewRow {
	pools := make(map[string]*overviewRow)
	for group, counts := range t.view.Groups() {
		pools[group] = &overviewRow{Summary: &gate.Summary{}, pool: counts, hasResources: true}
	}
	rows = slices.DeleteFunc(rows, func(row overviewRow) bool {
		group, isResource := gate.GroupOf(row.Name), t.view.IsResource(row.Name)
		isPooled := row.Holder != nil && row.Holder.Any > 0 ||
			slices.ContainsFunc(row.queue, func(r *gate.Request) bool { return r.Any > 0 && r.Select == "" })
		if group == "" || !isResource && !isPooled || row.TreeHeld || row.TreeAwaited {
			return false
		}
		if pools[group] == nil {
			pools[group] = &overviewRow{Summary: &gate.Summary{}}
		}
		if !isResource {
			use, _ := t.view.UseOf(row.Name)
			pools[group].pool[use]++
		}
		pools[group].oldestInPool = olderHold(pools[group].oldestInPool, row.Holder)
		pools[group].queue = append(pools[group].queue, row.queue...)
		return true
	})
	delete(pools, "")
	rows = slices.DeleteFunc(rows, func(row overviewRow) bool {
		pool := pools[row.Name.Text]
		if pool == nil || row.Name.Kind != gate.Reference {
			return false
		}
		pool.Summary, pool.treesAbove, pool.queue = row.Summary, row.treesAbove, append(pool.queue, row.queue...)
		return true
	})
	for group, pool := range pools {
		slices.SortFunc(pool.queue, func(a, b *gate.Request) int { return int(a.Number - b.Number) })
		pool.Name, pool.Waiters = gate.Name{Kind: gate.Reference, Text: group}, len(slices.Compact(pool.queue))
		if pool.Waiters > 0 {
			pool.Longest = pool.queue[0]
		}
		rows = append(rows, *pool)
	}
	return rows
}
