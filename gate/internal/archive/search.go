package archive

import (
	"cmp"
	"slices"
	"strings"
)

// A Selection is a key or a reference.
type Selection struct {
	Name  string
	IsKey bool
	// Below adds the references below Name, or without a Name all. Above adds those above it.
	Below, Above bool
}

func (s Selection) contains(name []byte) bool {
	n := len(s.Name)
	switch {
	case len(name) == n:
		return string(name) == s.Name
	case len(name) < n:
		return s.Above && s.Name[len(name)] == '/' && string(name) == s.Name[:len(name)]
	}
	return s.Below && (n == 0 || name[n] == '/' && string(name[:n]) == s.Name)
}

// branchesFor returns the branches that would contain the selected names.
func (a *Archive) branchesFor(s Selection) (found []branch) {
	if s.Name == "" {
		return slices.DeleteFunc(slices.Collect(a.branches.All), func(b branch) bool { return b.Tree == keysTree })
	}
	top, _, _ := strings.Cut(s.Name, "/")
	var places []Place
	switch isWholeTree := s.Below && s.Name == top; {
	case isWholeTree && isNumbered(top):
		places = append(places, a.placeOf(top+"/", false))
	case isWholeTree:
		found = slices.Collect(a.branchesOf(top))
	}
	places = append(places, a.placeOf(s.Name, s.IsKey))
	if s.Above { // the references between the top and the name are in the name's branch
		places = append(places, a.placeOf(top, false))
	}
	for _, p := range slices.Compact(places) {
		if b, exists := a.branches.Get(p); exists {
			found = append(found, b)
		}
	}
	return found
}

// CutAt returns a time after which no entry of the selected names was lost. It is zero if none ever was.
func (a *Archive) CutAt(s Selection) (at int64) {
	for _, b := range a.branchesFor(s) {
		at = max(at, b.cutAt)
	}
	return at
}

// A Query asks for the newest entries of some names.
type Query struct {
	Selection
	// Before is above the orders of the entries, and Since the earliest of their times.
	Before uint64
	Since  int64
	// Accept is the last test of an entry.
	Accept func(Entry) bool
	// Most bounds the entries. It must be positive.
	Most int
}

// Search returns entries that q asks for, the newest first. next is Before for the rest, or zero if there is none.
// A long search stops early, even if it has found nothing yet.
func (a *Archive) Search(q Query) (found []Entry, next uint64) {
	// floor is the highest order that is left to the next search.
	var floor uint64
	trim := func() {
		found = slices.DeleteFunc(found, func(e Entry) bool { return e.Order <= floor })
		slices.SortFunc(found, func(a, b Entry) int { return cmp.Compare(b.Order, a.Order) })
		if len(found) > q.Most {
			floor = found[q.Most].Order
			found = found[:q.Most]
		}
	}
	bytesRead := 0
	for _, c := range a.newestChunks(q) {
		if c.lastOrder <= floor || bytesRead >= maxSearchBytes {
			floor = max(floor, c.lastOrder)
			break
		}
		if c.lastOrder < q.Before { // the others are free, so that each search gets on
			bytesRead += len(c.data)
		}
		for e := range entries(&Reader{Rest: c.data}) {
			if e.Order >= q.Before {
				break
			}
			if e.Order > floor && e.At >= q.Since && q.contains(e.Name) && q.Accept(e) {
				found = append(found, e)
			}
		}
		if len(found) > 2*q.Most {
			trim()
		}
	}
	trim()
	if floor == 0 {
		return found, 0
	}
	return found, floor + 1
}

// newestChunks returns the chunks that may contain entries for q, by their last entries, the newest first.
func (a *Archive) newestChunks(q Query) (chunks []*chunk) {
	for _, b := range a.branchesFor(q.Selection) {
		chunks = append(chunks, b.chunks()...)
	}
	chunks = slices.DeleteFunc(chunks, func(c *chunk) bool { return c.lastAt < q.Since })
	slices.SortFunc(chunks, func(a, b *chunk) int { return cmp.Compare(b.lastOrder, a.lastOrder) })
	return chunks
}
