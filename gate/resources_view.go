package gate

import (
	"iter"
	"slices"
	"strings"
)

// What readers learn of resources, and of the requests that wait for them.

// Use says whether a job could get a resource.
type Use uint8

// A resource is out of service under a freeze, a tree lock, or a persistent hold that is no booking. It is in use
// under any other hold.
const (
	Free Use = iota
	InUse
	OutOfService
)

// UseOf returns the use of a reference, and the first holds that cover it.
//
//go:noinline
func (v *View) UseOf(n Name) (use Use, holds []*Hold) {
	holds = stateIn(v).holdsCovering(n)
	for _, h := range holds {
		use = max(use, useUnder(h))
	}
	if stateIn(v).freezes.meets(Want{Name: n}) {
		use = OutOfService
	}
	return use, holds
}

// useUnder returns the use of a resource that h covers.
func useUnder(h *Hold) Use {
	switch {
	case h.isTreeLock():
		return OutOfService
	case h.isPersistent() && !h.isBooking():
		return OutOfService
	}
	return InUse
}

// Resources yields the resources that the reader may read, by name, beginning at a text.
//
//go:noinline
func (v *View) Resources(from string) iter.Seq[*Resource] {
	return func(yield func(*Resource) bool) {
		stateIn(v).resources.Ascend(from, func(x *Resource) bool {
			if !v.mayRead(x.Name) {
				return true
			}
			return yield(x)
		})
	}
}

// IsResource reports whether a resource has the name.
func (v *View) IsResource(n Name) bool { return stateIn(v).resource(n) != nil }

// UseCounts has a number for each Use.
type UseCounts [OutOfService + 1]int

// GroupOf returns the reference directly above a name, or "".
func GroupOf(n Name) string { return n.Text[:max(0, strings.LastIndexByte(n.Text, '/'))] }

// Groups counts the resources of each group.
func (v *View) Groups() map[string]UseCounts {
	groups := make(map[string]UseCounts)
	for x := range v.Resources("") {
		use, _ := v.UseOf(x.Name)
		group := GroupOf(x.Name)
		counts := groups[group]
		counts[use]++
		groups[group] = counts
	}
	return groups
}

// IsParked reports whether too few names of a waiting request's pool exist, or are in service.
//
//go:noinline
func (v *View) IsParked(r *Request) bool {
	if r.Parked {
		return true
	}
	return r.isUnresolved() && len(v.preview(r).Wants) == 0
}

// WaitingFor returns the first most requests that want one of the resources or a tree above one, in the order of
// the queue, and whether there are more. It also returns those that select at ref, whatever matches. The
// resources come from v.Resources. Only a reader of all names below its reference gets a request with a selector.
//
//go:noinline
func (v *View) WaitingFor(ref string, resources []*Resource, most int) (queue []*Request, more bool) {
	merged := mergedQueue{view: v, most: most, found: make(map[*Request]bool)}
	for _, x := range resources {
		merged.add(x.Name.Text, func(r *Request) bool { return !r.isUnresolved() })
	}
	merged.addSelectors(ref, func(*Request) bool { return true })
	verdicts := make(map[poolKey]bool)
	wantsOne := func(r *Request) bool {
		if _, isKnown := verdicts[poolKeyOf(r)]; !isKnown {
			verdicts[poolKeyOf(r)] = v.selectsOneOf(r, resources)
		}
		return verdicts[poolKeyOf(r)]
	}
	for _, above := range referencesAbove(resources, ref) {
		merged.addSelectors(above, wantsOne)
	}
	for _, above := range referencesAbove(resources, "") {
		merged.add(above, func(r *Request) bool {
			w, _ := r.want(Name{Reference, above})
			return w.Scope == Tree && !r.isUnresolved()
		})
	}
	slices.SortFunc(merged.requests, func(a, b *Request) int { return a.Place.compare(b.Place) })
	if len(merged.requests) > most {
		return merged.requests[:most], true
	}
	return merged.requests, merged.more
}

// mergedQueue collects requests from the queues of several references.
type mergedQueue struct {
	view *View
	// most is how many requests of each queue it looks at. more says that a queue was longer.
	most int
	more bool
	// requests contains each key of found once.
	requests []*Request
	found    map[*Request]bool
}

// add collects the wanted requests in the queue of ref.
func (q *mergedQueue) add(ref string, isWanted func(*Request) bool) {
	entries, more := stateIn(q.view).requests[Reference].page(ref, Place{}, q.most)
	q.more = q.more || more
	for _, x := range entries {
		if !q.found[x.Request] && isWanted(x.Request) {
			q.found[x.Request] = true
			q.requests = append(q.requests, x.Request)
		}
	}
}

// addSelectors collects the wanted requests that select below ref, if the reader may see them.
func (q *mergedQueue) addSelectors(ref string, isWanted func(*Request) bool) {
	if q.view.mayReadAllBelow(ref) {
		q.add(ref, func(r *Request) bool { return r.isUnresolved() && isWanted(r) })
	}
}

// mayReadAllBelow asks about a name that no rule can spell out, so only a rule for all below ref matches.
func (v *View) mayReadAllBelow(ref string) bool { return v.mayRead(Name{Reference, ref + "/*"}) }

// referencesAbove returns the ancestors of the resources, each once. The way up stops short of top.
func referencesAbove(resources []*Resource, top string) (refs []string) {
	visited := map[string]bool{top: true}
	for _, x := range resources {
		for ref, ok := parent(x.Name.Text); ok && !visited[ref]; ref, ok = parent(ref) {
			visited[ref] = true
			refs = append(refs, ref)
		}
	}
	return refs
}
