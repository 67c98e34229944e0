package gate

import (
	"iter"
	"strings"

	"lockd/gate/internal/cowtree"
)

// A selectorIndex finds the unresolved requests that wait for a name. It sorts them into lines: the requests of
// one line have the same kind, base and selector, so its first request tells whether all of them match.
//
// There is a tree for each kind. The text of an entry is the base, baseEnd and the selector.
type selectorIndex [lineKinds]queueTree

// baseEnd sorts before each character of a name.
const baseEnd = "\x00"

// lineKind says how a request shares the resources that it gets.
type lineKind int

const (
	exclusiveLine lineKind = iota
	// sharedLine is for shared requests without a limit, and limitedLine for those with one.
	sharedLine
	limitedLine
	lineKinds
)

func lineKindOf(r *Request) lineKind {
	switch {
	case r.Limit > 1:
		return limitedLine
	case r.Wants[0].Mode == Shared:
		return sharedLine
	}
	return exclusiveLine
}

func newSelectorIndex(epoch *cowtree.Epoch) (x selectorIndex) {
	for kind := range x {
		x[kind].tree = cowtree.New(epoch, requestsOfName)
	}
	return x
}

func (x *selectorIndex) isEmpty() bool {
	return x[exclusiveLine].Len()+x[sharedLine].Len()+x[limitedLine].Len() == 0
}

func (x *selectorIndex) all(yield func(queueEntry) bool) {
	for kind := range x {
		for entry := range x[kind].All {
			if !yield(entry) {
				return
			}
		}
	}
}

// hasSelectors reports whether any request with a selector waits, parked or not.
func (s *state) hasSelectors() bool { return !s.selectors.isEmpty() || !s.parkedSelectors.isEmpty() }

// changeSelectorLists is changeList for an unresolved request.
func (s *state) changeSelectorLists(r *Request, change func(*queueTree, queueEntry)) {
	atBase := queueEntry{r, r.base().Text}
	change(s.requests[Reference].of(Want{Mode: nonBlocking}), atBase)
	if r.canBeParked() {
		change(s.parkable.of(Want{Mode: nonBlocking}), atBase)
	}
	index := &s.selectors
	if r.Parked {
		index = &s.parkedSelectors
	}
	change(&index[lineKindOf(r)], queueEntry{r, r.base().Text + baseEnd + string(r.Select)})
}

// A line is the requests with one text in a tree of a selectorIndex. It is never empty.
type line struct {
	kind lineKind
	tree *queueTree
	text string
}

// scan calls yield for the requests in the order of the queue, until it returns false.
func (l line) scan(yield func(queueEntry) bool) { scanText(l.tree, l.text, yield) }

// appendAfter appends the requests that stand after a place, except those to ignore. It stops at limit, but
// always looks at the first.
func (l line) appendAfter(list []*Request, after Place, limit int, ignores func(queueEntry) bool) []*Request {
	count := 0
	l.scan(func(x queueEntry) bool {
		if ignores(x) {
			return true
		}
		if after.before(x.Place) {
			list = append(list, x.Request)
			count++
		}
		return count < limit
	})
	return list
}

// linesAgainst yields the lines of index that conflict with w, or compete with it for room. hasLimit says that a
// limit applies to w.
func (s *state) linesAgainst(index *selectorIndex, w Want, hasLimit bool) iter.Seq[line] {
	return s.searchLines(index, w, hasLimit, func(lineKind) *earliest { return nil })
}

// firstLinesAgainst is linesAgainst for a caller that feeds the lines to first. It may leave out lines that stand
// behind another or behind first.end, but those of the kind sharedLine only with alsoShared.
func (s *state) firstLinesAgainst(index *selectorIndex, w Want, hasLimit bool, first *earliest, alsoShared bool,
) iter.Seq[line] {
	return s.searchLines(index, w, hasLimit, func(kind lineKind) *earliest {
		needsAll := kind == sharedLine && !alsoShared
		if needsAll || !s.has(largePoolsAreSampled) {
			return nil
		}
		return first
	})
}

func (s *state) searchLines(index *selectorIndex, w Want, hasLimit bool, firstOf func(lineKind) *earliest,
) iter.Seq[line] {
	return func(yield func(line) bool) {
		for kind := range lineKinds {
			search := lineSearch{state: s, kind: kind, tree: &index[kind], name: w.Name, scope: w.Scope, first: firstOf(kind)}
			// Two shared wants compete only at the same name, and only if one of them has a limit (rule 7).
			if kind != exclusiveLine && w.Mode == Shared {
				if kind == sharedLine && !hasLimit {
					continue
				}
				search.scope = Node
			}
			if goesOn := search.all(yield); !goesOn {
				return
			}
		}
	}
}

// A lineSearch finds the lines of one kind whose pool has name, or with the scope Tree a name below it.
type lineSearch struct {
	state *state
	kind  lineKind
	tree  *queueTree
	name  Name
	scope Scope
	// first is nil unless only the earliest request that it does not ignore is of interest.
	first *earliest
	// scanned counts the resources below name that were looked at. Beyond maxScanned, each resource counts as a
	// match: that may keep a request waiting, but lets none pass another.
	scanned int
}

// all calls yield for each line. It returns false if yield has.
func (q *lineSearch) all(yield func(line) bool) bool {
	if q.tree.Len() == 0 || q.name.Kind != Reference {
		return true
	}
	if q.scope == Node && q.state.resource(q.name) == nil {
		return true
	}
	if q.first != nil && q.scope == Node && !q.tree.tree.LeastOfAll().Place.before(q.first.end) {
		return true
	}
	for base, ok := parent(q.name.Text); ok; base, ok = parent(base) {
		if goesOn := q.withPrefix(base+baseEnd, yield); !goesOn {
			return false
		}
	}
	if q.scope == Node {
		return true
	}
	// A tree also covers the pools whose base is its name, or below it.
	if goesOn := q.withPrefix(q.name.Text+baseEnd, yield); !goesOn {
		return false
	}
	return q.withPrefix(q.name.Text+"/", yield)
}

// withPrefix calls yield for the matching lines whose text begins with prefix. It returns false if yield has.
func (q *lineSearch) withPrefix(prefix string, yield func(line) bool) bool {
	resource := q.state.resource(q.name)
	for from := prefix; ; {
		heads := first(1, q.tree.From(indexKey{text: from}))
		if len(heads) == 0 || !strings.HasPrefix(heads[0].text, prefix) {
			return true
		}
		head := heads[0]
		q.countLook()
		if alike := prefix + head.Select.required() + negation; q.first != nil && q.scope == Node && from <= alike {
			least := q.earliestAlike(alike)
			isTooLate := !least.Place.before(q.first.end)
			if isTooLate || q.state.awaits(least.Request, q.name) && !q.first.ignores(least) {
				if !isTooLate && !yield(line{q.kind, q.tree, least.text}) {
					return false
				}
				from = alike + "\xff"
				continue
			}
		}
		matches := q.state.awaits(head.Request, q.name)
		if !matches && q.scope == Tree {
			matches = q.scanBelow(head.Request)
		}
		if matches && !yield(line{q.kind, q.tree, head.text}) {
			return false
		}
		if q.scope == Node { // skip the selectors that cannot match this one resource
			from = prefix + head.Select.nextFor(resource.Labels)
		} else {
			from = textAfter(head.text)
		}
	}
}

// earliestAlike returns the first request of all lines that begin with alike, and so require the same pairs.
// If it counts, or is too late, the other lines need no look. So a crowd of selectors that each exclude another
// device costs one lookup.
func (q *lineSearch) earliestAlike(alike string) queueEntry {
	q.first.lineLooks += alikeLooks
	least, _ := q.tree.Least(indexKey{text: alike}, isBelow[queueEntry](alike), func(queueEntry) bool { return false })
	return least
}

func (q *lineSearch) countLook() {
	if q.first != nil {
		q.first.lineLooks++
	}
}

// scanBelow reports whether r selects a resource below name.
func (q *lineSearch) scanBelow(r *Request) bool {
	top := q.name
	if isInside(r.base(), top) {
		top = r.base()
	}
	for x := range q.state.resourcesBelow(top.Text) {
		q.scanned++
		if q.scanned%scannedPerLook == 0 {
			q.countLook()
		}
		if q.scanned > maxScanned || r.Select.Matches(x.Labels) {
			return true
		}
	}
	return false
}

// textAfter returns the first text that sorts after text.
func textAfter(text string) string { return text + "\x00" }
