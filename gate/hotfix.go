package gate

import "strings"

// A hotfix is a request that passes a freeze (rule 25). The freeze stays as it is and keeps all others
// out, so nothing has to be put back when the hotfix ends, however it ends. The price is the one exception
// to rule 1: the two holds overlap.
//
// The requests that wait for the freeze would be in the way, so a hotfix has a turn before all of them.

// MayPassTo reports whether the acquire may name n with its Through: n is below that reference, or is the
// reference itself. There the freeze would count as a holder, so the acquire must have no limit.
func (op *Acquire) MayPassTo(n Name) bool {
	return n.Text == op.Through && op.Limit == 0 || strings.HasPrefix(n.Text, op.Through+"/")
}

// isFreeze reports whether a hotfix can pass the hold. It passes neither another hotfix nor a holder with a
// limit: those are at work.
func (h *Hold) isFreeze() bool {
	return h.Scope == Tree && h.isPersistent() && h.Through == "" && h.Limit == 0
}

// passes reports whether a hold is a freeze that the request names and may pass.
func (s *state) passes(r *Request, h *Hold) bool {
	return r.Through != "" && r.Through == h.Name.Text && h.isFreeze() &&
		(h.User == r.Caller.User || s.policy.MayBreak(r.Caller.User, h.Name))
}

// hasPassed reports whether the hold was granted through a freeze on the other's name.
func (h *Hold) hasPassed(other *Hold) bool {
	return h.Through == other.Name.Text && other.Through == ""
}

// freezesOn tells whose freezes stand on a reference. It looks at MaxListed holds of each mode.
func (s *state) freezesOn(ref string, user User) (own, others bool) {
	for _, m := range conflictingModes(Exclusive) {
		looks := 0
		scanText(&s.holds[Reference].trees[m][Tree], ref, func(h *Hold) bool {
			own, others = own || h.isFreeze() && h.User == user, others || h.isFreeze() && h.User != user
			looks++
			return looks < MaxListed
		})
	}
	return own, others
}

// isHotfix reports whether a request with Through goes ahead of all others. Without a freeze of its user
// or the right to break one, it is an ordinary request.
func (s *state) isHotfix(r *Request) bool {
	own, _ := s.freezesOn(r.Through, r.Caller.User)
	return own || s.policy.MayBreak(r.Caller.User, Name{Reference, r.Through})
}

// mayGoThrough reports whether the user may pass all freezes that stand on a reference.
func (s *state) mayGoThrough(user User, ref string) bool {
	_, others := s.freezesOn(ref, user)
	return !others || s.policy.MayBreak(user, Name{Reference, ref})
}
