package gate

import "iter"

// What readers learn of freezes.

// AllFreezes yields the freezes by reference and id.
//
//go:noinline
func (v *View) AllFreezes() iter.Seq[*FreezeRecord] { return stateIn(v).freezes.byName.All }

// FreezesAfter is AllFreezes for those that follow a reference and an id. It ignores what the reader may read.
//
//go:noinline
func (v *View) FreezesAfter(ref, id string) iter.Seq[*FreezeRecord] {
	return stateIn(v).freezes.byName.From(freezeKey{ref, textAfter(id)})
}

// FreezesOver returns the first most freezes on a name and on the references above it, the highest first.
//
//go:noinline
func (v *View) FreezesOver(n Name, most int) []FreezeRecord {
	return stateIn(v).freezesInTheWay(&Request{}, Want{Name: n}, most)
}

// HoldsMeeting yields the holds that cover a part of w, whatever its mode. It ignores what the reader may read.
//
//go:noinline
func (v *View) HoldsMeeting(w Want) iter.Seq[*Hold] {
	w.Mode = Exclusive
	return func(yield func(*Hold) bool) { stateIn(v).holds[w.Name.Kind].conflicting(w, yield) }
}

// firstFreezeAgainst returns the first freeze that keeps r from w, if the reader may read its name.
func (v *View) firstFreezeAgainst(r *Request, w Want) []FreezeRecord {
	if list := stateIn(v).freezesInTheWay(r, w, 1); len(list) > 0 && v.mayRead(list[0].Name) {
		return list
	}
	return nil
}
