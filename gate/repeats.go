package gate

import "slices"

// This file compares an acquire with the request that its run already has in the queue (rule 6). An equal one joins
// that request. A different one replaces it if it overtakes it at one of its names. If both stayed, the waiting request
// would be granted next, as a re-entry, and so would pass whatever only the other was allowed to pass.

// mayJoin reports whether r asks for the same as the request that its run waits with.
func (s *state) mayJoin(r, waiting *Request) bool {
	return slices.Equal(r.Wants, waiting.Wants) && s.haveSameOptions(r, waiting)
}

func (s *state) haveSameOptions(a, b *Request) bool {
	if a.Persistent != b.Persistent && s.has(overtakingReplaces) {
		return false
	}
	return a.Limit == b.Limit && a.Latest == b.Latest && a.MinHold == b.MinHold &&
		a.withoutOuter() == b.withoutOuter() && a.Extend == b.Extend
}

// wouldReplace reports whether r replaces the request that its run waits with, if r overtakes it.
func (s *state) wouldReplace(r, waiting *Request) bool {
	if !s.has(overtakingReplaces) || s.isDisowned(waiting.Session) {
		return false
	}
	if r.Session == waiting.Session && s.haveSameOptions(r, waiting) { // one process takes a part early
		return false
	}
	for _, w := range r.reach() {
		if slices.ContainsFunc(waiting.reach(), w.overlaps) {
			return true
		}
	}
	return false
}

// reach returns Wants, or for a selector the tree from which it chooses.
func (r *Request) reach() []Want {
	if r.isUnresolved() {
		return []Want{{Name: r.base(), Scope: Tree}}
	}
	return r.Wants
}

func (w Want) overlaps(other Want) bool { return w.includes(other.Name) || other.includes(w.Name) }

func (w Want) includes(n Name) bool {
	if w.Name == n {
		return true
	}
	return w.Scope == Tree && isInside(n, w.Name)
}

// replaceRequest ends a request in favour of another one of its run.
func (t *Table) replaceRequest(waiting, replacement *Request) {
	removed := *waiting
	removed.RemovedBy, removed.Replaced = &Breaker{Caller: replacement.Caller}, true
	t.takeOut(waiting, &removed, nil)
	if waiting.Session != replacement.Session {
		t.endIfIdle(waiting.Session)
	}
}
