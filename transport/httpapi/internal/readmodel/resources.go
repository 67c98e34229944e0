package readmodel

import (
	"maps"
	"strings"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
)

func useCounts(n gate.UseCounts) api.UseCounts {
	return api.UseCounts{Free: n[gate.Free], InUse: n[gate.InUse], OutOfService: n[gate.OutOfService]}
}

// resources lists the resources at and below q.Text.
func (t *tableReader) resources(q *Query) (page api.ResourceList) {
	var all []*gate.Resource
	var counts gate.UseCounts
	matches, isFirst := matcher(q.Search), q.After == ""
	for x := range t.view.Resources(max(q.Text, q.After+"\x00")) {
		rest, found := strings.CutPrefix(x.Name.Text, q.Text)
		if !found || page.Next != "" && !isFirst {
			break
		}
		if q.Text != "" && rest != "" && rest[0] != '/' || !q.Where.Matches(x.Labels) ||
			!matches(x.Name, gate.Owner{}, nil, string(x.Labels), "") {
			continue
		}
		use, holds := t.view.UseOf(x.Name)
		all, counts[use] = append(all, x), counts[use]+1
		state := [...]api.Use{gate.Free: api.Free, gate.InUse: api.InUse, gate.OutOfService: api.OutOfService}[use]
		switch {
		case q.State != "" && q.State != state:
		case len(page.Resources) == q.Limit || t.isFull():
			page.Next = page.Resources[len(page.Resources)-1].Ref
		default:
			resource := api.Resource{Ref: x.Name.Text, Labels: maps.Collect(x.Labels.All), State: state}
			for _, h := range holds[:min(len(holds), partSize)] {
				resource.Holders = append(resource.Holders, t.namedHold(h))
			}
			resource.Freezes = t.freezes(t.view.FreezesOver(x.Name, partSize))
			resource.TrackRecord = t.trackRecord(x.Name)
			resource.May = t.strongestRight(x.Name).String()
			t.countBytes(x.Name.Text, string(x.Labels), resource.LastFailure, resource.Cancellation)
			page.Resources = append(page.Resources, resource)
		}
	}
	if isFirst {
		queue, _ := t.view.WaitingFor(q.Text, all, api.MaxListed)
		page.Counts, page.WaiterCount = useCounts(counts), len(queue)
		page.Waiters = t.oneQueue(queue, func(*gate.Request) bool { return true })
		page.OwnWaiters = t.oneQueue(queue, func(r *gate.Request) bool {
			return r.Persistent && r.Caller.User == q.Caller.User
		})
	}
	return page
}

// strongestRight is for a name that the caller may read.
func (t *tableReader) strongestRight(name gate.Name) access.Verb {
	for _, verb := range [...]access.Verb{access.Break, access.Lock} {
		if _, ok := t.rules.Allows(verb, name); ok {
			return verb
		}
	}
	return access.Read
}

func (t *tableReader) trackRecord(name gate.Name) api.TrackRecord {
	x := t.view.TrackRecord(name)
	record := api.TrackRecord{
		Failures: x.Failures, LastFailure: x.LastFailure, Failing: x.IsFailing(),
		Expect: api.Duration(x.Expect), Overdue: x.IsOverdue(gate.Wall(t.now.UnixMilli())),
	}
	if x.SucceededAt != 0 {
		record.SucceededAt = WallTime(x.SucceededAt)
	}
	if x.CancelledAt != 0 {
		record.CancelledAt, record.Cancellation = WallTime(x.CancelledAt), x.Cancellation
	}
	if x.Expect != 0 {
		record.DueAt = WallTime(x.DueAt())
	}
	return record
}

// oneQueue describes the first wanted requests, each at the first of its names that the caller may read.
func (t *tableReader) oneQueue(queue []*gate.Request, isWanted func(*gate.Request) bool) (list []api.NamedWait) {
	for i, r := range queue {
		if len(list) == maxQueued || !isWanted(r) {
			continue
		}
		want := r.Wants[0]
		for _, w := range r.Wants {
			if !t.rules.Sees(want.Name, want.Scope) {
				want = w
			}
		}
		wait := t.waiters([]gate.QueuedRequest{{Request: r, Mode: want.Mode, Scope: want.Scope, Position: uint32(i + 1)}})
		list = append(list, api.NamedWait{Ref: want.Name.Text, Wait: wait[0]})
	}
	return list
}
