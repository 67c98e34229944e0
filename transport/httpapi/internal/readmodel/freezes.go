package readmodel

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
)

// The names of the clients in the holds that the adapters take. Those holds are persistent, and yet jobs run
// under them.
const (
	TerraformClient = "terraform"
	FleetLockClient = "fleetlock"
)

// Freezes describes the freezes in the result of a command.
func Freezes(freezes []gate.FreezeRecord, now time.Time) []api.Freeze {
	t := tableReader{now: now}
	return t.freezes(freezes)
}

func (t *tableReader) freezes(freezes []gate.FreezeRecord) (list []api.Freeze) {
	for i := range freezes {
		list = append(list, t.freeze(&freezes[i]))
	}
	return list
}

func (t *tableReader) freeze(f *gate.FreezeRecord) api.Freeze {
	t.countBytes(f.Name.Text, f.ID, f.Reason, f.Client.Name, f.Client.Host)
	described := api.Freeze{
		Ref: f.Name.Text, ID: f.ID, User: f.User.Name(), Client: Client(&f.Client), Reason: f.Reason,
		FrozenAt: WallTime(f.Since), FrozenMS: t.since(f.Since),
	}
	if f.EndsAt() != 0 {
		described.EndsAt = WallTime(f.EndsAt())
	}
	return described
}

// Conflict describes a reference that an acquire did not get.
func Conflict(c *gate.Conflict, now time.Time) api.Conflict {
	// The table reports only names that the caller may read. The other rules of the caller are unknown here.
	t := tableReader{now: now, rules: access.Rules{{Verb: access.Read, Name: c.Name}}}
	conflict := api.Conflict{
		Ref: c.Name.Text, Holders: t.holds(c.Holders), Waiting: c.Waiting, Freezes: t.freezes(c.Freezes),
	}
	for i := range c.Holders { // a user who may read a name may also read its tree, and the tree locks above it
		conflict.Holders[i].Ref = c.Holders[i].Name.Text
	}
	return conflict
}

// freezeCursorMark stands between the reference and the id in a cursor. No reference contains it, or ends with a slash.
const freezeCursorMark = "//"

// ParseFreezeCursor reads a place in the list of freezes. The empty text is its beginning.
func ParseFreezeCursor(text string) (ref, id string, ok bool) {
	ref, id, found := strings.Cut(text, freezeCursorMark)
	return ref, id, text == "" || found && len(ref) <= gate.MaxNameBytes && len(id) <= gate.MaxRunBytes
}

// freezeList lists the freezes that cover a part of the tree q.Text, or without that all.
func (t *tableReader) freezeList(q *Query) (page api.FreezeList) {
	ref, id, _ := ParseFreezeCursor(q.After)
	below := q.Text
	if below != "" {
		below += "/"
	}
	for f := range t.visibleFreezes(below, ref, id) {
		if len(page.Freezes) == q.Limit || t.isFull() {
			last := page.Freezes[len(page.Freezes)-1]
			page.Next = last.Ref + freezeCursorMark + last.ID
			break
		}
		page.Freezes = append(page.Freezes, t.freeze(f))
	}
	return page
}

// visibleFreezes yields the freezes after a place that the caller sees: those whose reference begins with
// prefix, or is above it.
func (t *tableReader) visibleFreezes(prefix, afterRef, afterID string) iter.Seq[*gate.FreezeRecord] {
	from := func(ref string) iter.Seq[*gate.FreezeRecord] {
		if ref > afterRef {
			return t.view.FreezesAfter(ref, "")
		}
		return t.view.FreezesAfter(afterRef, afterID)
	}
	return func(yield func(*gate.FreezeRecord) bool) {
		for ref := range ancestors(prefix) {
			for f := range from(ref) {
				if f.Name.Text != ref || !t.rules.Sees(f.Name, gate.Tree) {
					break
				}
				if !yield(f) {
					return
				}
			}
		}
		for f := range from(prefix) {
			if !strings.HasPrefix(f.Name.Text, prefix) {
				return
			}
			if t.rules.Sees(f.Name, gate.Tree) && !yield(f) {
				return
			}
		}
	}
}

// addFreezes adds the most urgent freezes that match q to an overview.
func (t *tableReader) addFreezes(page *api.Overview, q *OverviewQuery) {
	found, partial := t.findFreezes(q.Prefix, q)
	if partial && q.Prefix == "" && q.Search != "" { // the beginning of a name finds its freezes among any number
		named, _ := t.findFreezes(q.Search, q)
		found = append(found, named...)
	}
	slices.SortFunc(found, func(a, b *gate.FreezeRecord) int { return cmp.Compare(b.Window.Token, a.Window.Token) })
	found = slices.Compact(found)
	for _, f := range mostUrgent(found, func(f *gate.FreezeRecord) gate.Name { return f.Name }) {
		page.Freezes = append(page.Freezes, t.freeze(f))
	}
	page.FreezeCount = len(found)
	page.Partial = page.Partial || partial
}

// findFreezes searches the first maxSummarized of visibleFreezes. A search also finds the freezes above it.
func (t *tableReader) findFreezes(prefix string, q *OverviewQuery) (found []*gate.FreezeRecord, partial bool) {
	matches, above := matcher(q.Search), ancestorsOfQuery(q)
	looks := 0
	for f := range t.visibleFreezes(prefix, "", "") {
		looks++
		if looks > maxSummarized {
			return found, true
		}
		owner := gate.Owner{User: f.User, Run: f.ID}
		if matches(f.Name, owner, &f.Client, f.Reason, "") || slices.Contains(above, f.Name.Text) {
			found = append(found, f)
		}
	}
	return found, false
}

// frozenRefs returns the references of the freezes, each once.
func frozenRefs(freezes []gate.FreezeRecord) (refs []string) {
	for i := range freezes {
		if ref := freezes[i].Name.Text; !slices.Contains(refs, ref) {
			refs = append(refs, ref)
		}
	}
	return refs
}

func (t *tableReader) work(top gate.Name) api.Work {
	work, looks := api.Work{Ref: top.Text}, 0
	add := func(h *gate.Hold, list *[]api.NamedHold, count *int) {
		*count++
		if len(*list) < maxWorkListed {
			*list = append(*list, t.namedHold(h))
		}
	}
	for h := range t.view.HoldsMeeting(gate.Want{Name: top, Scope: gate.Tree}) {
		looks++
		switch {
		case looks > maxSummarized:
			work.Partial = true
			return work
		case mayBeAtWork(h):
			add(h, &work.Running, &work.RunningCount)
		case h.Run != "":
			add(h, &work.Persistent, &work.PersistentCount)
		}
	}
	return work
}

func mayBeAtWork(h *gate.Hold) bool {
	if h.Run == "" {
		return h.Delay > 0
	}
	program := Client(h.Client).Name
	isOfAdapter := program == TerraformClient || program == FleetLockClient
	if isOfAdapter && !h.IsKept() { // `lockctl run -- terraform` leaves kept holds with the same name
		return true
	}
	return !h.Session.IsZero()
}
