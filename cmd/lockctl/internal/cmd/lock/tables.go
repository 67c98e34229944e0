package lock

import (
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func keyAcquiredTable(got *api.KeyAcquired) *render.Table {
	t := &render.Table{Columns: []string{"RESULT", "KEY", "RUN", "TOKEN", "SESSION", "SLOT"}}
	t.Add(got.Result, got.Key, got.RunID, got.Token, got.Session, got.Slot)
	return t
}

func keyReleasedTable(got *api.KeyReleased) *render.Table {
	t := &render.Table{Columns: []string{"RESULT", "KEY", "RUN", "TOKEN"}}
	t.Add(got.Result, got.Key, got.RunID, render.Token(got.Token))
	return t
}

func locksAcquiredTable(got *api.LockAcquired) *render.Table {
	t := &render.Table{Columns: []string{"RESULT", "REF", "RUN", "MODE", "TOKEN", "SESSION", "SLOT", "ENDS"}}
	for _, l := range got.Locks {
		t.Add(got.Result, l.Ref, got.RunID, string(l.Mode)+"/"+string(l.Scope), l.Token, got.Session,
			render.Slot(api.Hold{Limit: l.Limit, Slot: l.Slot}), render.Time(l.EndsAt))
	}
	return t
}

func locksReleasedTable(got *api.LockReleased, run string) *render.Table {
	t := &render.Table{Columns: []string{"RESULT", "REF", "RUN"}}
	for _, ref := range got.Refs {
		t.Add(got.Result, ref, run)
	}
	return t
}

// releasedTable is for a run or a session that gave all back.
func releasedTable(what, id string) func(*api.ReleasedCount) *render.Table {
	return func(got *api.ReleasedCount) *render.Table {
		t := &render.Table{Columns: []string{what, "RELEASED"}}
		t.Add(id, got.Released)
		return t
	}
}

func runTable(run *api.RunState) *render.Table {
	t := &render.Table{Columns: []string{
		"STATE", "NAME", "MODE", "TOKEN", "FOR", "LEASE", "CLIENT", "REASON",
		"SLOT", "LIMIT", "ENDS", "HEARD", "POOL", "REQUEST",
	}}
	for _, h := range run.Holds {
		t.Add("holds", h.Key+h.Ref, render.Mode(h.Hold), h.Token, render.Span(h.HeldMS),
			render.OptionalSpan(h.ExpiresInMS), render.Client(h.Client), h.Reason, render.Slot(h.Hold),
			render.Limit(h.Limit), render.Time(h.EndsAt), render.OptionalSpan(h.LastHeardMS), "", "")
	}
	addRequest := func(r *api.RunRequest, isDuplicate bool) {
		pool := render.Pool(api.Wait{Attributes: r.Attributes, PoolSize: len(r.Refs), Parked: r.Parked})
		t.Add("waits", strings.Join(locks.Requested(r), " "), "", "", render.Span(r.WaitedMS), "",
			render.Client(r.Client), render.WaitsBehind(api.Wait{Blockers: r.Blockers, SameRun: isDuplicate}),
			"", render.Limit(r.Limit), "", "", pool, render.Token(r.Request))
	}
	if run.Request != nil {
		addRequest(run.Request, false)
	}
	for _, r := range run.Duplicates {
		addRequest(&r, true)
	}
	return t
}

func sessionOpenedTable(got *api.SessionOpened) *render.Table {
	t := &render.Table{Columns: []string{"SESSION", "TTL", "LOCK DELAY"}}
	t.Add(got.ID, render.Span(got.TTLMS), render.Span(got.LockDelayMS))
	return t
}

func sessionsKeptTable(got *api.KeptAlive) *render.Table {
	t := &render.Table{Columns: []string{"SESSION", "STATE", "LEASE", "HOLDS LOST"}}
	for _, s := range got.Alive {
		t.Add(s.ID, "alive", render.Span(s.ExpiresInMS), s.Lost)
	}
	for _, id := range got.Gone {
		t.Add(id, "gone", "", "")
	}
	return t
}
