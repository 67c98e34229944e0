package gate

import "slices"

// To resolve a selector costs as much as its pool is large, so a crowd would cost the square of that. But most
// decisions need only a few resources that the request could get, or to know that there are too few. A shortlist is the
// resolved form with just those. It gives the same verdict as the whole pool, and only chooses among fewer resources.

// isLarge reports whether so many resources are below a reference that shortlists and sweeps are used there.
func (s *state) isLarge(top Name) bool {
	return s.has(largePoolsAreSampled) && top.Kind == Reference && s.labelled.countBelow(top.Text, anyPair) > s.smallPool
}

// mayUseTaken reports whether a request might get a resource that is not in state.untaken.
func (s *state) mayUseTaken(r *Request) bool { return r.hasThrough() || s.holdsAny(r.Owner()) }

// hasShortlist reports whether a shortlist can decide on r at its place.
func (s *state) hasShortlist(r *Request) bool {
	return r.isUnresolved() && s.isLarge(r.base()) && !s.mayUseTaken(r)
}

// updatePrivileged keeps state.privileged right for a waiting request.
func (s *state) updatePrivileged(r *Request) {
	switch {
	case !r.isUnresolved():
	case s.mayUseTaken(r), r.Nesting.Runs != "":
		s.privileged.Set(r.Number, r)
	default:
		s.privileged.Delete(r.Number)
	}
}

// A sampler looks for resources in the pool of an unresolved request whose run holds nothing.
type sampler struct {
	request *Request
	// pool is the resolved form with the resources found so far.
	pool Request
	// one is the claim of the resource that is being tried.
	one claim
	// mostTries is the value of pool.tried beyond which the sampler gives up.
	mostTries int
}

func (s *state) newSampler(r *Request, frozen *frozenFilter, mostTries int) *sampler {
	q := &sampler{request: r, pool: *r.narrowed(nil), mostTries: mostTries}
	q.pool.isShortlist = true
	// No name contains a control character, so only what covers all below the base is in the way of this one.
	q.one = s.claimOf(r.narrowed([]Want{r.wantAt(Name{Reference, r.base().Text + "/\x01"})}))
	q.pool.work = s.newWorkMemo()
	q.one.frozen, q.one.work = frozen, q.pool.work
	return q
}

// find adds up to most matching resources of index whose claims fit. It may be called once.
func (q *sampler) find(index *labelIndex, turn uint64, most int, fits func(claim) bool) {
	if !fits(q.one) {
		return
	}
	for x := range index.mayMatch(q.request, turn) {
		if len(q.pool.Wants) == most || q.pool.tried > q.mostTries {
			return
		}
		q.pool.scanned++
		if !q.request.Select.Matches(x.Labels) {
			continue
		}
		q.pool.tried++
		q.one.Wants[0].Name = x.Name // joinedWants is the same slice
		if fits(q.one) {
			q.pool.Wants = append(q.pool.Wants, q.one.Wants[0])
		}
	}
}

// fillUp adds the first matching resources of index until there are size.
func (q *sampler) fillUp(index *labelIndex, size int) {
	for x := range index.mayMatch(q.request, 0) {
		if len(q.pool.Wants) >= size {
			return
		}
		q.pool.scanned++
		if w := q.request.wantAt(x.Name); q.request.Select.Matches(x.Labels) && !slices.Contains(q.pool.Wants, w) {
			q.pool.Wants = append(q.pool.Wants, w)
		}
	}
}

func (q *sampler) resolved() *Request {
	slices.SortFunc(q.pool.Wants, func(a, b Want) int { return compareNames(a.Name, b.Name) })
	return &q.pool
}

// shortlist resolves r to the resources that it could get at its place: those that it needs, and up to spare more.
// If there are too few, it adds others, so that a refusal can say what is in the way.
func (s *state) shortlist(r *Request, spare int, frozen *frozenFilter, mostTries int) *Request {
	q := s.newSampler(r, frozen, mostTries)
	turn := hashStart.word(s.counters.Token).sum() % MaxResources // so that all resources get their share of use
	q.find(&s.untaken, turn, r.needs()+spare, s.isFree)
	if len(q.pool.Wants) < r.needs() {
		q.fillUp(&s.labelled, r.needs()+MaxBlockers)
	}
	return q.resolved()
}

// isFree reports whether nothing is in the way of the first want of a claim.
func (s *state) isFree(c claim) bool {
	return !s.blockedByHold(c, 0) && !s.blockedByRequest(c, c.joinedWants[0])
}

// waitingClaim is claimOf for deciding on a request that has a place in the queue.
func (s *state) waitingClaim(r *Request, frozen *frozenFilter) claim {
	if s.hasShortlist(r) {
		r = s.shortlist(r, spareAfterWaiting, frozen, MaxResources)
	}
	c := s.claimOf(r)
	c.frozen = frozen
	return c
}

// newClaim is claimOf for a new request, whose search pays for it. It returns false if the search is spent.
func (s *state) newClaim(r *Request, search *searchBudget) (claim, bool) {
	if isShortlisted := s.hasShortlist(r) && s.standsLast(r, search); isShortlisted {
		frozen := search.filter.reuse(s, search.mostSkipped())
		r = s.shortlist(r, spareAtOnce, frozen, search.mostTries())
		search.chargeSkipped(frozen)
	}
	search.chargeSelection(r)
	if search.isSpent() {
		return claim{}, false
	}
	return s.claimOf(r), true
}

// standsLast reports whether a new request has no reason to go ahead of others. Otherwise the search for its place
// must follow all holders of its pool.
func (s *state) standsLast(r *Request, search *searchBudget) bool {
	turn, known := s.inheritedTurn(r, search)
	return known && turn == atTheEnd.Turn && !r.goesFirst()
}

// serviceClaim is claimOf for mustPark.
func (s *state) serviceClaim(r *Request) claim {
	if !s.hasShortlist(r) {
		return s.claimOf(r)
	}
	q := s.newSampler(r, nil, MaxResources)
	q.find(&s.labelled, 0, r.needs(), func(c claim) bool {
		isInService, _ := s.isInService(c, 0)
		return isInService
	})
	return s.claimOf(q.resolved())
}
