package gate

import (
	"cmp"
	"slices"

	"lockd/gate/internal/cowtree"
)

// byUserAndNames makes two requests equal if one would supersede the other.
var byUserAndNames = &cowtree.Order[*Request, *Request]{
	Rank: func(r *Request) uint64 { return hashName(r.Wants[0].Name) },
	Compare: func(a, b *Request) int {
		names := slices.CompareFunc(a.Wants, b.Wants, func(a, b Want) int { return compareNames(a.Name, b.Name) })
		return cmp.Or(cmp.Compare(a.Caller.User, b.Caller.User), names, cmp.Compare(a.Select, b.Select))
	},
}

// supersede ends the request whose place newest is about to take (rule 19). There is at most
// one, because it has ended the one before.
func (t *Table) supersede(newest *Request) {
	old, found := t.latestRequests.Get(newest)
	if !found || !newest.Latest {
		return
	}
	t.budget.chargeRequest(old)
	t.dequeue(old, nil)
	result := Result{Code: Superseded, Run: old.Run, SupersededBy: newest.Run}
	t.settle(old, result, result)
	if old.Session != newest.Session {
		t.endIfIdle(old.Session)
	}
}
