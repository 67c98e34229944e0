package gate

import (
	"iter"
	"slices"
	"strings"
)

// What readers learn of resources, and of the requests that wait for them.

// Use says whether a job could get a resource.
type Use uint8

// A resource is out of service under a persistent hold that is no booking, and in use under any other hold.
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
		if use = max(use, InUse); h.isPersistent() && !h.isBooking() || h.isFreeze() {
			use = OutOfService
		}
	}
	return use, holds
}

// Resources yields the resources that the reader may read, by name, beginning at a text.
//
//go:noinline
func (v *View) Resources(from string) iter.Seq[*Resource] {
	return func(yield func(*Resource) bool) {
		stateIn(v).resources.Ascend(from, func(x *Resource) bool { return !v.mayRead(x.Name) || yield(x) })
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
		counts := groups[GroupOf(x.Name)]
		counts[use]++
		groups[GroupOf(x.Name)] = counts
	}
	return groups
}

// IsParked reports whether too few names of a waiting request's pool exist, or are in service.
//
//go:noinline
func (v *View) IsParked(r *Request) bool {
	return r.Parked || r.isUnresolved() && len(stateIn(v).resolve(r, 1).Wants) == 0
}

// WaitingFor returns the first most requests that want one of the resources, in the order of the queue, and
// whether there are more. It also has those that select at ref, whatever matches.
//
//go:noinline
func (v *View) WaitingFor(ref string, resources []*Resource, most int) (queue []*Request, more bool) {
	s, seen := stateIn(v), make(map[*Request]bool)
	add := func(text string, wanted func(*Request) bool) {
		entries, hasMore := s.requests[Reference].page(text, Place{}, most)
		for _, x := range entries {
			if !seen[x.Request] && wanted(x.Request) {
				seen[x.Request], queue = true, append(queue, x.Request)
			}
		}
		more = more || hasMore
	}
	add(ref, (*Request).isUnresolved)
	above := map[string]bool{ref: true}
	for _, x := range resources {
		add(x.Name.Text, func(r *Request) bool { return !r.isUnresolved() })
		for text, ok := parent(x.Name.Text); ok && !above[text]; text, ok = parent(text) {
			if above[text] = true; v.mayRead(Name{Reference, text + "/*"}) {
				add(text, func(r *Request) bool {
					return r.isUnresolved() && slices.ContainsFunc(resources, func(x *Resource) bool {
						return isInside(x.Name, r.Wants[0].Name) && r.Select.Matches(x.Labels)
					})
				})
			}
		}
	}
	slices.SortFunc(queue, func(a, b *Request) int { return a.Place.compare(b.Place) })
	return queue[:min(len(queue), most)], more || len(queue) > most
}
