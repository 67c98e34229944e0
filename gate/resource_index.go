package gate

import (
	"cmp"
	"iter"
	"strings"

	"lockd/gate/internal/cowtree"
)

// A labelIndex finds resources by one of their labels. It lists each under each of its pairs, and under anyPair.
type labelIndex struct {
	tree cowtree.Tree[labelKey, labelEntry]
}

const anyPair = ""

type labelKey struct{ pair, ref string }

type labelEntry struct {
	pair string
	*Resource
}

var resourcesOfPair = &cowtree.Order[labelKey, labelEntry]{
	Rank: func(k labelKey) uint64 { return hashStart.text(k.pair).sum() },
	Compare: func(e labelEntry, k labelKey) int {
		return cmp.Or(strings.Compare(e.pair, k.pair), strings.Compare(e.Name.Text, k.ref))
	},
}

func newLabelIndex(epoch *cowtree.Epoch) labelIndex {
	return labelIndex{cowtree.New(epoch, resourcesOfPair)}
}

func (x *labelIndex) add(r *Resource) {
	x.tree.Set(labelKey{anyPair, r.Name.Text}, labelEntry{anyPair, r})
	for pair := range r.Labels.Pairs() {
		x.tree.Set(labelKey{pair, r.Name.Text}, labelEntry{pair, r})
	}
}

func (x *labelIndex) remove(r *Resource) {
	x.tree.Delete(labelKey{anyPair, r.Name.Text})
	for pair := range r.Labels.Pairs() {
		x.tree.Delete(labelKey{pair, r.Name.Text})
	}
}

// next returns the first resource at or after from.
func (x *labelIndex) next(from string) (ref string, found bool) {
	if e, found := x.tree.First(labelKey{anyPair, from}); found && e.pair == anyPair {
		return e.Name.Text, true
	}
	return "", false
}

func (x *labelIndex) countBelow(base, pair string) int {
	return x.tree.Count(labelKey{pair, base + "/"}, labelKey{pair, base + afterSlash})
}

// mayMatch yields the resources below the base of an unresolved request that have the rarest of the pairs which it
// requires. They come by name, but the first turn of them, modulo their number, come last.
func (x *labelIndex) mayMatch(r *Request, turn uint64) iter.Seq[*Resource] {
	base := r.base().Text
	rarest, count := anyPair, x.countBelow(base, anyPair)
	for pair := range splitLines(r.Select.required()) {
		if n := x.countBelow(base, pair); n < count {
			rarest, count = pair, n
		}
	}
	return func(yield func(*Resource) bool) {
		begin := x.tree.Before(labelKey{rarest, base + "/"})
		for i := range uint64(count) {
			if !yield(x.tree.At(begin + int((turn+i)%uint64(count))).Resource) {
				return
			}
		}
	}
}

// isTaken reports whether the holds on a reference itself keep out every other run, hotfixes aside.
func (s *state) isTaken(n Name) bool {
	h, isHeld := s.holds[Reference].first(n.Text) // an exclusive one, if there is any
	return isHeld && (h.Mode == Exclusive || s.vacancies(n, 0) == 0)
}

// updateUntaken keeps state.untaken right after a change of a name's holds or labels.
func (s *state) updateUntaken(n Name) {
	x := s.resource(n)
	switch {
	case x == nil:
	case s.isTaken(n):
		s.untaken.remove(x)
	default:
		s.untaken.add(x)
	}
}
