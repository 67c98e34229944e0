package readmodel

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"lockd/api"
	"lockd/gate"
)

// addAttention adds the kept failures and the tree locks among holds, which are by token. Each kind has its own
// limit, so that many of one kind do not hide the other.
func (t *tableReader) addAttention(page *api.Overview, holds map[uint64]*gate.Hold) {
	var kept, treeLocks []*gate.Hold
	for _, token := range slices.Backward(slices.Sorted(maps.Keys(holds))) {
		if h := holds[token]; h.IsKeptFailure() {
			kept = append(kept, h)
		} else {
			treeLocks = append(treeLocks, h)
		}
	}
	page.KeptCount, page.TreeLockCount = len(kept), len(treeLocks)
	treeLocks = mostUrgent(treeLocks, func(h *gate.Hold) gate.Name { return h.Name })
	for _, h := range slices.Concat(kept[:min(len(kept), maxQueued)], treeLocks) {
		page.Attention = append(page.Attention, t.namedHold(h))
	}
}

// mostUrgent returns the first partSize of trees, which begin with the newest, and then the widest, up to maxQueued.
// It reorders trees.
func mostUrgent[T any](trees []T, nameOf func(T) gate.Name) []T {
	depth := func(x T) int { return strings.Count(nameOf(x).Text, "/") }
	if len(trees) > maxQueued {
		slices.SortStableFunc(trees[partSize:], func(a, b T) int { return cmp.Compare(depth(a), depth(b)) })
	}
	return trees[:min(len(trees), maxQueued)]
}

// addTroubledResources adds the overdue and the failing resources whose names match q, the worst first.
func (t *tableReader) addTroubledResources(page *api.Overview, q *OverviewQuery) {
	var overdue, failing []gate.TrackRecord
	matches, now := matcher(q.Search), gate.Wall(t.now.UnixMilli())
	for x := range t.view.Resources(q.Prefix) {
		if !strings.HasPrefix(x.Name.Text, q.Prefix) {
			break
		}
		if !matches(x.Name, gate.Owner{}, nil, "", "") {
			continue
		}
		record := t.view.TrackRecord(x.Name)
		if record.IsOverdue(now) {
			overdue = append(overdue, record)
		}
		if record.IsFailing() {
			failing = append(failing, record)
			if record.Expect != 0 {
				page.FailingJobCount++
			}
		}
	}
	slices.SortStableFunc(overdue, func(a, b gate.TrackRecord) int { return cmp.Compare(a.DueAt(), b.DueAt()) })
	slices.SortFunc(failing, func(a, b gate.TrackRecord) int {
		return cmp.Or(cmp.Compare(b.Failures, a.Failures), compareNaturally(a.Name.Text, b.Name.Text))
	})
	page.Overdue, page.OverdueCount = t.firstTrackRecords(overdue), len(overdue)
	page.Failing, page.FailingCount = t.firstTrackRecords(failing), len(failing)
}

func (t *tableReader) firstTrackRecords(records []gate.TrackRecord) (list []api.NamedTrackRecord) {
	for _, x := range records[:min(len(records), partSize)] {
		list = append(list, api.NamedTrackRecord{Ref: x.Name.Text, TrackRecord: t.trackRecord(x.Name)})
	}
	return list
}
