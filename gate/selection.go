package gate

import (
	"slices"
	"strings"
)

// A request with a selector is for the pool of all resources that match at the moment (rule 26). A thousand such
// requests cannot each stand in the queues of a thousand names. So a request has two forms:
//
//   - Unresolved, as the table keeps it. Its only want is the reference above the pool, its base. It is listed
//     there, but does not lock it.
//   - Resolved, for as long as one decision takes. It is then a copy whose wants are the matching resources, and
//     the rules treat it like any request for a pool (pool.go).
//
// This is how a waiting selector gets a device:
//
//  1. The device's hold ends, or the device is added or relabelled, and Table.free notes its name.
//  2. After the command, Table.lookAt collects the candidates at that name (wake.go). selectorsInLine adds the
//     selectors that match the device and have their turn. It finds them in an index (selector_index.go).
//  3. couldTake drops those that cannot have this device, because the next step is costly.
//  4. Table.grantAll resolves each candidate, in the order of the queue. If enough resources are free, choose picks
//     them, and need not pick this device. Otherwise the request gets nothing, and waits on.
//  5. After a grant, the table looks at all names below the base, for the requests that stood behind this one.
//
// In a large pool, step 4 resolves only a shortlist (shortlist.go), and step 5 is left to a sweep (sweep.go).
//
// While a selector waits and is not parked, blockedBySelector keeps later requests from the resources that it matches.

// isUnresolved reports whether the request has a selector, and its want is still the base.
func (r *Request) isUnresolved() bool { return r.Select != "" && !r.isResolved }

// base returns the reference below which an unresolved request selects.
func (r *Request) base() Name { return r.Wants[0].Name }

// wantAt returns what an unresolved request asks of one resource.
func (r *Request) wantAt(n Name) Want { return Want{Name: n, Mode: r.Wants[0].Mode} }

// guarded returns the names for which the user of an acquire or a request needs access rules.
func (a *Attributes) guarded(wants []Want) []Want {
	if a.Select == "" {
		return wants
	}
	return []Want{{Name: Name{Reference, wants[0].Name.Text + "/*"}}}
}

// afterSlash is the character that follows "/". The names below a reference sort before the reference plus this.
const afterSlash = string('/' + 1)

// resourcesToScan counts the resources below the base of an unresolved request. It is zero for other requests.
func (s *state) resourcesToScan(r *Request) int {
	if !r.isUnresolved() {
		return 0
	}
	return s.resourceCountBelow(r.base())
}

func (s *state) resourceCountBelow(top Name) int {
	return s.resources.Count(top.Text+"/", top.Text+afterSlash)
}

// resolve returns the resolved form of an unresolved request, and other requests as they are. It stops looking for
// matches at maxMatches.
func (s *state) resolve(r *Request, maxMatches int) *Request {
	if !r.isUnresolved() {
		return r
	}
	pool := *r
	pool.Wants = nil
	pool.isResolved, pool.work = true, s.newWorkMemo()
	for x := range s.resourcesBelow(r.base().Text) {
		pool.scanned++
		if r.Select.Matches(x.Labels) {
			pool.Wants = append(pool.Wants, r.wantAt(x.Name))
		}
		if len(pool.Wants) == maxMatches {
			break
		}
	}
	s.addEarlierGrants(&pool, r)
	return &pool
}

// addEarlierGrants adds to pool what the selector of r has granted to its run. So a repeat gets the same response,
// even if the resource was relabelled or removed since.
func (s *state) addEarlierGrants(pool, r *Request) {
	byName := func(w Want, n Name) int { return compareNames(w.Name, n) }
	for h := range s.holdsByRun.From(runKey{r.Owner(), Name{Reference, r.base().Text + "/"}}) {
		pool.scanned++
		if h.Owner() != r.Owner() || !isInside(h.Name, r.base()) || pool.scanned >= maxScanned {
			return
		}
		w := r.wantAt(h.Name)
		isStrongEnough := h.Mode == Exclusive || w.Mode == Shared
		i, isInPool := slices.BinarySearchFunc(pool.Wants, h.Name, byName)
		if !isInPool && h.Select == r.Select && isStrongEnough {
			pool.Wants = slices.Insert(pool.Wants, i, w)
		}
	}
}

// awaits reports whether a name is among those that a waiting request wants.
func (s *state) awaits(r *Request, n Name) bool {
	if !r.isUnresolved() {
		return r.names(n)
	}
	x := s.resource(n)
	return x != nil && isInside(n, r.base()) && r.Select.Matches(x.Labels)
}

func isInside(n, above Name) bool {
	rest, found := strings.CutPrefix(n.Text, above.Text)
	return found && n.Kind == Reference && strings.HasPrefix(rest, "/")
}

// noMatch refuses an acquire whose pool is too small. It lists values of the labels in its conditions, or of all
// labels if no resource has those.
func (s *state) noMatch(op *Acquire, c claim) Result {
	base := op.Wants[0].Name
	var named, others []string
	for x := range s.resourcesBelow(base.Text) {
		for pair := range x.Labels.Pairs() {
			list := &others
			if op.Select.asksAbout(pair) {
				list = &named
			}
			if len(*list) < MaxValues && !slices.Contains(*list, pair) {
				*list = append(*list, pair)
			}
		}
	}
	if named == nil {
		named = others
	}
	slices.Sort(named)
	return Result{
		Code: NoMatch, Run: op.Run, Missing: []Name{base}, Count: uint32(len(c.Wants)), Values: Labels(joinLines(named)),
	}
}

// blockedBySelector reports whether the selector of another run stands ahead of c, and is in the way of w.
func (s *state) blockedBySelector(c claim, w Want) bool {
	first := c.earliestAgainst(w)
	defer c.frozen.noteLines(&first)
	for l := range s.firstLinesAgainst(&s.selectors, w, c.Limit > 1, &first, true) {
		l.scan(first.consider)
		if first.isBefore(c.Place) {
			return true
		}
	}
	return false
}

// selectorsInLine returns the selectors that match the resource n, may have their turn there, and stand after a
// place. Those are the shared ones without a limit, which can be granted together, and the earliest of the others.
func (t *Table) selectorsInLine(n Name, after Place, frozen *frozenFilter) (list []*Request) {
	t.budget.chargeLook()
	if t.isOutOfReach(n) {
		return nil
	}
	first := earliest{frozen: frozen, want: Want{Name: n}, end: atTheEnd}
	defer frozen.noteLines(&first)
	for l := range t.firstLinesAgainst(&t.selectors, Want{Name: n, Mode: Exclusive}, true, &first, false) {
		t.budget.chargeLook()
		if l.kind == sharedLine {
			list = l.appendAfter(list, after, t.budget.mostRequests(), first.ignores)
		} else {
			l.scan(first.consider)
		}
	}
	if first.request != nil && after.before(first.request.Place) {
		list = append(list, first.request)
	}
	return list
}

// isOutOfReach reports whether no waiting request can use n: it is held exclusively, and not by a run that waits
// and could count it towards its pool, nor so that a hotfix could pass. That is nearly always so while requests wait.
func (s *state) isOutOfReach(n Name) bool {
	if s.selectorsAreOrdinary() {
		return s.isTaken(n) || s.freezes.meets(Want{Name: n})
	}
	h, isHeld := s.holds[Reference].first(n.Text)
	if isHeld && h.isPersistent() && s.has(hotfixPassesIdleHolds) {
		return false
	}
	return isHeld && h.Mode == Exclusive && h.Scope == Node && s.requestOf(h.Owner()) == nil
}

// selectorsAreOrdinary reports whether no waiting selector can get a resource that is taken or frozen.
func (s *state) selectorsAreOrdinary() bool {
	return s.has(largePoolsAreSampled) && s.privileged.Len() == 0
}

// couldTake reports whether nothing keeps an unresolved request from the resource n.
func (s *state) couldTake(r *Request, n Name, frozen *frozenFilter) bool {
	c := s.claimOf(r.narrowed([]Want{r.wantAt(n)}))
	c.frozen = frozen
	if c.has(0) {
		return true
	}
	return s.isFree(c)
}

// nextAwaited returns the first reference at or after from at which a request may wait. While any selector waits,
// each resource that one might get is such a reference.
func (s *state) nextAwaited(from string) (text string, found bool) {
	text, found = s.requests[Reference].nextBlocking(from)
	if !s.hasSelectors() {
		return text, found
	}
	index := &s.labelled
	if s.selectorsAreOrdinary() {
		index = &s.untaken
	}
	resource, hasResource := index.next(from)
	switch {
	case !hasResource:
		return text, found
	case !found:
		return resource, true
	}
	return min(text, resource), true
}
