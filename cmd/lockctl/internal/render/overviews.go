package render

import (
	"cmp"
	"slices"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
)

// NamesTable has one row for each name.
func NamesTable(names []*locks.Entry) *Table {
	t := &Table{Columns: []string{
		"KIND", "NAME", "HOLDERS", "WAITING", "RUN", "FOR", "CLIENT", "REASON", "USER", "LIMIT", "ENDS", "HEARD",
	}}
	for _, n := range names {
		if len(n.Holders) == 0 {
			t.Add(n.Kind, n.Name, 0, n.WaiterCount, "", "", "", "", "", "", "", "")
			continue
		}
		t.Add(nameCells(n, n.Holders[0], n.HolderCount)...)
		// A blocked slot is no holder for people, and must not hide a job that is running.
		held := slices.DeleteFunc(slices.Clone(n.Holders), locks.HasEnded)
		if blocked := len(n.Holders) - len(held); blocked > 0 {
			shown := n.Holders[0]
			if len(held) > 0 {
				shown = held[0]
			}
			for i, cell := range nameCells(n, shown, n.HolderCount-blocked) {
				t.Reword(t.Columns[i], cell)
			}
			t.RewordIfBlocked(shown)
		}
	}
	return t
}

// nameCells returns the row of NamesTable for a name with count holders, one of which is h.
func nameCells(n *locks.Entry, h api.Hold, count int) []any {
	return []any{
		n.Kind, n.Name, count, n.WaiterCount, Run(h.RunID), Span(h.HeldMS), Client(h.Client),
		h.Reason, h.User, Limit(n.Limit), Time(h.EndsAt), OptionalSpan(h.LastHeardMS),
	}
}

// HistoryTable has a row for each of the last endings of a name.
func HistoryTable(got *api.History) *Table {
	t := &Table{Columns: []string{
		"ENDED", "END", "RUN", "TOKEN", "HELD", "CLIENT", "BY", "REASON", "USER", "FAILURE",
	}}
	for _, e := range got.Endings {
		breaker, reason := "", e.Reason
		if e.By != nil {
			breaker, reason = By(e.By.User, OptionalClient(e.By.Client, "")), cmp.Or(e.By.Reason, reason)
		}
		t.Add(e.EndedAt.Local().Format(time.DateTime), e.End, Run(e.RunID), e.Token, Span(e.HeldMS),
			OptionalClient(e.Client, ""), breaker, reason, e.User, e.Failure)
	}
	t.AddBuildNumbers(func(i int) uint64 { return got.Endings[i].BuildNumber })
	return t
}

// SessionsTable has a row for each session.
func SessionsTable(got *api.SessionList) *Table {
	t := &Table{Columns: []string{
		"SESSION", "TTL", "LEASE", "OPENED", "HOLDS", "WAITS", "LOST", "CLIENT", "USER",
	}}
	for _, s := range got.Sessions {
		t.Add(s.ID, Span(s.TTLMS), OptionalSpan(s.ExpiresInMS),
			s.OpenedAt.Local().Format(time.DateTime), s.Holds, s.Requests, s.Lost, Client(s.Client), s.User)
	}
	return t
}
