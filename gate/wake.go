package gate

import (
	"cmp"
	"slices"
	"strings"
)

// After each command the table grants every request that has become grantable. Only two
// things can make a request grantable:
//
//   - Something in its way is gone: a hold ended or was weakened, or an earlier request
//     left. free notes what that covered.
//   - It went ahead of others, or asks for less. woken.requests has its number.
//
// What waited for a request waits for its hold after the grant. Only at a key can a grant let the
// next request in, and that is a later candidate. So one pass over the candidates is enough.

// wakeList collects the candidates while a command is carried out.
type wakeList struct {
	// freed is what ended holds and requests covered.
	freed []Want
	// requests are the numbers of requests that may be grantable.
	requests []uint64
	// candidates are all requests that are looked at.
	candidates []*Request
}

// free notes that something which covered w is gone or weaker.
func (t *Table) free(w Want) { t.woken.freed = append(t.woken.freed, w) }

// freeHold notes that a hold is about to end or weaken. If its run waits for the same
// name, its request weakens too for the others, who saw it joined with the hold.
func (t *Table) freeHold(h *Hold) {
	t.free(h.strength())
	if r := t.requestOf(h.Owner()); r != nil {
		if w, named := r.want(h.Name); named {
			t.free(h.join(w))
			t.woken.requests = append(t.woken.requests, r.Number)
		}
	}
}

// wake grants the requests that the command made grantable, first come first. If there
// are too many to look at, it leaves a task.
func (t *Table) wake() {
	if t.requestsByNumber.Len() > 0 {
		candidates := t.woken.candidates[:0]
		for _, number := range t.woken.requests {
			if r := t.request(number); r != nil {
				candidates = append(candidates, r)
			}
		}
		for _, w := range t.woken.freed {
			for text, ok := parent(w.Name.Text); ok && w.Name.Kind == Reference; text, ok = parent(text) {
				candidates = t.lookAt(Stretch{Name: Name{Reference, text}, From: text}, candidates)
			}
			candidates = t.lookAt(Stretch{Name: w.Name, From: w.Name.Text, Tree: w.Scope == Tree}, candidates)
		}
		t.grantAll(candidates)
		clear(candidates)
		t.woken.candidates = candidates
	}
	t.woken.freed, t.woken.requests = t.woken.freed[:0], t.woken.requests[:0]
}

// grantAll grants those of the candidates that are grantable.
func (t *Table) grantAll(candidates []*Request) {
	slices.SortFunc(candidates, func(a, b *Request) int { return a.Place.compare(b.Place) })
	for _, r := range slices.Compact(candidates) {
		if c := t.claimOf(r); t.grantable(c) {
			t.grantRequest(r)
		}
	}
}

// lookAt adds the requests of the stretch that may be grantable to the candidates. It
// leaves a task for those that it has no steps left to look at.
func (t *Table) lookAt(x Stretch, candidates []*Request) []*Request {
	for {
		for _, r := range t.firstInLine(Name{x.Name.Kind, x.From}, x.After) {
			if !t.spendSteps(r) {
				t.addTask(Task{Queue: x})
				return candidates
			}
			x.After = r.Place
			candidates = append(candidates, r)
		}
		if !x.Tree {
			return candidates
		}
		from := x.From + "\x00"
		if x.From == x.Name.Text {
			from = x.From + "/"
		}
		next, found := t.requests[x.Name.Kind].next(from)
		if !found || !strings.HasPrefix(next, x.Name.Text+"/") {
			return candidates
		}
		x.From, x.After = next, Place{}
	}
}

// spendSteps reports whether there are steps left to look at the request.
func (t *Table) spendSteps(r *Request) bool {
	switch {
	case t.steps > 0:
		t.steps -= t.stepsOf(r)
	case len(r.Wants) <= t.reserveSteps && t.stepsOf(r) == len(r.Wants):
		t.reserveSteps -= len(r.Wants)
	default:
		return false
	}
	return true
}

// firstInLine returns the requests at a name that may be grantable and stand after a place:
// the shared ones before the first exclusive one, and that. It returns at most one more than
// there are steps left.
func (t *Table) firstInLine(n Name, after Place) []*Request {
	trees := &t.requests[n.Kind].trees
	var exclusive *Request
	for scope := range trees[Exclusive] {
		scanText(&trees[Exclusive][scope], n.Text, func(x queueEntry) bool {
			if exclusive == nil || x.Place.before(exclusive.Place) {
				exclusive = x.Request
			}
			return false
		})
	}
	most := max(0, t.steps) + t.reserveSteps + 1
	if n.Kind == Key {
		scanText(&trees[Shared][Node], n.Text, func(head queueEntry) bool {
			most = min(most, t.vacancies(n, head.Limit))
			return false
		})
	}
	var list []*Request
	for scope := range trees[Shared] {
		count := 0
		for x := range trees[Shared][scope].From(indexKey{n.Text, after}) {
			if count == most || x.text != n.Text || exclusive != nil && exclusive.Place.before(x.Place) {
				break
			}
			if after.before(x.Place) {
				list = append(list, x.Request)
				count++
			}
		}
	}
	slices.SortFunc(list, func(a, b *Request) int { return cmp.Or(a.Place.compare(b.Place), cmp.Compare(a.Number, b.Number)) })
	if exclusive != nil && after.before(exclusive.Place) {
		list = append(list, exclusive)
	}
	return list
}
