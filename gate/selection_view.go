package gate

import (
	"iter"
	"slices"
	"sort"
)

// What readers learn of the pool of a selector. state.resolve scans the pool, and its cost is part of a level.
// A reader may list a thousand requests, so it uses the label index instead.

const (
	// maxPreviewed is how many resources of a pool a reader looks at to explain a wait.
	maxPreviewed = MaxBlockers + 1
	// exclusionPrice is about how many resources can be matched in the time that labelIndex.lacking needs for one.
	exclusionPrice = 32
)

// A poolKey identifies the pool of a selector.
type poolKey struct {
	base     Name
	selector Selector
}

func poolKeyOf(r *Request) poolKey { return poolKey{r.base(), r.Select} }

// preview is state.resolve for the first maxPreviewed matches.
func (v *View) preview(r *Request) *Request {
	if !r.isUnresolved() {
		return r
	}
	pool := *r
	pool.Wants, pool.isResolved = nil, true
	for _, name := range v.firstMatches(r) {
		pool.Wants = append(pool.Wants, r.wantAt(name))
	}
	stateIn(v).addEarlierGrants(&pool, r)
	return &pool
}

// firstMatches returns the first maxPreviewed resources that an unresolved request selects, by name.
func (v *View) firstMatches(r *Request) []Name {
	names, isKnown := v.previews[poolKeyOf(r)]
	if isKnown {
		return names
	}
	_, lists := stateIn(v).labelled.candidates(r)
	for _, list := range lists {
		end := len(names) + maxPreviewed
		for x := range list {
			if r.Select.Matches(x.Labels) {
				names = append(names, x.Name)
			}
			if len(names) == end {
				break
			}
		}
	}
	slices.SortFunc(names, compareNames)
	names = names[:min(len(names), maxPreviewed)]
	if v.previews != nil {
		v.previews[poolKeyOf(r)] = names
	}
	return names
}

// selectsOneOf reports whether one of the resources, which are sorted, is in the pool of an unresolved request.
func (v *View) selectsOneOf(r *Request, resources []*Resource) bool {
	byName := func(x *Resource, n Name) int { return compareNames(x.Name, n) }
	cost, lists := stateIn(v).labelled.candidates(r)
	if len(resources) <= cost {
		lists = []iter.Seq[*Resource]{slices.Values(resources)}
	}
	for _, list := range lists {
		for x := range list {
			if !isInside(x.Name, r.base()) || !r.Select.Matches(x.Labels) {
				continue
			}
			if _, isListed := slices.BinarySearchFunc(resources, x.Name, byName); isListed {
				return true
			}
		}
	}
	return false
}

// candidates returns the resources that may meet the narrowest condition of an unresolved request, and the cost of
// matching them all. Each list is sorted by name, and no resource is in two.
func (x *labelIndex) candidates(r *Request) (cost int, lists []iter.Seq[*Resource]) {
	base := r.base().Text
	rarest := x.rarest(r)
	cost = rarest.count()
	for _, part := range rarest {
		lists = append(lists, x.rotated(labelRanges{part}, 0))
	}
	all := x.rangeBelow(base, anyPair)
	for pair := range splitLines(r.Select.forbidden()) {
		having := x.rangeBelow(base, pair)
		if price := (all.count - having.count) * exclusionPrice; price < cost {
			cost, lists = price, []iter.Seq[*Resource]{x.lacking(all, having)}
		}
	}
	return cost, lists
}

// lacking yields the resources of all that are not in its subset having, by name.
func (x *labelIndex) lacking(all, having labelRange) iter.Seq[*Resource] {
	return func(yield func(*Resource) bool) {
		for i := range all.count - having.count {
			// The k-th resource of the subset is at or before place i+k until it comes after the i-th of the others.
			skipped := sort.Search(having.count, func(k int) bool {
				return x.tree.At(having.begin+k).Name.Text > x.tree.At(all.begin+i+k).Name.Text
			})
			if !yield(x.tree.At(all.begin + i + skipped).Resource) {
				return
			}
		}
	}
}
