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
	// Pools merges the names of a pool into one row.
	Pools bool
}

// Overview searches and sorts the names in view that user may read.
func Overview(view *gate.View, user gate.User, q *OverviewQuery, now time.Time) *api.Overview {
	return newTableReader(view, user, now).overview(q)
}

// overviewRow is a name with what is above and below it.
type overviewRow struct {
	*gate.Summary
	// queue has the requests at the name, and waitingBelow those below it, each once.
	queue        []*gate.Request
	waitingBelow requestSet
	below        int
	pool         gate.UseCounts
	hasResources bool
	// oldestInPool is the oldest hold of a run on the names that were merged into the row, or nil.
	oldestInPool *gate.Hold
	treesAbove
}

type requestSet map[*gate.Request]bool

// countBelow counts another row as one below this.
func (r *overviewRow) countBelow(other *overviewRow) {
	if r.below++; r.waitingBelow == nil {
		r.waitingBelow = make(requestSet)
	}
	for _, request := range other.queue {
		r.waitingBelow[request] = true
	}
}

// treesAbove are the nearest tree locks above a name, as in api.Summary.
type treesAbove struct {
	coveredBy, awaitedTree, ignoredTree string
}

func (t *tableReader) overview(q *OverviewQuery) *api.Overview {
	queues, attention := make(map[gate.Name][]*gate.Request), make(map[uint64]*gate.Hold)
	search := gate.Search{Prefix: q.Prefix, Most: maxSummarized, Matches: matcher(q.Search)}
	search.Waits = func(n gate.Name, r *gate.Request) { queues[n] = append(queues[n], r) }
	oldestShared := make(map[gate.Name]*gate.Hold)
	search.Holds = func(h *gate.Hold) {
		if h.Mode == gate.Shared {
			oldestShared[h.Name] = olderHold(oldestShared[h.Name], h)
		}
		if h.NeedsAttention() && search.MatchesHold(h) {
			attention[h.Token] = h
		}
	}
	found, partial := t.view.Summaries(search)
	if partial && q.Prefix == "" && q.Search != "" { // the beginning of a name finds it in a table of any size
		search.Prefix = q.Search
		named, _ := t.view.Summaries(search)
		found = append(slices.DeleteFunc(found, func(x *gate.Summary) bool {
			return strings.HasPrefix(x.Name.Text, q.Search)
		}), named...)
	}
	for _, x := range found { // a blocked slot must not hide a job that is running
		x.Holder = cmp.Or(olderHold(x.Holder, oldestShared[x.Name]), x.Holder)
	}
	found = append(found, t.treeSummaries(t.unreadableAncestors(q.Prefix), search)...)
	search.Holds = func(*gate.Hold) {}
	above := t.treeSummaries(ancestorsOfQuery(q), search)
	rows := slices.DeleteFunc(withTreeLocks(found, above, queues), func(r overviewRow) bool { return !r.Matches })
	if q.Order == api.AsTree {
		rows = oneLevel(rows, q.Prefix)
	} else if q.Pools && q.Search+q.Prefix == "" {
		rows = t.withPoolsMerged(rows)
	}
	page := &api.Overview{Total: len(rows), Partial: partial}
	first := firstRows(rows, q.Skip+q.Limit, q.Order)
	t.addAttention(page, attention)
	t.addFreezes(page, q)
	t.addTroubledResources(page, q)
	t.size = 0
	for _, row := range first[min(q.Skip, len(first)):] {
		if t.isFull() {
			break
		}
		page.Names = append(page.Names, t.summary(*row))
	}
	for _, x := range above {
		page.Above = append(page.Above, t.summary(overviewRow{Summary: x}))
	}
	return page
}

// ancestorsOfQuery returns the references above the prefix and above the search, sorted.
func ancestorsOfQuery(q *OverviewQuery) []string {
	refs := slices.Collect(ancestors(q.Prefix))
	if name, err := gate.ParseReference(q.Search); err == nil {
		refs = slices.AppendSeq(refs, ancestors(name.Text))
		if strings.HasSuffix(q.Search, "/") {
			refs = append(refs, name.Text)
		}
	}
	slices.Sort(refs)
	return slices.Compact(refs)
}

// treeSummaries describes the tree holds and tree requests at refs that the caller sees.
func (t *tableReader) treeSummaries(refs []string, search gate.Search) (list []*gate.Summary) {
	for _, ref := range refs {
		l := t.view.TreeLock(ref, partSize)
		if l.HolderCount+l.WaiterCount == 0 || !t.rules.Sees(l.Name, gate.Tree) {
			continue
		}
		x := &gate.Summary{
			Name: l.Name, Holders: l.HolderCount, Waiters: l.WaiterCount,
			TreeHeld: l.HolderCount > 0,
		}
		for _, h := range l.Holders {
			x.Holder = cmp.Or(x.Holder, &h)
			search.Holds(&h)
			x.Matches = x.Matches || search.MatchesHold(&h)
		}
		for _, w := range l.Waiters {
			r := w.Request
			x.TreeAwaited = x.TreeAwaited || !r.Parked
			if x.Longest == nil || r.Number < x.Longest.Number {
				x.Longest = r
			}
			x.Matches = x.Matches || search.MatchesRequest(l.Name, r)
		}
		list = append(list, x)
	}
	return list
}

// withTreeLocks returns a row for each name in found, and relates each tree lock to the names below it.
// above has the tree locks that a prefix has kept out of found.
func withTreeLocks(found, above []*gate.Summary, queues map[gate.Name][]*gate.Request) []overviewRow {
	rows, trees := make([]overviewRow, len(above)+len(found)), make(map[string]*overviewRow)
	for i, x := range slices.Concat(above, found) {
		if rows[i].Summary, rows[i].queue = x, queues[x.Name]; x.TreeHeld || x.TreeAwaited {
			trees[x.Name.Text] = &rows[i]
		}
	}
	rows = rows[len(above):]
	for i := 0; i < len(rows) && len(trees) > 0; i++ {
		for ref := range ancestors(rows[i].Name.Text) {
			if tree := trees[ref]; tree != nil {
				rows[i].putBelow(tree)
			}
		}
	}
	return rows
}

// putBelow notes a tree lock above the row's name. The nearest must come last.
func (r *overviewRow) putBelow(tree *overviewRow) {
	if r.Name.Kind == gate.Key {
		if tree.TreeHeld {
			r.ignoredTree = tree.Name.Text
		}
		return
	}
	if tree.TreeAwaited {
		r.awaitedTree = tree.Name.Text
	}
	if tree.TreeHeld {
		tree.countBelow(r)
		r.coveredBy = tree.Name.Text
	}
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
			merged.countBelow(&row)
		} else {
			merged.Summary, merged.treesAbove = row.Summary, row.treesAbove
		}
	}
	return level
}

// firstRows returns the first count of rows in that order. Most are compared only with the last of the best so far.
func firstRows(rows []overviewRow, count int, order api.Order) (first []*overviewRow) {
	var last *overviewRow
	trim := func() {
		slices.SortFunc(first, func(a, b *overviewRow) int { return compareRows(a, b, order) })
		first = first[:min(len(first), count)]
	}
	for i := range rows {
		if last == nil || compareRows(&rows[i], last, order) < 0 {
			first = append(first, &rows[i])
		}
		if count > 0 && len(first)/2 == count {
			trim()
			last = first[count-1]
		}
	}
	trim()
	return first
}

func compareRows(a, b *overviewRow, order api.Order) int {
	first := 0
	switch order {
	case api.ByContention:
		first = cmp.Or(cmp.Compare(b.Waiters+len(b.waitingBelow), a.Waiters+len(a.waitingBelow)),
			cmp.Compare(a.heldSince(), b.heldSince()))
	case api.ByAge:
		first = cmp.Compare(a.heldSince(), b.heldSince())
	case api.ByWait:
		first = cmp.Compare(a.firstRequest(), b.firstRequest())
	}
	if first != 0 {
		return first
	}
	return cmp.Or(cmp.Compare(b.Name.Kind, a.Name.Kind), compareNaturally(a.Name.Text, b.Name.Text))
}

func (r *overviewRow) heldSince() gate.Wall {
	if oldest := olderHold(r.Holder, r.oldestInPool); oldest != nil {
		return oldest.At
	}
	return math.MaxInt64
}

// olderHold returns the hold that was granted first, or nil. It ignores nil, and a hold that has ended and only
// keeps its name blocked.
func olderHold(a, b *gate.Hold) (older *gate.Hold) {
	for _, h := range [...]*gate.Hold{a, b} {
		if h == nil || h.Run == "" {
			continue
		}
		if older == nil || h.Token < older.Token {
			older = h
		}
	}
	return older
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
		WaitingBelow: len(row.waitingBelow), CoveredBy: row.coveredBy, HasResources: row.hasResources,
		AwaitedTree: row.awaitedTree, IgnoredTree: row.ignoredTree,
		OtherKindInUse: row.Holders+row.Waiters > 0 && t.isOtherKindInUse(row.Name),
	}
	x.Key, x.Ref = keyAndRef(row.Name)
	if freezes := t.view.FreezesOver(row.Name, 1); len(freezes) > 0 {
		x.FrozenBy = freezes[0].Name.Text
	}
	t.countBytes(row.Name.Text, x.FrozenBy, row.coveredBy, row.awaitedTree, row.ignoredTree)
	if row.Holder != nil {
		x.Holder, x.Limit = new(t.hold(row.Holder)), row.Limit
	}
	if row.pool != (gate.UseCounts{}) {
		x.Pool = new(useCounts(row.pool))
	}
	if row.Longest != nil {
		x.Longest = t.briefWaiter(row.Longest, row.Name)
	}
	return x
}

func (t *tableReader) briefWaiter(r *gate.Request, name gate.Name) *api.Waiter {
	want := r.Wants[max(0, slices.IndexFunc(r.Wants, func(w gate.Want) bool { return w.Name == name }))]
	waiter := &api.Waiter{
		User: r.Caller.User.Name(), RunID: r.Run, WaitedMS: t.since(r.At), Mode: api.Mode(want.Mode.String()),
		Reason: shortened(r.Reason, maxWaitReasonBytes), Client: Client(r.Client), Parked: t.view.IsParked(r),
		Scope: scopeOf(name, want.Scope),
	}
	t.countBytes(waiter.RunID, waiter.Reason, waiter.Client.Name, waiter.Client.Host)
	return waiter
}

// isOtherKindInUse reports whether the caller may read a name of the other kind with the same text, and
// that name has a hold or a request.
func (t *tableReader) isOtherKindInUse(name gate.Name) bool {
	other := gate.Key
	if name.Kind == gate.Key {
		other = gate.Reference
	}
	for first := range t.view.Names(other, name.Text, "") {
		return first.Text == name.Text
	}
	return false
}
