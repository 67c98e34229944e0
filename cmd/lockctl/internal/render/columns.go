package render

import (
	"cmp"
	"slices"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
)

// A column describes the columns with one header, in all tables.
type column struct {
	header string
	// hold and wait return the cell of a hold and of a waiting request. A column that has one of them is
	// part of every table of holds. Without the other, that cell is empty.
	hold func(api.Hold) any
	wait func(api.Wait) any
	// An optional column is not shown to people while it is empty, as in a cluster without users.
	optional bool
	// shrink is the column's rank among those that a narrow terminal shortens and, if that is not enough,
	// leaves out. Rank 1 goes first. A column without a rank stays.
	shrink int
	// coloured gives the words in Colours their colour.
	coloured bool
}

// columns lists the columns of holds, and all others that have a property. Scripts count the columns of
// holds in "-o plain", so add a new one behind the last.
var columns = []column{
	{header: "RUN",
		hold: func(h api.Hold) any { return Run(h.RunID) }, wait: func(w api.Wait) any { return w.RunID }},
	{header: "MODE", shrink: 11,
		hold: func(h api.Hold) any { return Mode(h) }, wait: func(w api.Wait) any { return w.Mode }},
	{header: "TOKEN", hold: func(h api.Hold) any { return Token(h.Token) }},
	{header: "FOR",
		hold: func(h api.Hold) any { return Span(h.HeldMS) }, wait: func(w api.Wait) any { return Span(w.WaitedMS) }},
	{header: "LEASE", shrink: 10, hold: func(h api.Hold) any { return OptionalSpan(h.ExpiresInMS) }},
	{header: "CLIENT", shrink: 3,
		hold: func(h api.Hold) any { return Client(h.Client) },
		wait: func(w api.Wait) any { return Client(w.Client) }},
	{header: "REASON", shrink: 1,
		hold: func(h api.Hold) any { return Reason(h) }, wait: func(w api.Wait) any { return WaitsBehind(w) }},
	{header: "USER", optional: true,
		hold: func(h api.Hold) any { return h.User }, wait: func(w api.Wait) any { return w.User }},
	{header: "SLOT", optional: true, hold: func(h api.Hold) any { return Slot(h) }},
	{header: "LIMIT", optional: true,
		hold: func(h api.Hold) any { return Limit(h.Limit) },
		wait: func(w api.Wait) any { return Limit(w.Limit) }},
	{header: "ENDS", optional: true, hold: func(h api.Hold) any { return Time(h.EndsAt) }},
	{header: "HEARD", optional: true, shrink: 2, hold: func(h api.Hold) any { return OptionalSpan(h.LastHeardMS) }},
	{header: "POOL", optional: true, wait: func(w api.Wait) any { return Pool(w) }},
	{header: "REQUEST", optional: true, shrink: 2, wait: func(w api.Wait) any { return Token(w.Request) }},

	// The functions that build the other tables compute the cells of these.
	{header: "STATE", coloured: true},
	{header: "ROLE", coloured: true},
	{header: "EVENT", coloured: true},
	{header: "END", coloured: true},
	{header: "RESULT", coloured: true},
	{header: "BEFORE", optional: true, shrink: 1},
	{header: "LABELS", shrink: 4},
	{header: "PROBLEM", optional: true, coloured: true},
	{header: "SUCCEEDED", optional: true, shrink: 6},
	{header: "FAILURES", optional: true, shrink: 7},
	{header: "EXPECT", optional: true, shrink: 5},
	{header: "CREATED", optional: true, shrink: 3},
	{header: "LAST_USED", optional: true},
	{header: "FORMER_EXPIRES", optional: true, shrink: 2},
	{header: "FORMER_LAST_USED", optional: true, shrink: 1},
	{header: "STALLED", optional: true},
	{header: "FAILURE", optional: true},
	{header: "TIMING", optional: true},
	{header: "KEYS", optional: true},
	{header: "CLOCK", optional: true},
	{header: "WHY", optional: true, shrink: 1},
	{header: "DETAIL", optional: true, shrink: 2},
	{header: "WHO", shrink: 4},
	{header: "PEERS", shrink: 2},
	{header: "SESSION", shrink: 4},
	{header: "CLIENTS", shrink: 5},
	{header: "BY", shrink: 6},
	{header: "VERSION", shrink: 7},
	{header: "OPENED", shrink: 8},
	{header: "DISK", shrink: 9},
	{header: "TERM", shrink: 12},
	{header: "HELD", shrink: 13},
	{header: "RTT", shrink: 14},
	{header: "FSYNC", shrink: 15},
}

// columnOf returns the zero column for a header that columns does not list.
func columnOf(header string) column {
	if i := slices.IndexFunc(columns, func(c column) bool { return c.header == header }); i >= 0 {
		return columns[i]
	}
	return column{}
}

// shrinkOrder returns the indexes of the headers that have a rank, the least important one first.
func shrinkOrder(headers []string) (order []int) {
	rank := func(i int) int { return columnOf(headers[i]).shrink }
	for i := range headers {
		if rank(i) > 0 {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(i, j int) int { return cmp.Compare(rank(i), rank(j)) })
	return order
}

func (c *column) isOfHolds() bool { return c.hold != nil || c.wait != nil }

// holdCells returns a row of HoldsTable for the hold h or the request w. Both are nil for a free name.
func holdCells(name, state string, h *api.Hold, w *api.Wait) []any {
	cells := []any{name, state}
	for _, c := range columns {
		switch {
		case h != nil && c.hold != nil:
			cells = append(cells, c.hold(*h))
		case w != nil && c.wait != nil:
			cells = append(cells, c.wait(*w))
		case c.isOfHolds():
			cells = append(cells, "")
		}
	}
	return cells
}

// HoldsTable has a row for each hold and each waiting request of the names. For a
// request, REASON says which runs come before it.
func HoldsTable(names ...*locks.Entry) *Table {
	t := &Table{Columns: []string{"NAME", "STATE"}}
	for _, c := range columns {
		if c.isOfHolds() {
			t.Columns = append(t.Columns, c.header)
		}
	}
	for _, n := range names {
		for _, h := range n.Holders {
			t.addHold(n.Name, "holds", h)
		}
		for _, w := range n.Waiters {
			t.Add(holdCells(n.Name, "waits", nil, &w)...)
		}
	}
	return t
}

func (t *Table) addHold(name, state string, h api.Hold) {
	if locks.HasEnded(h) && state == "holds" {
		t.Add(holdCells(name, "closed", &h, nil)...)
		t.Reword("STATE", "blocked")
	} else {
		t.Add(holdCells(name, state, &h, nil)...)
	}
	t.RewordIfBlocked(h)
}

// NameTable is HoldsTable for one name, with the tree locks and the freezes that cover it.
func NameTable(n *locks.Entry) *Table {
	t := HoldsTable(n)
	for _, h := range n.CoveredBy {
		t.addHold(n.Name, "covers", h.Hold)
	}
	for _, f := range n.Freezes {
		t.Add(holdCells(n.Name, "frozen", freezeAsHold(f), nil)...)
	}
	if n.Free() {
		t.Add(holdCells(n.Name, "free", nil, nil)...)
	}
	return t
}

// WithKinds puts the column KIND in front of HoldsTable(names...).
func WithKinds(t *Table, names []*locks.Entry) *Table {
	t.Columns = slices.Concat([]string{"KIND"}, t.Columns)
	i := 0
	for _, n := range names {
		for range len(n.Holders) + len(n.Waiters) {
			t.Rows[i] = slices.Concat([]string{string(n.Kind)}, t.Rows[i])
			i++
		}
	}
	return t
}
