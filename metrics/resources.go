package metrics

import (
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"lockd/gate"
)

// maxGroups bounds the groups of resources that have series of their own.
const maxGroups = 100

// groupCounts counts the resources that have the same label "group".
type groupCounts struct {
	uses             gate.UseCounts
	overdue, failing int
}

// countResources returns the counts by label. groups may come from an earlier scan. The track records are judged
// at each call, because time alone makes a resource overdue.
func countResources(view *gate.View, groups map[string]gate.UseCounts, now gate.Wall) map[string]*groupCounts {
	byLabel := map[string]*groupCounts{"": {}}
	countsOf := func(group string) *groupCounts {
		if len(byLabel) <= maxGroups && byLabel[group] == nil {
			byLabel[group] = new(groupCounts)
		}
		if counts := byLabel[group]; counts != nil {
			return counts
		}
		return byLabel[""]
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		for use, count := range groups[group] {
			countsOf(group).uses[use] += count
		}
	}
	for record := range view.AllTrackRecords() {
		if record.IsOverdue(now) {
			countsOf(gate.GroupOf(record.Name)).overdue++
		}
		if record.IsFailing() {
			countsOf(gate.GroupOf(record.Name)).failing++
		}
	}
	return byLabel
}

func collectResources(to collection, byLabel map[string]*groupCounts) {
	states := [...]string{gate.Free: "free", gate.InUse: "in_use", gate.OutOfService: "out_of_service"}
	for group, counts := range byLabel {
		for use, state := range states {
			to.labelled("lockd_resources", prometheus.Labels{"group": group, "state": state}, float64(counts.uses[use]),
				"Resources that are free, in_use or out_of_service, by the reference above them. "+
					"The empty group has those without one, and those beyond the first 100 groups.")
		}
		to.labelled("lockd_resources_overdue", prometheus.Labels{"group": group}, float64(counts.overdue),
			"Resources without a success for longer than their --expect, in the groups of lockd_resources. "+
				"Worry above 0: a job has not done its work.")
		to.labelled("lockd_resources_failing", prometheus.Labels{"group": group}, float64(counts.failing),
			"Resources on which three or more jobs have failed in a row, in the groups of lockd_resources. "+
				"Worry if it stays above 0: a device or a job is broken.")
	}
}
