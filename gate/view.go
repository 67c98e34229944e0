package gate

import (
	"iter"
	"math"
	"slices"
	"strings"
)

// View is one version of a table. It never changes, and any number of goroutines may
// read it, unless it is Restricted. Callers must not change what its methods return.
type View struct {
	// state is a *state. Go compiles the generic trees again in each package that can see their types,
	// which takes seconds. So no field, signature or inlined method of View may name them; that is the
	// reason for go:noinline on the small methods. internal/archtest checks it.
	state any
	// nextReadable is nil unless the view is Restricted.
	nextReadable func(Name) (Name, bool)
	// previews caches firstMatches, because most requests of a queue have the same selector. It is nil unless the
	// view is Restricted.
	previews map[poolKey][]Name
	// blockers caches BlockedBy in the same way, because a list shows a request at each of its names.
	blockers map[*Request]Blockers
}

func stateIn(v *View) *state { return v.state.(*state) }

// Restricted returns the view for a reader who may not read all names. Its methods Names, RunHolds and
// BlockedBy leave out the others, without looking at each. nextReadable returns the first
// name that the reader may read, at or after the given one, in the order of kind and text.
// The result is for one goroutine and one response.
func (v *View) Restricted(nextReadable func(Name) (Name, bool)) *View {
	return &View{
		state: v.state, nextReadable: nextReadable,
		previews: make(map[poolKey][]Name), blockers: make(map[*Request]Blockers),
	}
}

func (v *View) seek(from Name) (Name, bool) {
	if v.nextReadable == nil {
		return from, true
	}
	return v.nextReadable(from)
}

func (v *View) mayRead(n Name) bool {
	next, found := v.seek(n)
	return found && next == n
}

// Snapshot returns the present version in constant time.
func (t *Table) Snapshot() *View { return &View{state: t.snapshot()} }

// Lock is one name with a part of its holders and waiters. An unused name has no
// holders, no waiters and, if it is a key, limit 1.
type Lock struct {
	Name Name
	// Holders are in grant order. A hold that keeps the name closed has an empty Run.
	Holders []Hold
	// Waiters are in queue order.
	Waiters []QueuedRequest
	// HolderCount and WaiterCount count all holders and waiters of the name.
	HolderCount, WaiterCount int
	// Next is where the next part begins. It is zero if there is none.
	Next Cursor
	// CoveredBy are the tree holds on references above, at most MaxBlockers.
	CoveredBy []Hold
	// WaitingAbove are the first requests for trees above, at most MaxBlockers. Their Blockers have at most a freeze.
	WaitingAbove []QueuedRequest
	// Limit is the lowest of the holders. It is zero for a reference whose holders have none.
	Limit uint32
	// Freezes are those on the name and above it, at most MaxBlockers.
	Freezes []FreezeRecord
}

// Cursor says where a part of a name's holders and waiters begins. The zero value is the
// beginning of both.
type Cursor struct {
	// Holder is the token of the last holder before the part, and Waiter the place of the
	// last waiting request before it.
	Holder uint64
	Waiter Place
}

// QueuedRequest is one request in the queue of one name.
type QueuedRequest struct {
	Request *Request
	// Name is that of the queue. Mode and Scope are what the request wants of it.
	Name  Name
	Mode  Mode
	Scope Scope
	// Position is the place in this name's queue, from 1.
	Position uint32
	Blockers
}

// Blockers are the runs that a request waits for.
type Blockers struct {
	// BlockedBy has each run once: first those that hold, then those that are ahead; at
	// most MaxBlockers.
	BlockedBy []Owner
	// At has for each of them the text of a name at which it is in the way. It is nil for a deferred request.
	At []string
	// More says that there are more, or that the search was ended because it took long.
	More bool
	// Hidden says that the request also waits at names that the reader may not read.
	Hidden bool
	// FrozenBy are the first MaxBlockers freezes in its way.
	FrozenBy []FreezeRecord
	// Ended are the first MaxBlockers holds in its way that have no run, and only keep their name blocked.
	Ended []*Hold
}

// Size counts the records of a version.
type Size struct{ Holds, Requests, Sessions, Replies, Endings int }

// Size returns how much the version holds.
//
//go:noinline
func (v *View) Size() Size {
	s := stateIn(v)
	return Size{s.holdCount, s.requestsByNumber.Len(), s.sessions.Len(), s.replyCount, s.endingCount}
}

// Counters returns the replicated scalars.
//
//go:noinline
func (v *View) Counters() Counters { return stateIn(v).counters }

// Hash returns the state hash: equal for equal versions, on every node.
//
//go:noinline
func (v *View) Hash() uint64 { return stateIn(v).stateHash() }

// Lock returns the first MaxListed holders and waiters of a name.
func (v *View) Lock(n Name) Lock { return v.LockAfter(n, Cursor{}, MaxListed) }

// LockAfter returns the holders and waiters of a name that come after a place, at most
// most of each.
func (v *View) LockAfter(n Name, after Cursor, most int) Lock {
	s := stateIn(v)
	holds, requests := &s.holds[n.Kind], &s.requests[n.Kind]
	l := Lock{Name: n, HolderCount: holds.countBefore(n.Text, atTheEnd), WaiterCount: int(s.waitingAt(n))}
	l.Limit = s.lowestLimit(n)
	l.Freezes = v.FreezesOver(n, MaxBlockers)
	if n.Kind == Key {
		l.Limit = max(1, l.Limit)
	}
	next := after
	holders, moreHolders := holds.page(n.Text, Place{Turn: after.Holder}, most)
	for _, h := range holders {
		l.Holders, next.Holder = append(l.Holders, *h), h.Token
	}
	waiters, moreWaiters := requests.page(n.Text, after.Waiter, most)
	position := 0
	for i, x := range waiters {
		if i == 0 {
			position = requests.countBefore(n.Text, x.Place)
		}
		position++
		want, _ := x.want(n)
		l.Waiters = append(l.Waiters, QueuedRequest{
			Request: x.Request, Name: n, Mode: want.Mode, Scope: want.Scope, Position: uint32(position), Blockers: v.BlockedBy(x.Request),
		})
		next.Waiter = x.Place
	}
	if moreHolders || moreWaiters {
		l.Next = next
	}
	for text, ok := parent(n.Text); ok && n.Kind == Reference; text, ok = parent(text) {
		for m := range holds.trees {
			scanText(&holds.trees[m][Tree], text, func(h *Hold) bool {
				if len(l.CoveredBy) < MaxBlockers {
					l.CoveredBy = append(l.CoveredBy, *h)
				}
				return len(l.CoveredBy) < MaxBlockers
			})
			scanText(&requests.trees[m][Tree], text, func(x queueEntry) bool {
				if len(l.WaitingAbove) < MaxBlockers {
					position := uint32(requests.countBefore(text, x.Place)) + 1
					above := Name{n.Kind, text}
					want, _ := x.want(above)
					mode := s.joined(x.Owner(), want).Mode
					l.WaitingAbove = append(l.WaitingAbove, QueuedRequest{
						Request: x.Request, Name: above, Mode: mode, Scope: Tree, Position: position,
						Blockers: Blockers{FrozenBy: v.firstFreezeAgainst(x.Request, Want{above, mode, Tree})},
					})
				}
				return len(l.WaitingAbove) < MaxBlockers
			})
		}
	}
	return l
}

// Place returns a waiting request's position, from 1, in the longest of the
// queues that it stands in, and that queue's length.
//
//go:noinline
func (v *View) Place(r *Request) (position, waiting uint32) { return stateIn(v).place(r) }

// BlockedBy returns the runs that a waiting request waits for. A deferred request waits for its own.
func (v *View) BlockedBy(r *Request) Blockers {
	if r.Deferred {
		return Blockers{BlockedBy: []Owner{r.Owner()}}
	}
	found, isKnown := v.blockers[r]
	if isKnown {
		return found
	}
	found = v.findBlockers(r)
	if v.blockers != nil {
		v.blockers[r] = found
	}
	return found
}

func (v *View) findBlockers(r *Request) Blockers {
	s := stateIn(v)
	b := blockerSearch{claim: s.claimOf(v.preview(r))}
	b.frozen = s.newFrozenFilter(maxLooks)
	for i, w := range b.joinedWants {
		switch {
		case b.has(i):
		case v.mayRead(w.Name):
			b.addFreezes(s.freezesInTheWay(r, w, MaxBlockers))
			searchBlockers(&b, &s.holds[w.Name.Kind], w, atTheEnd, func(h *Hold) Owner {
				if s.passes(r, h, w.Name) {
					return Owner{}
				}
				return b.ownerOf(h)
			})
			if s.isFull(b.claim, i) {
				s.sharers(w.Name, func(h *Hold) bool { return b.look(b.ownerOf(h), w.Name.Text) })
			}
		default:
			b.found.Hidden = true
		}
	}
	for i, w := range b.joinedWants {
		if !b.has(i) && v.mayRead(w.Name) && !s.isFrozenFor(r, w) {
			runOf := func(x queueEntry) Owner {
				if isFrozen := b.frozen.skips(x, w); isFrozen {
					return Owner{}
				}
				return x.Owner()
			}
			searchBlockers(&b, &s.requests[w.Name.Kind], w, r.Place, runOf)
			ahead := func(x queueEntry) bool { return x.Place.before(r.Place) && b.look(runOf(x), w.Name.Text) }
			s.rivals(r.Limit, w.Name, ahead)
			for l := range s.linesAgainst(&s.selectors, w, r.Limit > 1) {
				l.scan(ahead)
				if goesOn := b.look(Owner{}, ""); !goesOn {
					break
				}
			}
		}
	}
	return b.found
}

// blockerSearch finds the runs that a claim waits for.
type blockerSearch struct {
	claim
	found Blockers
	// looks counts the items and the texts that were looked at.
	looks int
}

func (b *blockerSearch) addFreezes(freezes []FreezeRecord) {
	for _, f := range freezes {
		if len(b.found.FrozenBy) < MaxBlockers && !slices.Contains(b.found.FrozenBy, f) {
			b.found.FrozenBy = append(b.found.FrozenBy, f)
		}
	}
}

// ownerOf returns the run of a hold that is in the way. If the hold has ended, it adds it to those found.
func (b *blockerSearch) ownerOf(h *Hold) Owner {
	isSame := func(other *Hold) bool { return other.Token == h.Token }
	if h.Run == "" && len(b.found.Ended) < MaxBlockers && !slices.ContainsFunc(b.found.Ended, isSame) {
		b.found.Ended = append(b.found.Ended, h)
	}
	return h.Owner()
}

// look adds a run that is in the way at a name, and reports whether the search goes on.
func (b *blockerSearch) look(run Owner, at string) bool {
	b.looks++
	switch isNew := run.Run != "" && run != b.Owner() && !slices.Contains(b.found.BlockedBy, run); { // a closed name has no run
	case b.looks > maxLooks, isNew && len(b.found.BlockedBy) == MaxBlockers:
		b.found.More = true
	case isNew:
		b.found.BlockedBy = append(b.found.BlockedBy, run)
		b.found.At = append(b.found.At, at)
	}
	return !b.found.More
}

// searchBlockers looks at the items that conflict with w and that stand before end.
// It differs from conflictIndex.conflicting in that it passes over the later requests of a
// long queue.
func searchBlockers[E entry[indexKey, T], T indexed](b *blockerSearch, x *conflictIndex[E, T], w Want, end Place,
	runOf func(T) Owner,
) {
	w = w.exclusiveIfKey()
	at := func(m Mode, scope Scope, text string) bool {
		for item := range x.trees[m][scope].From(indexKey{text: text}) {
			if key := item.indexKey(); key.text != text || !key.place.before(end) {
				break
			}
			if goesOn := b.look(runOf(item), text); !goesOn {
				return false
			}
		}
		return b.look(Owner{}, "")
	}
	for _, m := range conflictingModes(w.Mode) {
		if !at(m, Node, w.Name.Text) || !at(m, Tree, w.Name.Text) {
			return
		}
		for above, ok := parent(w.Name.Text); ok && x.trees[m][Tree].Len() > 0; above, ok = parent(above) {
			if !at(m, Tree, above) {
				return
			}
		}
	}
	x.conflictingBelow(w, func(item T) bool {
		if !item.indexKey().place.before(end) {
			return b.look(Owner{}, "")
		}
		return b.look(runOf(item), item.indexKey().text)
	})
}

// Names yields the names of a kind that begin with prefix, come after after, and have a
// hold or a request, sorted by text.
//
//go:noinline
func (v *View) Names(kind Kind, prefix, after string) iter.Seq[Name] {
	return func(yield func(Name) bool) {
		s := stateIn(v)
		from := prefix
		if after >= from {
			from = after + "\x00"
		}
		for {
			readable, found := v.seek(Name{kind, from})
			if !found || readable.Kind != kind {
				return
			}
			from = readable.Text
			text, found := s.holds[kind].next(from)
			if other, also := s.requests[kind].next(from); also && (!found || other < text) {
				text, found = other, true
			}
			if !found || !strings.HasPrefix(text, prefix) || v.mayRead(Name{kind, text}) && !yield(Name{kind, text}) {
				return
			}
			from = text + "\x00"
		}
	}
}

// RunHolds returns the holds of a run whose names come after after, by name: at most most
// of them, and whether there are more.
func (v *View) RunHolds(run Owner, after Name, most int) (holds []*Hold, more bool) {
	for {
		from, found := v.seek(Name{after.Kind, after.Text + "\x00"})
		next := first(1, stateIn(v).holdsByRun.From(runKey{run, from}))
		if !found || len(next) == 0 || next[0].Owner() != run {
			return holds, false
		}
		after = next[0].Name
		if v.mayRead(after) {
			if len(holds) == most {
				return holds, true
			}
			holds = append(holds, next[0])
		}
	}
}

// HoldOf returns the hold of a run on a name, or nil.
func (v *View) HoldOf(run Owner, n Name) *Hold { return stateIn(v).holdOf(run, n) }

// CountRunHolds returns the number of a run's holds.
//
//go:noinline
func (v *View) CountRunHolds(run Owner) int {
	const afterAllKinds = math.MaxUint8
	return stateIn(v).holdsByRun.Count(runKey{run: run}, runKey{run, Name{Kind: afterAllKinds}})
}

// RequestOf returns the request that a run waits for, or nil.
func (v *View) RequestOf(run Owner) *Request { return stateIn(v).requestOf(run) }

// DeferredRequests returns the requests of a run that wait for another client of that run, oldest first.
func (v *View) DeferredRequests(run Owner) []*Request { return stateIn(v).deferredRequests(run) }

// Request returns the waiting request with that number, which may be deferred, or nil.
func (v *View) Request(number uint64) *Request { return stateIn(v).request(number) }

// Session returns a live session.
//
//go:noinline
func (v *View) Session(id SessionID) (*Session, bool) {
	x := stateIn(v).session(id)
	return x, x != nil
}

// Sessions returns the live sessions whose number comes after after, by
// number: at most most of them, and whether there are more.
func (v *View) Sessions(after uint64, most int) (sessions []*Session, more bool) {
	for x := range stateIn(v).sessions.From(after + 1) {
		if len(sessions) == most {
			return sessions, true
		}
		sessions = append(sessions, x)
	}
	return sessions, false
}

// SessionHolds counts the holds and requests of a session.
func (v *View) SessionHolds(number uint64) (holds, requests int) {
	from, to := sessionKey{session: number}, sessionKey{session: number + 1}
	return stateIn(v).holdsBySession.Count(from, to), stateIn(v).requestsBySession.Count(from, to)
}

// Valid reports whether token is a living hold on n. current has the tokens of the first
// MaxListed holds, in order.
func (v *View) Valid(n Name, token uint64) (valid bool, current []uint64) {
	first, _ := stateIn(v).holds[n.Kind].page(n.Text, Place{}, MaxListed)
	for _, h := range first {
		if !h.isClosed() {
			current = append(current, h.Token)
		}
	}
	h := stateIn(v).holdWith(n, token)
	return h != nil && !h.isClosed(), current
}

// Timers yields every timer that a new leader must run, with its full time
// (rule 8). A window gets only its remaining time, computed from the cluster's time now (rule 20).
//
//go:noinline
func (v *View) Timers(now Wall) iter.Seq[Timer] {
	return func(yield func(Timer) bool) {
		if f := v.Counters().Freeze; f.Thawing && !yield(Timer{Kind: LockDelay, ID: wholeTable, After: f.Wait}) {
			return
		}
		for x := range v.AllSessions() {
			if !v.Counters().IsFrozen() && !yield(x.timer()) {
				return
			}
		}
		for _, requests := range []iter.Seq[*Request]{v.AllRequests(), v.AllRemovals()} {
			for r := range requests {
				if !yield(Timer{Kind: RequestWait, ID: r.Number, After: r.Wait}) {
					return
				}
			}
		}
		for h := range stateIn(v).lockDelays.All {
			if !yield(Timer{Kind: LockDelay, ID: h.Token, After: h.Delay}) {
				return
			}
		}
		for w := range stateIn(v).allWindows {
			if !yield(w.timer(now)) {
				return
			}
		}
		if stateIn(v).tasks.Len() > 0 {
			yield(Timer{Kind: Unfinished, After: 1})
		}
	}
}

// The records of a version, for storing it. A Loader that is given all of them, in
// the order of these methods, makes an equal table.

// AllSessions yields the live sessions by number.
//
//go:noinline
func (v *View) AllSessions() iter.Seq[*Session] { return stateIn(v).sessions.All }

// AllTasks yields the unfinished work, oldest first.
//
//go:noinline
func (v *View) AllTasks() iter.Seq[*Task] { return stateIn(v).tasks.All }

// AllAcks yields which replies the sessions' clients have seen, by session.
//
//go:noinline
func (v *View) AllAcks() iter.Seq[*Acks] {
	return func(yield func(*Acks) bool) {
		for x := range stateIn(v).replies.All {
			if hashAcks(&x.Acks) != 0 && !yield(&x.Acks) {
				return
			}
		}
	}
}

// AllReplies yields the replies that were not seen, by session and seq.
//
//go:noinline
func (v *View) AllReplies() iter.Seq[*Reply] {
	return func(yield func(*Reply) bool) {
		for cache := range stateIn(v).replies.All {
			if !stateIn(v).eachReply(&cache, yield) {
				return
			}
		}
	}
}

// AllHolds yields the holds by kind, mode, scope and name.
//
//go:noinline
func (v *View) AllHolds() iter.Seq[*Hold] {
	return func(yield func(*Hold) bool) {
		for _, k := range kinds {
			for h := range stateIn(v).holds[k].all {
				if !yield(h) {
					return
				}
			}
		}
	}
}

// BorrowedHolds is AllHolds without garbage. Each hold and its Client are valid only until the next
// iteration.
//
//go:noinline
func (v *View) BorrowedHolds() iter.Seq[*Hold] { return stateIn(v).borrowedHolds(0, math.MaxInt) }

// AllRequests yields the waiting requests by number.
//
//go:noinline
func (v *View) AllRequests() iter.Seq[*Request] { return stateIn(v).requestsByNumber.All }

// AllRemovals yields the removed requests whose callers are still to be told, by number. A Loader takes
// them as requests.
//
//go:noinline
func (v *View) AllRemovals() iter.Seq[*Request] { return stateIn(v).removals.All }

// AllEndings yields the remembered endings, those of a name in log order.
//
//go:noinline
func (v *View) AllEndings() iter.Seq[*Ending] {
	return func(yield func(*Ending) bool) {
		for h := range stateIn(v).histories.All {
			for _, e := range h.endings {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// AllBreaks yields the endings of the last MaxBreaks broken holds, oldest first.
//
//go:noinline
func (v *View) AllBreaks() iter.Seq[*Ending] { return stateIn(v).breaks.All }

// AllExpiries yields the endings of the last MaxExpiries expired holds, oldest first. A Loader takes them
// as breaks.
//
//go:noinline
func (v *View) AllExpiries() iter.Seq[*Ending] { return stateIn(v).expiries.All }
