package readmodel

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/gate"
)

// OverviewQuery holds the parameters of GET /v1/overview.
type OverviewQuery struct {
	Search, Prefix string
	Order          api.Order
	Skip, Limit    int
}

// Overview searches and sorts the names in view that user may read.
func Overview(view *gate.View, user gate.User, q *OverviewQuery, now time.Time) *api.Overview {
	return newTableReader(view, user, now).overview(q)
}

// overviewRow is a name with what is above and below it.
type overviewRow struct {
	*gate.Summary
	below, waitingBelow int
	coveredBy           string
}

func (t *tableReader) overview(q *OverviewQuery) *api.Overview {
	search := gate.Search{Prefix: q.Prefix, Most: maxSummarized, Matches: matcher(q.Search)}
	found, partial := t.view.Summaries(search)
	if partial && q.Prefix == "" && q.Search != "" { // the beginning of a name finds it in a table of any size
		search.Prefix = q.Search
		named, _ := t.view.Summaries(search)
		found = append(slices.DeleteFunc(found, func(x *gate.Summary) bool {
			return strings.HasPrefix(x.Name.Text, q.Search)
		}), named...)
	}
	rows := slices.DeleteFunc(withTreeLocks(found), func(r overviewRow) bool { return !r.Matches })
	if q.Order == api.AsTree {
		rows = oneLevel(rows, q.Prefix)
	}
	slices.SortFunc(rows, func(a, b overviewRow) int { return compareRows(&a, &b, q.Order) })
	page := &api.Overview{Total: len(rows), Partial: partial}
	for _, row := range rows[min(q.Skip, len(rows)):] {
		if len(page.Names) == q.Limit || t.isFull() {
			break
		}
		page.Names = append(page.Names, t.summary(row))
	}
	return page
}

// matcher returns a function for gate.Search that looks for a text, in upper or lower case.
func matcher(search string) func(gate.Name, gate.Owner, *gate.Client, string) bool {
	search = strings.ToLower(search)
	has := func(text string) bool { return strings.Contains(strings.ToLower(text), search) }
	return func(name gate.Name, run gate.Owner, c *gate.Client, reason string) bool {
		return search == "" || has(name.Text) || has(run.Run) || has(run.User.Name()) ||
			has(reason) || c != nil && has(c.Host)
	}
}

// withTreeLocks returns a row for each name, and relates each tree lock to the references below it.
func withTreeLocks(found []*gate.Summary) []overviewRow {
	rows, trees := make([]overviewRow, len(found)), make(map[string]*overviewRow)
	for i, x := range found {
		if rows[i].Summary = x; x.Holder != nil && x.Holder.Scope == gate.Tree {
			trees[x.Name.Text] = &rows[i]
		}
	}
	for i, x := range found {
		for at := 0; len(trees) > 0 && x.Name.Kind == gate.Reference && at < len(x.Name.Text); at++ {
			if x.Name.Text[at] != '/' {
				continue
			}
			if tree := trees[x.Name.Text[:at]]; tree != nil {
				tree.below++
				tree.waitingBelow += x.Waiters
				rows[i].coveredBy = tree.Name.Text
			}
		}
	}
	return rows
}

// oneLevel merges the references that have the same segment after prefix. Keys belong to the top level.
func oneLevel(rows []overviewRow, prefix string) (level []overviewRow) {
	places := make(map[string]int)
	for _, row := range rows {
		if row.Name.Kind == gate.Key {
			if prefix == "" {
				level = append(level, row)
			}
			continue
		}
		segment, _, isBelow := strings.Cut(row.Name.Text[len(prefix):], "/")
		if _, found := places[segment]; !found {
			places[segment] = len(level)
			level = append(level, overviewRow{
				Summary: &gate.Summary{Name: gate.Name{Kind: gate.Reference, Text: prefix + segment}},
			})
		}
		if merged := &level[places[segment]]; isBelow {
			merged.below++
			merged.waitingBelow += row.Waiters
		} else {
			merged.Summary, merged.coveredBy = row.Summary, row.coveredBy
		}
	}
	return level
}

func compareRows(a, b *overviewRow, order api.Order) int {
	first := 0
	switch order {
	case api.ByContention:
		first = cmp.Or(cmp.Compare(b.Waiters+b.waitingBelow, a.Waiters+a.waitingBelow),
			cmp.Compare(a.heldSince(), b.heldSince()))
	case api.ByAge:
		first = cmp.Compare(a.heldSince(), b.heldSince())
	case api.ByWait:
		first = cmp.Compare(a.firstRequest(), b.firstRequest())
	}
	if first != 0 {
		return first
	}
	return cmp.Or(cmp.Compare(b.Name.Kind, a.Name.Kind), strings.Compare(a.Name.Text, b.Name.Text))
}

func (r *overviewRow) heldSince() gate.Wall {
	if r.Holder == nil {
		return math.MaxInt64
	}
	return r.Holder.At
}

func (r *overviewRow) firstRequest() uint64 {
	if r.Longest == nil {
		return math.MaxUint64
	}
	return r.Longest.Number
}

func (t *tableReader) summary(row overviewRow) api.Summary {
	x := api.Summary{
		HolderCount: row.Holders, WaiterCount: row.Waiters, Below: row.below,
		WaitingBelow: row.waitingBelow, CoveredBy: row.coveredBy,
	}
	x.Key, x.Ref = keyAndRef(row.Name)
	t.countBytes(row.Name.Text, row.coveredBy)
	if row.Holder != nil {
		x.Holder, x.Limit = new(t.hold(row.Holder)), row.Limit
	}
	if r := row.Longest; r != nil {
		x.Longest = &api.Waiter{User: r.Caller.User.Name(), RunID: r.Run, WaitedMS: t.since(r.At)}
	}
	return x
}
