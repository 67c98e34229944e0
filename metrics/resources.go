package metrics

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockd/gate"
)

const (
	// maxGroups bounds the groups of resources that have series of their own.
	maxGroups = 100
	// maxProblems bounds the overdue resources of one group that have series of their own, and the failing ones.
	maxProblems = 50
)

// groupCounts counts the resources that have the same label "group".
type groupCounts struct {
	uses gate.UseCounts
	// overdue holds the due time of each overdue resource, and failing the last success of each failing one.
	overdue, failing []gate.Wall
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
			counts := countsOf(gate.GroupOf(record.Name))
			counts.overdue = append(counts.overdue, record.DueAt())
		}
		if record.IsFailing() {
			counts := countsOf(gate.GroupOf(record.Name))
			counts.failing = append(counts.failing, record.SucceededAt)
		}
	}
	return byLabel
}

func collectResources(to collection, byLabel map[string]*groupCounts, now gate.Wall) {
	states := [...]string{gate.Free: "free", gate.InUse: "in_use", gate.OutOfService: "out_of_service"}
	for group, counts := range byLabel {
		for use, state := range states {
			to.labelled("lockd_resources", prometheus.Labels{"group": group, "state": state}, float64(counts.uses[use]),
				"Resources that are free, in_use or out_of_service, by the reference above them. "+
					"The empty group has those without one, and those beyond the first 100 groups.")
		}
		to.labelled("lockd_resources_overdue", prometheus.Labels{"group": group}, float64(len(counts.overdue)),
			"Resources without a success for longer than their --expect, in the groups of lockd_resources. "+
				"Worry above 0: a job has not done its work.")
		to.labelled("lockd_resources_failing", prometheus.Labels{"group": group}, float64(len(counts.failing)),
			"Resources on which three or more jobs have failed in a row, in the groups of lockd_resources. "+
				"Worry if it stays above 0: a device or a job is broken.")
		collectProblems(to, group, "overdue", counts.overdue, now)
		collectProblems(to, group, "failing", counts.failing, now)
	}
}

// collectProblems gives each troubled resource its own series, and so its own alert. Any user may read the
// metrics, so a time stands in for the name: it is the same on all nodes, and constant while the problem lasts.
func collectProblems(to collection, group, problem string, times []gate.Wall, now gate.Wall) {
	collect := func(since string, count int) {
		labels := prometheus.Labels{"group": group, "problem": problem, "since": since}
		to.labelled("lockd_resource_problems", labels, float64(count),
			"1 for each overdue or failing resource. The label since is its due time or its last success. "+
				"An empty since counts those beyond the latest 50 of a group.")
	}
	// Sorting by distance keeps dates far in the future from displacing new problems.
	distance := func(at gate.Wall) gate.Wall { return max(at-now, now-at) }
	slices.SortFunc(times, func(a, b gate.Wall) int { return cmp.Compare(distance(a), distance(b)) })
	shown := min(len(times), maxProblems)
	seen := make(map[string]int)
	for _, at := range times[:shown] {
		since := "never"
		if at != 0 {
			since = time.UnixMilli(int64(at)).UTC().Format(time.RFC3339)
		}
		seen[since]++
		if seen[since] > 1 {
			since = fmt.Sprintf("%s #%d", since, seen[since])
		}
		collect(since, 1)
	}
	collect("", len(times)-shown)
}
