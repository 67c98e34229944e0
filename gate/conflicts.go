package gate

import (
	"slices"
	"strings"

	"lockd/gate/internal/cowtree"
)

// conflictIndex finds the holds, or the waiting requests, that conflict with a
// want (rules 1 and 2). It has one ordered tree for each mode and scope, so that
// a search meets only items that conflict: a shared want does not look at shared
// holds. Conflicts of a reference are in three places: at the same text, at the
// ancestors if an item there covers a tree, and, for a want of a tree, in the
// contiguous range of texts below.
type conflictIndex[E entry[indexKey, T], T indexed] struct {
	trees [3][2]index[indexKey, E, T]
}

type (
	holdIndex    = conflictIndex[nameEntry, *Hold]
	requestIndex = conflictIndex[queueEntry, queueEntry]
	queueTree    = index[indexKey, queueEntry, queueEntry]
)

// nonBlocking takes the place of the mode in a conflictIndex, for a request that is listed at a name but in no
// other's way there: a parked one, or a selector at its base.
const nonBlocking Mode = 2

// indexed is an item of a conflictIndex.
type indexed interface{ indexKey() indexKey }

// indexKey orders items by text, holds of one text by token, and requests of one text as
// they stand in the queue. The zero place comes before all items of a text.
type indexKey struct {
	text  string
	place Place
}

func (k indexKey) compare(other indexKey) int {
	if c := strings.Compare(k.text, other.text); c != 0 {
		return c
	}
	return k.place.compare(other.place)
}

func (h *Hold) indexKey() indexKey { return indexKey{h.Name.Text, Place{Turn: h.Token}} }

// queueEntry is a request in the queue of one of the names that it wants.
type queueEntry struct {
	*Request
	text string
}

func (w queueEntry) indexKey() indexKey { return indexKey{w.text, w.Place} }

func (w queueEntry) key(*holdStore) indexKey { return w.indexKey() }

func (w queueEntry) record(*holdStore) queueEntry { return w }

var requestsOfName = &cowtree.Order[probe[indexKey], queueEntry]{
	Rank:    rankOfText,
	Compare: func(w queueEntry, p probe[indexKey]) int { return w.indexKey().compare(p.key) },
	Less:    func(a, b queueEntry) bool { return a.Place.before(b.Place) },
}

func newConflictIndex[E entry[indexKey, T], T indexed](epoch *cowtree.Epoch, order *cowtree.Order[probe[indexKey], E],
) (x conflictIndex[E, T]) {
	for m := range x.trees {
		for s := range x.trees[m] {
			x.trees[m][s].tree = cowtree.New(epoch, order)
		}
	}
	return x
}

const rankBytes = 8

func rankOfText(p probe[indexKey]) uint64 { return rankOfString(p.key.text) }

// rankOfString returns the first rankBytes of a text as a number that keeps the order of texts.
func rankOfString(text string) (n uint64) {
	for i := range min(len(text), rankBytes) {
		n |= uint64(text[i]) << (56 - 8*i)
	}
	return n
}

// of returns the tree of the items that cover what w does.
func (x *conflictIndex[E, T]) of(w Want) *index[indexKey, E, T] { return &x.trees[w.Mode][w.Scope] }

func addRequest(tree *queueTree, e queueEntry) { tree.Set(e.indexKey(), e) }

func removeRequest(tree *queueTree, e queueEntry) { tree.Delete(e.indexKey()) }

func (x *conflictIndex[E, T]) isEmpty() bool {
	for m := range x.trees {
		if x.trees[m][Node].Len()+x.trees[m][Tree].Len() > 0 {
			return false
		}
	}
	return true
}

// all yields every item, by mode, scope, text and number.
func (x *conflictIndex[E, T]) all(yield func(T) bool) {
	for m := range x.trees {
		for s := range x.trees[m] {
			for item := range x.trees[m][s].All {
				if !yield(item) {
					return
				}
			}
		}
	}
}

// at calls yield for the items at text, tree by tree, until it returns false. It
// reports whether it went through all of them.
func (x *conflictIndex[E, T]) at(text string, yield func(T) bool) bool {
	for m := range x.trees {
		for s := range x.trees[m] {
			if !scanText(&x.trees[m][s], text, yield) {
				return false
			}
		}
	}
	return true
}

// page returns the items at text that stand after a place, in order: at most most of them,
// and whether there are more.
func (x *conflictIndex[E, T]) page(text string, after Place, most int) (items []T, more bool) {
	for m := range x.trees {
		for s := range x.trees[m] {
			found := 0
			for item := range x.trees[m][s].From(indexKey{text, after}) {
				if item.indexKey().text != text || found > most {
					break
				}
				if after.before(item.indexKey().place) {
					items = append(items, item)
					found++
				}
			}
		}
	}
	slices.SortFunc(items, func(a, b T) int { return a.indexKey().place.compare(b.indexKey().place) })
	if len(items) > most {
		return items[:most], true
	}
	return items, false
}

// countBefore counts the items at text that stand before a place.
func (x *conflictIndex[E, T]) countBefore(text string, end Place) (count int) {
	for m := range x.trees {
		for s := range x.trees[m] {
			count += x.trees[m][s].Count(indexKey{text: text}, indexKey{text, end})
		}
	}
	return count
}

// first returns one of the items at text.
func (x *conflictIndex[E, T]) first(text string) (item T, found bool) {
	x.at(text, func(i T) bool {
		item, found = i, true
		return false
	})
	return item, found
}

// conflicting calls yield for the items that conflict with w until it returns
// false. It reports whether it went through all of them.
func (x *conflictIndex[E, T]) conflicting(w Want, yield func(T) bool) bool {
	for _, m := range conflictingModes(w.Mode) {
		trees := &x.trees[m]
		if !scanText(&trees[Node], w.Name.Text, yield) || !scanText(&trees[Tree], w.Name.Text, yield) ||
			!scanAncestors(&trees[Tree], w.Name.Text, yield) {
			return false
		}
	}
	return x.conflictingBelow(w, yield)
}

// nonBlockingIn calls yield for the items that overlap w and that conflicting leaves out, until it returns
// false.
func (x *conflictIndex[E, T]) nonBlockingIn(w Want, yield func(T) bool) {
	for s := range x.trees[nonBlocking] {
		tree := &x.trees[nonBlocking][s]
		if !scanText(tree, w.Name.Text, yield) {
			return
		}
		if Scope(s) == Tree && !scanAncestors(tree, w.Name.Text, yield) {
			return
		}
		if w.Scope == Tree && !scanPrefix(tree, w.Name.Text+"/", yield) {
			return
		}
	}
}

// conflictingBelow is conflicting for the items below w's name, where only a
// tree reaches.
func (x *conflictIndex[E, T]) conflictingBelow(w Want, yield func(T) bool) bool {
	if w.Scope != Tree {
		return true
	}
	for _, m := range conflictingModes(w.Mode) {
		for s := range x.trees[m] {
			if !scanPrefix(&x.trees[m][s], w.Name.Text+"/", yield) {
				return false
			}
		}
	}
	return true
}

func conflictingModes(m Mode) []Mode {
	if m == Shared {
		return []Mode{Exclusive}
	}
	return []Mode{Exclusive, Shared}
}

// next returns the first text at or after from that has an item.
func (x *conflictIndex[E, T]) next(from string) (text string, found bool) {
	return x.nextIn(len(x.trees), from)
}

// nextBlocking is next for the items that are not nonBlocking.
func (x *conflictIndex[E, T]) nextBlocking(from string) (text string, found bool) {
	return x.nextIn(int(nonBlocking), from)
}

func (x *conflictIndex[E, T]) nextIn(modes int, from string) (text string, found bool) {
	for m := range modes {
		for s := range x.trees[m] {
			for item := range x.trees[m][s].From(indexKey{text: from}) {
				if at := item.indexKey().text; !found || at < text {
					text, found = at, true
				}
				break
			}
		}
	}
	return text, found
}

// isBelow returns a function that reports whether an item's text begins with prefix.
func isBelow[T indexed](prefix string) func(T) bool {
	return func(item T) bool { return strings.HasPrefix(item.indexKey().text, prefix) }
}

func scanText[E entry[indexKey, T], T indexed](tree *index[indexKey, E, T], text string, yield func(T) bool) bool {
	for item := range tree.From(indexKey{text: text}) {
		if item.indexKey().text != text {
			break
		}
		if !yield(item) {
			return false
		}
	}
	return true
}

func scanAncestors[E entry[indexKey, T], T indexed](tree *index[indexKey, E, T], text string, yield func(T) bool) bool {
	if tree.Len() == 0 {
		return true
	}
	for above, ok := parent(text); ok; above, ok = parent(above) {
		if !scanText(tree, above, yield) {
			return false
		}
	}
	return true
}

func scanPrefix[E entry[indexKey, T], T indexed](tree *index[indexKey, E, T], prefix string, yield func(T) bool) bool {
	for item := range tree.From(indexKey{text: prefix}) {
		if !strings.HasPrefix(item.indexKey().text, prefix) {
			break
		}
		if !yield(item) {
			return false
		}
	}
	return true
}
