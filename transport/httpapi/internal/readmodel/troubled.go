package readmodel

import (
	"cmp"
	"slices"
	"strings"

	"lockd/api"
	"lockd/gate"
)

// addTroubledResources adds the overdue and the failing resources whose names match q, the worst first.
func (t *tableReader) addTroubledResources(page *api.Overview, q *OverviewQuery) {
	var overdue, failing []gate.TrackRecord
	matches, now := matcher(q.Search), gate.Wall(t.now.UnixMilli())
	for x := range t.view.Resources(q.Prefix) {
		if !strings.HasPrefix(x.Name.Text, q.Prefix) {
			break
		}
		if !matches(x.Name, gate.Owner{}, nil, "") {
			continue
		}
		record := t.view.TrackRecord(x.Name)
		if record.IsOverdue(now) {
			overdue = append(overdue, record)
		}
		if record.IsFailing() {
			failing = append(failing, record)
		}
	}
	slices.SortStableFunc(overdue, func(a, b gate.TrackRecord) int { return cmp.Compare(a.DueAt(), b.DueAt()) })
	slices.SortStableFunc(failing, func(a, b gate.TrackRecord) int { return cmp.Compare(b.Failures, a.Failures) })
	page.Overdue, page.OverdueCount = t.firstTrackRecords(overdue), len(overdue)
	page.Failing, page.FailingCount = t.firstTrackRecords(failing), len(failing)
}

func (t *tableReader) firstTrackRecords(records []gate.TrackRecord) (list []api.NamedTrackRecord) {
	for _, x := range records[:min(len(records), partSize)] {
		list = append(list, api.NamedTrackRecord{Ref: x.Name.Text, TrackRecord: t.trackRecord(x.Name)})
	}
	return list
}
