package gate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A hotfix is a request that passes what stops work on a reference (rule 25): freezes (frozen.go), and holds under
// which no job runs. Such a hold stays as it is and keeps all others out, so nothing has to be put back when the hotfix
// ends, however it ends. The price is the one exception to rule 1: the two holds overlap. So no job may begin under the
// passed hold meanwhile (takeover.go).
//
// The requests that wait for the passed hold would be in the way, so a hotfix has a turn before all of them.

// AllThrough yields Through and the references in AlsoThrough.
func (a *Attributes) AllThrough(yield func(string) bool) {
	if a.Through != "" && yield(a.Through) {
		a.AlsoThrough.All(yield)
	}
}

// AddThrough adds a reference to those that AllThrough yields, unless it is among them.
func (a *Attributes) AddThrough(ref string) {
	switch {
	case a.Through == "":
		a.Through = ref
	case !a.namesThrough(ref):
		a.AlsoThrough = a.AlsoThrough.With(ref)
	}
}

func (a *Attributes) namesThrough(ref string) bool { return a.Through == ref || a.AlsoThrough.Has(ref) }

// ThroughMatters reports whether a freeze on ref would cover a part of what an acquire with these attributes wants.
func (a *Attributes) ThroughMatters(ref string, wants []Want) bool {
	top := Name{Reference, ref}
	return slices.ContainsFunc(wants, func(w Want) bool {
		reachesDown := w.Scope == Tree || a.Select != ""
		if reachesDown && isInside(top, w.Name) {
			return true
		}
		return w.Name == top || isInside(w.Name, top)
	})
}

// fitsThrough reports whether the list is short enough for AlsoThrough.
func (l List) fitsThrough() bool {
	return len(l) <= MaxThroughBytes && strings.Count(string(l), "\n") < MaxThrough
}

func (op *Acquire) validateThrough() error {
	var canonical Attributes
	for ref := range op.AllThrough {
		if (Name{Reference, ref}).validate() != nil || !op.ThroughMatters(ref, op.Wants) {
			return fmt.Errorf("through %q, which is not canonical or covers none of the names", ref)
		}
		canonical.AddThrough(ref)
	}
	if canonical.AlsoThrough != op.AlsoThrough || !op.AlsoThrough.fitsThrough() {
		return errors.New("a list for through that is too long or not canonical")
	}
	return nil
}

// MayPassTo reports whether the acquire can pass a hold on its Through to get n. Below level 4 that must be so
// for all its names.
func (op *Acquire) MayPassTo(n Name) bool { return mayPassTo(Name{Reference, op.Through}, n, op.Limit) }

// mayPassTo reports whether wanted is below held, or is held itself. There the passed hold would count as a
// holder, so the request must have no limit.
func mayPassTo(held, wanted Name, limit uint32) bool {
	if wanted.Text == held.Text {
		return limit == 0
	}
	return isInside(wanted, held)
}

func (r *Request) hasThrough() bool { return r.Through != "" || r.Nesting.Through != "" }

func (r *Request) goesThrough(ref string) bool {
	return r.namesThrough(ref) || r.Nesting.Through.Has(ref)
}

// holdAttributes returns the attributes of the request with all that it has inherited.
func (r *Request) holdAttributes() Attributes {
	a := r.Attributes
	for ref := range r.Nesting.Through.All {
		a.AddThrough(ref)
	}
	return a
}

// isTreeLock reports whether the hold only keeps others out of a tree. A hotfix, a retry and a holder with a limit do
// not: those are at work.
func (h *Hold) isTreeLock() bool {
	return h.Scope == Tree && h.isPersistent() && h.Through == "" && h.Limit == 0 && h.Unrepaired == nil
}

// passes reports whether r names the reference of a hold, and may pass the hold to get wanted.
func (s *state) passes(r *Request, h *Hold, wanted Name) bool {
	if !r.hasThrough() || !r.goesThrough(h.Name.Text) || !mayPassTo(h.Name, wanted, r.Limit) {
		return false
	}
	if h.Name == wanted && h.Limit > 0 { // the name might get more holders than h allows
		return false
	}
	return s.mayPass(r.Caller.User, h) && (h.isTreeLock() || r.isForSession())
}

// mayPass reports whether a job of the user may work beside the hold.
func (s *state) mayPass(user User, h *Hold) bool {
	switch {
	case h.isTreeLock():
		return h.User == user || s.policy.MayBreak(user, h.Name)
	case !s.has(hotfixPassesIdleHolds), h.Unrepaired != nil:
		return false
	case h.User == user && h.HoldFor > 0 && !h.IsKeptFailure(): // its own booking
		return true
	}
	return h.IsKept() && s.policy.MayBreak(user, h.Name)
}

// hasPassed reports whether the hold may have been granted beside the other. Without takeoverWaits, the other
// may have moved to a session since, and such a table must still load.
func (h *Hold) hasPassed(other *Hold) bool {
	return h.namesThrough(other.Name.Text) && (other.Session.IsZero() || other.Through == "")
}

// hasHoldOn reports whether a hold that a hotfix might pass stands on a reference, and meets a condition. It looks
// at MaxListed holds of each mode and scope.
func (s *state) hasHoldOn(ref string, meets func(*Hold) bool) (found bool) {
	for _, m := range conflictingModes(Exclusive) {
		for scope := range s.holds[Reference].trees[m] {
			looks := 0
			scanText(&s.holds[Reference].trees[m][scope], ref, func(h *Hold) bool {
				found = found || meets(h)
				looks++
				return looks < MaxListed
			})
		}
	}
	return found
}

// isHotfix reports whether a request goes ahead of all others. For each of its names, its user must have the right
// to break a reference that it goes through there, or a hold of their own to pass.
func (s *state) isHotfix(r *Request) bool {
	if !r.hasThrough() {
		return false
	}
	user, attributes, rest := r.Caller.User, r.holdAttributes(), slices.Clone(r.Wants)
	for ref := range attributes.AllThrough {
		top := Name{Reference, ref}
		isOwn := func(h *Hold) bool { return h.User == user && s.mayPass(user, h) }
		isOwnTree := func(h *Hold) bool { return h.Scope == Tree && isOwn(h) }
		switch {
		case s.policy.MayBreak(user, top), s.hasHoldOn(ref, isOwnTree):
			rest = slices.DeleteFunc(rest, func(w Want) bool { return w.Name == top || isInside(w.Name, top) })
		case s.hasHoldOn(ref, isOwn):
			rest = slices.DeleteFunc(rest, func(w Want) bool { return w.Name == top && w.Scope == Node })
		}
	}
	return len(rest) == 0
}

// impassable returns the first reference of the acquire's through on which something stands that the run may only
// pass with the rule break, which it lacks. It returns nil if there is none.
func (s *state) impassable(run Owner, op *Acquire) []Name {
	stops := func(h *Hold) bool {
		isKeptByOther := h.IsKept() && h.Owner() != run && s.has(hotfixPassesIdleHolds)
		return (h.isTreeLock() || isKeptByOther) && !s.mayPass(run.User, h)
	}
	for ref := range op.AllThrough {
		if s.policy.MayBreak(run.User, Name{Reference, ref}) {
			continue
		}
		if s.freezes.hasOn(ref) || s.hasHoldOn(ref, stops) {
			return []Name{{Reference, ref}}
		}
	}
	return nil
}

// notePassable notes that a persistent hold has changed, so that a waiting hotfix may pass it now.
func (t *Table) notePassable(h *Hold) {
	if h.isPersistent() && t.has(hotfixPassesIdleHolds) {
		t.free(h.strength())
	}
}
