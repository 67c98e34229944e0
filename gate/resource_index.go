package gate

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"lockd/gate/internal/cowtree"
)

// A labelIndex finds resources by one of their labels. It lists each under the texts of Labels.listings.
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

// listings calls list with anyPair, with each pair, and with KEY~=WORD for the words of a value that is not just
// one word. A label whose words exceed maxIndexedWords gets KEY~= in their place.
func (l Labels) listings(list func(pair string)) {
	list(anyPair)
	room := maxIndexedWords
	for pair := range l.Pairs() {
		list(pair)
		if !strings.ContainsAny(pair, wordSeparators) {
			continue
		}
		key, value, _ := strings.Cut(pair, "=")
		words := slices.Collect(wordsOf(value))
		if len(words) > room {
			list(wordCondition(key, ""))
			continue
		}
		room -= len(words)
		for _, word := range words {
			list(wordCondition(key, word))
		}
	}
}

func (x *labelIndex) add(r *Resource) {
	r.Labels.listings(func(pair string) { x.tree.Set(labelKey{pair, r.Name.Text}, labelEntry{pair, r}) })
}

func (x *labelIndex) remove(r *Resource) {
	r.Labels.listings(func(pair string) { x.tree.Delete(labelKey{pair, r.Name.Text}) })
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

// A labelRange is count entries of a labelIndex, from the position begin.
type labelRange struct{ begin, count int }

func (x *labelIndex) rangeBelow(base, pair string) labelRange {
	begin := x.tree.Before(labelKey{pair, base + "/"})
	return labelRange{begin, x.tree.Before(labelKey{pair, base + afterSlash}) - begin}
}

// labelRanges list the resources that may meet one condition, each once.
type labelRanges [3]labelRange

func (x *labelIndex) rangesBelow(base, condition string) labelRanges {
	ranges := labelRanges{x.rangeBelow(base, condition)}
	if key, word, isWord := cutWordCondition(condition); isWord {
		ranges[1] = x.rangeBelow(base, key+"="+word)
		ranges[2] = x.rangeBelow(base, wordCondition(key, ""))
	}
	return ranges
}

func (ranges labelRanges) count() int { return ranges[0].count + ranges[1].count + ranges[2].count }

// position returns where the i-th resource stands in the index.
func (ranges labelRanges) position(i int) int {
	at := 0
	for i >= ranges[at].count {
		i -= ranges[at].count
		at++
	}
	return ranges[at].begin + i
}

// mayMatch yields the resources below the base of an unresolved request that may have the rarest of the pairs and
// words which it requires. They come by range and name, but the first turn of them, modulo their number, come last.
func (x *labelIndex) mayMatch(r *Request, turn uint64) iter.Seq[*Resource] {
	return x.rotated(x.rarest(r), turn)
}

// rarest returns the ranges of the rarest pair or word that an unresolved request requires.
func (x *labelIndex) rarest(r *Request) labelRanges {
	base := r.base().Text
	rarest := x.rangesBelow(base, anyPair)
	for condition := range splitLines(r.Select.required()) {
		if ranges := x.rangesBelow(base, condition); ranges.count() < rarest.count() {
			rarest = ranges
		}
	}
	return rarest
}

func (x *labelIndex) rotated(ranges labelRanges, turn uint64) iter.Seq[*Resource] {
	return func(yield func(*Resource) bool) {
		count := uint64(ranges.count())
		for i := range count {
			if !yield(x.tree.At(ranges.position(int((turn + i) % count))).Resource) {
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
