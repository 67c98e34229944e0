package gate

import (
	"cmp"
	"slices"
)

// After each command the table grants the requests that have become grantable, and leaves a task for those that the
// budget does not cover. A request becomes grantable in one of two ways:
//
//   - A name opens for it: a hold or a freeze ended, a hold was weakened, an earlier request left or was parked or
//     frozen, or a resource joined its pool. free notes the name.
//   - It went ahead of others, asks for less, or is no longer parked. woken.requests has its number.
//
// A grant seldom unblocks another request, because those behind it now conflict with its hold. At a key, the
// next that fits is a later candidate already. The names of a pool that were not chosen, and a reference
// with a limit, are noted as freed, and add candidates.

// wakeList collects the candidates while a command is carried out.
type wakeList struct {
	// freed is what ended holds and requests covered, and the resources that changed.
	freed []Want
	// requests are the numbers of requests that may be grantable.
	requests []uint64
	// service is what persistent holds covered that began, changed or ended, and the resources that changed.
	service []Want
	// runs may have a deferred request that can enter the queue.
	runs []Owner
	// stopped are the tokens of broken holds that are to be kept now (keep_broken.go).
	stopped []uint64
	// candidates is empty, and only keeps its memory for grantAll.
	candidates []*Request
	// lineFilter and candidateFilter only keep their memory, for lookAtName and examine.
	lineFilter, candidateFilter frozenFilter
}

// free notes that the requests for w are worth a look. It releases nothing.
func (t *Table) free(w Want) { t.woken.freed = append(t.woken.freed, w) }

// freeWants notes that a request is about to stop blocking others: it leaves the queue, or is parked.
func (t *Table) freeWants(r *Request) {
	for _, w := range r.Wants {
		t.freeWant(r, w)
	}
}

// freeWant is freeWants for one want. A selector may have been in the way anywhere below its base.
func (t *Table) freeWant(r *Request, w Want) {
	w = t.joined(r.Owner(), w)
	if r.isUnresolved() {
		w.Scope = Tree
	}
	t.free(w)
}

// freeHold notes that a hold is about to end or weaken. If its run waits for the same
// name, its request weakens too for the others, who saw it joined with the hold.
func (t *Table) freeHold(h *Hold) {
	t.free(h.strength())
	t.noteService(h)
	t.noteWork(h)
	t.noteRun(h.Owner())
	if r := t.requestOf(h.Owner()); r != nil {
		if w, named := r.want(h.Name); named {
			t.free(h.join(w))
			t.woken.requests = append(t.woken.requests, r.Number)
		} else if r.isUnresolved() && isInside(h.Name, r.Wants[0].Name) {
			t.woken.requests = append(t.woken.requests, r.Number)
		}
	}
}

// wake grants the requests that the command made grantable, first come first. If there
// are too many to look at, it leaves a task.
func (t *Table) wake() {
	t.keepStopped()
	if t.requestsByNumber.Len() > 0 {
		t.woken.candidates = t.grantAll(t.woken.candidates)
	}
	t.woken.reset()
}

func (w *wakeList) reset() {
	w.freed, w.requests, w.service, w.runs = w.freed[:0], w.requests[:0], w.service[:0], w.runs[:0]
}

// grantAll grants those of the candidates, and of the requests that t.woken leads to, that are grantable. It
// returns the slice emptied, for reuse.
func (t *Table) grantAll(candidates []*Request) []*Request {
	candidates = t.collect(candidates)
	for i := 0; i < len(candidates); i++ {
		if wants := t.examine(candidates[i]); wants != nil {
			t.grantRequest(candidates[i], wants)
		}
		if len(t.woken.freed)+len(t.woken.service)+len(t.woken.runs) > 0 {
			candidates = t.collect(slices.Delete(candidates, 0, i+1))
			i = -1 // begin again, with the earliest
		}
	}
	clear(candidates)
	return candidates[:0]
}

// examine is grantable, and charges for the frozen requests that r skips, and for its shortlist.
func (t *Table) examine(r *Request) []Want {
	c := t.waitingClaim(r, t.woken.candidateFilter.reuse(&t.state, maxSkipped))
	wants := t.grantableAs(r, c)
	t.budget.chargeSkipped(c.frozen)
	t.budget.chargeShortlist(c)
	return wants
}

// prepay charges what examine is going to cost for a new candidate. All candidates are examined in the same
// entry, so the steps must run out while they are collected.
func (t *Table) prepay(r *Request) {
	if !t.freezes.isEmpty() || t.hasShortlist(r) {
		t.examine(r)
	}
}

// collect adds the requests that t.woken leads to, and returns the candidates in the order of the queue.
func (t *Table) collect(candidates []*Request) []*Request {
	t.admitAll()
	t.reviewPools()
	for i, r := range candidates {
		candidates[i] = t.request(r.Number) // the review may have replaced it
	}
	for _, number := range t.woken.requests {
		if r := t.request(number); r != nil && !r.Deferred {
			candidates = append(candidates, r)
		}
	}
	for _, w := range t.woken.freed {
		for text, ok := parent(w.Name.Text); ok && w.Name.Kind == Reference; text, ok = parent(text) {
			candidates = t.lookAt(Stretch{Name: Name{Reference, text}, From: text}, candidates)
		}
		if t.needsSweep(w) {
			t.sweepLater(w.Name)
			continue
		}
		candidates = t.lookAt(Stretch{Name: w.Name, From: w.Name.Text, Tree: w.Scope == Tree}, candidates)
	}
	t.woken.reset()
	slices.SortFunc(candidates, func(a, b *Request) int { return a.Place.compare(b.Place) })
	return slices.Compact(candidates)
}

// lookAt adds the requests of the stretch that may be grantable to the candidates. It
// leaves a task for those that it has no steps left to look at.
func (t *Table) lookAt(x Stretch, candidates []*Request) []*Request {
	for {
		var isDone bool
		candidates, isDone = t.lookAtName(&x, candidates)
		if !isDone {
			t.addTask(Task{Queue: x})
			return candidates
		}
		text, found := x.nextName(t.nextAwaited)
		if !found {
			return candidates
		}
		x = x.from(text)
	}
}

// lookAtName is lookAt for the name x.From. It moves x.After behind the candidates that it adds.
func (t *Table) lookAtName(x *Stretch, candidates []*Request) (_ []*Request, isDone bool) {
	n := Name{x.Name.Kind, x.From}
	frozen := t.woken.lineFilter.reuse(&t.state, t.budget.mostSkipped())
	defer t.budget.chargeSkipped(frozen) // last, so that steps are left for the request behind the frozen ones
	inLine := t.firstInLine(n, x.After, frozen)
	asksSelectors := t.hasSelectors() && t.resource(n) != nil
	if !t.budget.hasSteps() && (asksSelectors || frozen.isSpent()) {
		return candidates, false
	}
	if asksSelectors {
		inLine = append(inLine, t.selectorsInLine(n, x.After, frozen)...)
	}
	inLine = append(inLine, t.takeoversAt(n, x.After)...)
	slices.SortStableFunc(inLine, func(a, b *Request) int { return a.Place.compare(b.Place) })
	mayOverdraw := asksSelectors && t.has(lookAlwaysGetsOn)
	for _, r := range inLine {
		if r.mayBeSkippedAt(x.From) && slices.Contains(candidates, r) {
			continue // a request for a pool is often the first at all its names
		}
		if r.isUnresolved() {
			t.budget.chargeSelectorCheck()
			couldTake := t.couldTake(r, n, frozen)
			if !couldTake && !frozen.isSpent() { // a spent filter cannot tell
				continue
			}
		}
		switch {
		case t.budget.affordsCandidate(r):
			t.budget.chargeCandidate(r)
		case mayOverdraw:
			t.budget.chargeRequest(r)
		default:
			return candidates, false
		}
		mayOverdraw = false
		if len(candidates) > 0 { // a simple hand-off is examined only once
			t.prepay(r)
		}
		x.After = r.Place
		candidates = append(candidates, r)
	}
	return candidates, true
}

// mayBeSkippedAt reports whether lookAt may skip the request for free, if it is a candidate already. That is so
// for a request for a pool behind which firstInLine lists none at text. The others must cost steps, because
// lookAt learns that the list was cut by running out of them.
func (r *Request) mayBeSkippedAt(text string) bool {
	if r.Any == 0 {
		return false
	}
	w, named := r.want(Name{Reference, text})
	if !named { // it has a selector
		w = r.Wants[0]
	}
	return w.Mode == Exclusive || r.Limit > 1
}

// firstInLine returns the requests at a name that may be grantable and stand after a place:
// the shared ones before the first exclusive one, and that. At a reference, a request with a limit counts
// as exclusive here. It returns at most budget.mostCandidates shared ones of each scope.
func (t *Table) firstInLine(n Name, after Place, frozen *frozenFilter) []*Request {
	trees := &t.requests[n.Kind].trees
	first := earliest{frozen: frozen, want: Want{Name: n}, end: atTheEnd}
	t.rivals(0, n, first.consider)
	for scope := range trees[Exclusive] {
		scanText(&trees[Exclusive][scope], n.Text, first.consider)
	}
	exclusive := first.request
	most := t.budget.mostCandidates()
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
			if count == most || x.text != n.Text || exclusive != nil && !x.Place.before(exclusive.Place) {
				break
			}
			if isDue := after.before(x.Place) && !first.ignores(x); isDue {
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
