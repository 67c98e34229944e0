package gate

import (
	"cmp"
	"strings"
)

// Summary is a name in brief, for a list of many.
type Summary struct {
	Name Name
	// Holder has the lowest token of the Holders. It is nil if there is none.
	Holder  *Hold
	Holders int
	// Limit is the lowest of the holders that have one.
	Limit uint32
	// Longest came first of the Waiters. It is nil if there is none.
	Longest *Request
	Waiters int
	// TreeHeld and TreeAwaited say that one of the holds, or of the requests, has the scope Tree. A parked
	// request does not count, because no other waits behind it.
	TreeHeld, TreeAwaited bool
	// Matches says that Search.Matches accepted one of the name's holds or requests.
	Matches bool
}

// Search says which records Summaries looks at.
type Search struct {
	// Prefix is the beginning of the names.
	Prefix string
	// Most bounds the requests, and separately the holds.
	Most int
	// Matches judges a hold or request. The client may be nil, and the failure is that of a kept hold.
	Matches func(name Name, run Owner, client *Client, reason, failure string) bool
	// Holds and Waits may be nil. They get each hold, and each request once for each of its names.
	Holds func(*Hold)
	Waits func(Name, *Request)
}

// MatchesHold applies Matches to a hold.
func (s *Search) MatchesHold(h *Hold) bool {
	failure := ""
	if h.Keep != nil && h.Run != "" {
		failure = h.Keep.Failure
	}
	return s.Matches(h.Name, h.Owner(), h.Client, h.Reason, failure)
}

// MatchesRequest applies Matches to a request at one of its names.
func (s *Search) MatchesRequest(n Name, r *Request) bool {
	return s.Matches(n, r.Owner(), r.Client, r.Reason, "")
}

// NeedsAttention reports whether the hold is a tree lock, or was kept after a failure.
func (h *Hold) NeedsAttention() bool { return h.isTreeLock() || h.IsKeptFailure() }

// Summaries describes the names that are in use and that the reader may read, in no useful order. It
// takes a few microseconds for each record. partial says that it has reached search.Most; the
// names with waiting requests have their holders even then.
func (v *View) Summaries(search Search) (list []*Summary, partial bool) {
	s := stateIn(v)
	byName := make(map[Name]*Summary)
	of := func(n Name) *Summary {
		x := byName[n]
		if x == nil {
			x = &Summary{Name: n}
			byName[n], list = x, append(list, x)
		}
		return x
	}
	allRequests := scanReadable(v, &s.requests, search, func(n Name, r queueEntry) {
		x := of(n)
		if x.Longest == nil || r.Number < x.Longest.Number {
			x.Longest = r.Request
		}
		x.Waiters++
		if search.Waits != nil {
			search.Waits(n, r.Request)
		}
		want, _ := r.want(n)
		x.TreeAwaited = x.TreeAwaited || want.Scope == Tree && !r.Parked
		x.Matches = x.Matches || search.MatchesRequest(n, r.Request)
	})
	awaited := list
	allHolds := scanReadable(v, &s.holds, search, func(n Name, h *Hold) {
		x := of(n)
		if x.Holder == nil || h.Token < x.Holder.Token {
			x.Holder = h
		}
		x.Holders++
		if search.Holds != nil {
			search.Holds(h)
		}
		x.TreeHeld = x.TreeHeld || h.Scope == Tree
		x.Limit = min(cmp.Or(x.Limit, h.Limit), cmp.Or(h.Limit, x.Limit))
		x.Matches = x.Matches || search.MatchesHold(h)
	})
	if !allHolds {
		for _, x := range awaited {
			x.Holder, _ = s.holds[x.Name.Kind].first(x.Name.Text)
			x.Holders = s.holds[x.Name.Kind].countBefore(x.Name.Text, atTheEnd)
			x.Limit = s.lowestLimit(x.Name)
		}
	}
	return list, !allRequests || !allHolds
}

// scanReadable calls add for the items of a search, and reports whether it has reached the last.
// Tree locks come first, because they are few and concern many.
func scanReadable[E entry[indexKey, T], T indexed](v *View, indexes *[3]conflictIndex[E, T], search Search,
	add func(Name, T),
) bool {
	left := search.Most
	scan := func(kind Kind, m Mode, scope Scope) {
		from, more := v.seek(Name{kind, search.Prefix})
		for more && from.Kind == kind {
			more = false
			for item := range indexes[kind].trees[m][scope].From(indexKey{text: from.Text}) {
				n := Name{kind, item.indexKey().text}
				if !strings.HasPrefix(n.Text, search.Prefix) {
					return
				}
				if !v.mayRead(n) {
					from, more = v.seek(n)
					break
				}
				left--
				if left < 0 {
					return
				}
				add(n, item)
			}
		}
	}
	for _, scope := range []Scope{Tree, Node} {
		for _, kind := range kinds {
			scan(kind, Exclusive, scope)
			scan(kind, Shared, scope)
			scan(kind, nonBlocking, scope)
		}
	}
	return left >= 0
}

// TreeLock describes a reference as the names below it meet it: with only the holds and requests that
// have the scope Tree. It returns the first most of each, the requests without their Blockers, and sets
// neither Next nor what is above. It ignores what the reader may read.
func (v *View) TreeLock(ref string, most int) Lock {
	requests := &stateIn(v).requests[Reference]
	holds, queue := stateIn(v).holds[Reference].onlyTrees(), requests.onlyTrees()
	l := Lock{
		Name:        Name{Reference, ref},
		HolderCount: holds.countBefore(ref, atTheEnd), WaiterCount: queue.countBefore(ref, atTheEnd),
	}
	holders, _ := holds.page(ref, Place{}, most)
	for _, h := range holders {
		l.Holders = append(l.Holders, *h)
	}
	waiters, _ := queue.page(ref, Place{}, most)
	for _, x := range waiters {
		want, _ := x.want(l.Name)
		l.Waiters = append(l.Waiters, QueuedRequest{
			Request: x.Request, Name: l.Name, Mode: want.Mode, Scope: Tree,
			Position: uint32(requests.countBefore(ref, x.Place)) + 1,
		})
	}
	return l
}

// onlyTrees returns a copy of the index, for reading, without the items that have the scope Node.
func (x *conflictIndex[E, T]) onlyTrees() *conflictIndex[E, T] {
	var trees conflictIndex[E, T]
	for m := range x.trees {
		trees.trees[m][Tree] = x.trees[m][Tree]
	}
	return &trees
}

// Extremes are what monitoring wants to know of a table. A time is zero if there is no such record.
type Extremes struct {
	OldestHold, OldestRequest Wall
	// LongestQueue counts the requests at one name.
	LongestQueue int
	// Persistent counts the holds without a session.
	Persistent int
	// Freezes counts the freezes, and OldestFreeze is when the first of them was set.
	Freezes      int
	OldestFreeze Wall
}

// Extremes looks at every hold and every queue.
func (v *View) Extremes() Extremes {
	s := stateIn(v)
	x := Extremes{Persistent: s.holdsByRun.Len() - s.holdsBySession.Len()}
	for h := range s.holdStore.All {
		if !h.isClosed() && (x.OldestHold == 0 || h.At < x.OldestHold) {
			x.OldestHold = h.At
		}
	}
	for _, r := range first(1, s.requestsByNumber.All) {
		x.OldestRequest = r.At
	}
	for f := range s.freezes.byName.All {
		x.Freezes++
		x.OldestFreeze = min(cmp.Or(x.OldestFreeze, f.Since), f.Since)
	}
	for u := range s.usage.All {
		if u.account == "" {
			x.LongestQueue = max(x.LongestQueue, int(u.waiting))
		}
	}
	return x
}
