package gate_test

import (
	"cmp"
	"slices"
	"strings"

	"lockd/gate"
)

func (m *model) setFreeze(op *gate.SetFreeze) gate.Result {
	for _, old := range m.freezes {
		if old.Name == op.Name && old.ID == op.ID {
			m.archive(gate.EndReplaced, "", spanOfFreeze(old))
		}
	}
	m.counters.Token++
	f := gate.FreezeRecord{
		Name: op.Name, ID: op.ID, Since: m.now, Client: op.Client, Reason: op.Reason,
		Window: gate.Window{Token: m.counters.Token, Start: m.now, Length: op.For},
	}
	i, replaces := slices.BinarySearchFunc(m.freezes, f, func(a, b gate.FreezeRecord) int {
		return cmp.Or(cmp.Compare(a.Name.Text, b.Name.Text), cmp.Compare(a.ID, b.ID))
	})
	if replaces {
		f.Since = m.freezes[i].Since
		m.freezes[i] = f
	} else {
		m.freezes = slices.Insert(m.freezes, i, f)
	}
	m.timer(gate.MinHold, f.Window.Token, op.For)
	m.event(gate.Event{Kind: gate.EventFrozen, Name: f.Name, Scope: gate.Tree, Reason: f.Reason})
	return gate.Result{Code: gate.FreezeSet, Reentrant: replaces, Freezes: []gate.FreezeRecord{f}}
}

func (m *model) unfreeze(op *gate.Unfreeze) gate.Result {
	isMeant := func(f gate.FreezeRecord) bool { return f.Name == op.Name && f.ID == cmp.Or(op.ID, f.ID) }
	if meant := those(m.freezes, isMeant); len(meant) > 1 && !op.All {
		return gate.Result{Code: gate.SeveralFreezes, Freezes: meant}
	}
	return gate.Result{Code: gate.Unfrozen, Freezes: m.endFreezes(gate.EndReleased, isMeant)}
}

func (m *model) endFreezes(end gate.End, ends func(gate.FreezeRecord) bool) []gate.FreezeRecord {
	ended := those(m.freezes, ends)
	m.freezes = slices.DeleteFunc(m.freezes, ends)
	for _, f := range ended {
		m.archive(end, "", spanOfFreeze(f))
		m.event(gate.Event{Kind: gate.EventUnfrozen, Name: f.Name, Scope: gate.Tree, Reason: f.Reason})
	}
	return ended
}

func those[T any](all []T, fits func(T) bool) (some []T) {
	for _, x := range all {
		if fits(x) {
			some = append(some, x)
		}
	}
	return some
}

func reference(text string) gate.Name { return gate.Name{Kind: gate.Reference, Text: text} }

// freezesAgainst is rule 27.
func (m *model) freezesAgainst(r gate.Request, w gate.Want) []gate.FreezeRecord {
	return those(m.freezes, func(f gate.FreezeRecord) bool {
		runsThere := slices.ContainsFunc(m.holds, func(h gate.Hold) bool {
			if r.Any > 0 {
				h.Scope = gate.Node
			}
			return slices.Contains(family(r), h.Run) && !h.Session.IsZero() && covers(f.Name, gate.Tree, h.Name, h.Scope)
		})
		return covers(f.Name, gate.Tree, w.Name, w.Scope) && !runsThere && !slices.Contains(through(r), f.Name.Text)
	})
}

// unfrozen lists the names at which a waiting request is in the way of others.
func (m *model) unfrozen(r gate.Request) []gate.Want {
	open := those(m.matching(r), func(w gate.Want) bool {
		return m.freezesAgainst(r, m.standing(r, w)) == nil || !selects(r) && m.has(r, w)
	})
	if r.Any == 0 && len(open) < len(r.Wants) {
		return nil
	}
	return open
}

// has is rule 3: the run gets the want without waiting for anything.
func (m *model) has(r gate.Request, w gate.Want) bool {
	own, holds := m.held(r.Run, w.Name)
	if !holds || strength(own) != m.full(r.Run, w, r.Limit) {
		return false
	}
	hotfixes := those(m.holdsInTheWay(r, []gate.Want{w}), func(h gate.Hold) bool {
		return h.Through != "" || through(r) != nil
	})
	return !takesOver(r, own) || hotfixes == nil && !avoids(r, own) && m.freezesAgainst(r, strength(own)) == nil
}

func (m *model) isShut(r gate.Request, w gate.Want) bool {
	own, _ := m.held(r.Run, w.Name)
	return !m.has(r, w) && (avoids(r, own) || m.freezesAgainst(r, m.full(r.Run, w, r.Limit)) != nil)
}

func isPersistent(h gate.Hold) bool { return h.Run != "" && h.Session.IsZero() }

func isKeptFailure(h gate.Hold) bool { return isPersistent(h) && h.Keep != nil && h.Keep.Failure != "" }

func isJob(r gate.Request) bool { return !r.Persistent && !r.Session.IsZero() }

func takesOver(r gate.Request, own gate.Hold) bool {
	return isPersistent(own) && isJob(r) || isKeptFailure(own) && !r.Extend
}

func avoids(r gate.Request, own gate.Hold) bool {
	return r.Any > 0 && own.Keep != nil && takesOver(r, own)
}

// passes is rule 25 for a hold. The model has one user, who may break all locks.
func passes(r gate.Request, h gate.Hold, w gate.Want) bool {
	isIdle := isTreeLock(h) || isJob(r) && isPersistent(h) && (h.Keep != nil || h.HoldFor > 0)
	isWithin := strings.HasPrefix(w.Name.Text, h.Name.Text+"/") || w.Name == h.Name && r.Limit+h.Limit == 0
	return isIdle && h.Unrepaired == nil && isWithin && slices.Contains(through(r), h.Name.Text)
}

func isHotfix(r gate.Request) bool {
	return !slices.ContainsFunc(r.Wants, func(w gate.Want) bool {
		return !slices.ContainsFunc(through(r), func(ref string) bool {
			return covers(reference(ref), gate.Tree, w.Name, gate.Node)
		})
	})
}

func through(r gate.Request) []string {
	return slices.AppendSeq(slices.Collect(r.AllThrough), r.Nesting.Through.All)
}

func setThrough(h *gate.Hold, r gate.Request) {
	h.Through, h.AlsoThrough = "", ""
	for _, ref := range through(r) {
		h.AddThrough(ref)
	}
}

func family(r gate.Request) []string { return slices.AppendSeq([]string{r.Run}, r.Nesting.Runs.All) }

// nesting is rule 28.
func (m *model) nesting(a *gate.Acquire) gate.Nesting {
	r := gate.Request{Run: a.Run, Attributes: a.Attributes}
	for outer := a.Outer; outer != "" && !slices.Contains(family(r), outer); {
		r.Nesting.Runs = r.Nesting.Runs.With(outer)
		holds := those(m.holds, func(h gate.Hold) bool { return h.Run == outer && !h.Session.IsZero() })
		outer = ""
		for _, h := range slices.SortedFunc(slices.Values(holds), byName) {
			outer = cmp.Or(outer, h.Outer)
			for ref := range h.AllThrough {
				if a.ThroughMatters(ref, a.Wants) && !slices.Contains(through(r), ref) {
					r.Nesting.Through = r.Nesting.Through.With(ref)
				}
			}
		}
	}
	return r.Nesting
}
