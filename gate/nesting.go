package gate

import (
	"cmp"

	"lockd/gate/internal/cowtree"
)

// A nested run does a part of its outer run's work (rule 28), so the outer run most likely waits for it. Its request
// therefore stands where one of the outer run would stand (order.go), and passes what that would pass (frozen.go,
// hotfix.go). The two are still different runs, and their holds conflict.

// Nesting is what a request has learnt from the holds of the runs around it when it came.
type Nesting struct {
	// Runs are its outer run, the outer run of that, and so on: each once, and MaxNesting at most.
	Runs List
	// Through are the references that those runs go through, and that matter for the request's names.
	Through List
}

// nestingOf looks up the runs around a new request.
func (s *state) nestingOf(r *Request) (n Nesting) {
	outer := r.Outer
	for range MaxNesting {
		if outer == "" || outer == r.Run || n.Runs.Has(outer) {
			break
		}
		n.Runs = n.Runs.With(outer)
		holds := first(maxOuterHolds, s.holdsOf(Owner{r.Caller.User, outer}))
		outer = ""
		for _, h := range holds {
			if s.isAtWork(h) {
				outer = cmp.Or(outer, h.Outer)
				n.inheritThrough(r, h)
			}
		}
	}
	return n
}

func (n *Nesting) inheritThrough(r *Request, outer *Hold) {
	for ref := range outer.AllThrough {
		isNew := !r.namesThrough(ref) && !n.Through.Has(ref)
		if isNew && r.ThroughMatters(ref, r.Wants) && (r.AlsoThrough + n.Through).With(ref).fitsThrough() {
			n.Through = n.Through.With(ref)
		}
	}
}

// nestLike replaces a request that is about to be granted with one that is nested as its repeat is. The repeat may
// have passed a freeze or a hold with what it inherits, and the new holds must say so.
func (s *state) nestLike(waiting, repeat *Request) *Request {
	if waiting.Outer == repeat.Outer && waiting.Nesting == repeat.Nesting {
		return waiting
	}
	r := *waiting
	r.Outer, r.Nesting = repeat.Outer, repeat.Nesting
	s.dropRequest(waiting)
	s.putRequest(&r)
	return &r
}

// runAndOuterRuns yields the run of the request, and then those around it.
func (r *Request) runAndOuterRuns(yield func(Owner) bool) {
	if !yield(r.Owner()) {
		return
	}
	r.Nesting.Runs.All(func(run string) bool { return yield(Owner{r.Caller.User, run}) })
}

// nestedEntry is a waiting request in state.nested, for one of the runs around it.
type nestedEntry struct {
	nestedKey
	request *Request
}

type nestedKey struct {
	outer  Owner
	number uint64
}

var requestsOfOuterRun = &cowtree.Order[nestedKey, nestedEntry]{
	Rank: func(k nestedKey) uint64 { return hashOwner(k.outer) },
	Compare: func(e nestedEntry, k nestedKey) int {
		return cmp.Or(compareOwners(e.outer, k.outer), cmp.Compare(e.number, k.number))
	},
}

func (s *state) listNested(r *Request) {
	for run := range r.Nesting.Runs.All {
		key := nestedKey{Owner{r.Caller.User, run}, r.Number}
		s.nested.Set(key, nestedEntry{key, r})
	}
}

func (s *state) unlistNested(r *Request) {
	for run := range r.Nesting.Runs.All {
		s.nested.Delete(nestedKey{Owner{r.Caller.User, run}, r.Number})
	}
}

// requestsNestedIn calls yield for the waiting requests at any depth inside outer, until it returns false.
func (s *state) requestsNestedIn(outer Owner, yield func(*Request) bool) {
	s.nested.Ascend(nestedKey{outer: outer}, func(e nestedEntry) bool { return e.outer == outer && yield(e.request) })
}
