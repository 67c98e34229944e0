package gate

// A budget bounds the work of one log entry, because no other client gets a lock while a node applies it. The
// rules report what they do with the charge methods, and ask the other methods whether they may go on. There are
// two kinds of work:
//
//   - Steps are work for others, such as granting waiting requests. When they run out, the rest becomes a Task.
//   - The search finds an acquire's place in the queue. When it runs out, the acquire is refused (budget_search.go).
//
// So each charge and each price decides replicated state. To add, drop, move or change one needs a new level.
type budget struct {
	// table is what the prices are measured on.
	table *state
	// stepsPerEntry is MaxSteps except in tests.
	stepsPerEntry int

	// steps are left to the entry. Work that has begun is finished, so they may fall below zero.
	steps int
	// looks is the fraction of a step that was used and not yet taken from steps. It is below looksPerStep.
	looks int
	// reserveSteps are left to the present command. They are zero unless it began without steps, and keep a flood
	// from delaying a simple hand-off. lookAt does not use them at a resource while selectors wait.
	reserveSteps int
	// reviewSteps are left to the entry's immediate reviews. Those also use up steps, but do not stop for lack of them.
	reviewSteps int
	// reviewFloor is the value of steps at which the present review stops. It is zero outside an immediate review.
	reviewFloor int

	// search is shared by the commands of the entry.
	search searchBudget
	// isSearchCrowded says that earlier commands had spent a notable part of search when the present one began.
	isSearchCrowded bool
}

// Prices of work that counts as steps.
const (
	// looksPerStep is how many names, holds or resources can be looked at in one step.
	looksPerStep = 16
	// selectorCheckLooks is the price of checking whether a selector could get one resource.
	selectorCheckLooks = 8
	// scannedPerLook is how many resources a sampler can match in one look.
	scannedPerLook = 4
	// linesPerLook is how many lines of selectors can be passed in one look.
	linesPerLook = 16
	// repliesPerStep is how many stored replies of a session add one step to the price of storing another.
	repliesPerStep = 128
	// holdsPerStep is how many of a run's own holds can be passed over in one step.
	holdsPerStep = MaxSearch / MaxSteps
)

// stepsPerEntry is divided by these.
const (
	reviewDivisor  = 2
	reserveDivisor = 100
	// leastQuotaDivisor is that of the smallest quota.
	leastQuotaDivisor = 16
)

func (b *budget) beginEntry(table *state) {
	*b = budget{
		table:         table,
		stepsPerEntry: b.stepsPerEntry,
		steps:         b.stepsPerEntry,
		reviewSteps:   b.stepsPerEntry / reviewDivisor,
		search:        newSearchBudget(table),
	}
}

func (b *budget) beginCommand() {
	b.reserveSteps = 0
	if !b.hasSteps() {
		b.reserveSteps = b.stepsPerEntry / reserveDivisor
	}
	b.isSearchCrowded = !b.search.isMostlyLeft()
	b.search.refillToReserve()
}

func (b *budget) hasSteps() bool { return b.steps > 0 }

// stepsOf returns the price of looking at a waiting request, or of ending it.
func (b *budget) stepsOf(r *Request) int {
	steps := len(r.Wants)
	if !b.table.hasShortlist(r) {
		steps += b.table.resourcesToScan(r) / looksPerStep
	}
	for i, j := range r.Joins {
		if i > 0 {
			steps++
		}
		steps += b.table.repliesOf(j.Session) / repliesPerStep
	}
	if !r.isUnresolved() && b.table.holdsAny(r.Owner()) {
		steps += claimPrice(b.table, b.table.claimOf(r)) / holdsPerStep
	}
	return steps
}

// chargeRequest is for checking, moving or ending a waiting request.
func (b *budget) chargeRequest(r *Request) { b.steps -= b.stepsOf(r) }

// chargeEndedHolds is for holds that end together with their run or session.
func (b *budget) chargeEndedHolds(holds []*Hold) { b.steps -= len(holds) }

// mostRequests returns how many requests are worth listing: one more than the steps can pay for. A caller that
// charges for each then runs out of steps if the list was cut.
func (b *budget) mostRequests() int { return b.steps + 1 }

// mostCandidates is mostRequests for requests that the reserve can pay for, too.
func (b *budget) mostCandidates() int { return max(0, b.steps) + b.reserveSteps + 1 }

// affordsCandidate reports whether the entry may still find out if r is grantable. The reserve pays only for a
// request that costs no more than its names.
func (b *budget) affordsCandidate(r *Request) bool {
	if b.hasSteps() {
		return true
	}
	return len(r.Wants) <= b.reserveSteps && b.stepsOf(r) == len(r.Wants)
}

// chargeCandidate needs affordsCandidate.
func (b *budget) chargeCandidate(r *Request) {
	if b.hasSteps() {
		b.chargeRequest(r)
	} else {
		b.reserveSteps -= len(r.Wants)
	}
}

// chargeLook is for a look at one item of an index.
func (b *budget) chargeLook() { b.spendLooks(1) }

// mostSkipped returns the looks that a frozenFilter may take.
func (b *budget) mostSkipped() int {
	if b.hasSteps() {
		return maxSkipped
	}
	return 0
}

func (b *budget) chargeSkipped(f *frozenFilter) {
	b.spendLooks(f.spent() + f.spentOnLines()/linesPerLook)
}

// chargeShortlist is for making the claim, if that is one of a shortlist.
func (b *budget) chargeShortlist(c claim) { b.spendLooks(shortlistLooks(c)) }

func shortlistLooks(c claim) int {
	if !c.isShortlist {
		return 0
	}
	return c.scanned/scannedPerLook + c.tried
}

// chargeSelectorCheck is for a call of couldTake.
func (b *budget) chargeSelectorCheck() { b.spendLooks(selectorCheckLooks) }

func (b *budget) spendLooks(looks int) {
	b.looks += looks
	b.steps -= b.looks / looksPerStep
	b.looks %= looksPerStep
}

// admissionSteps returns the price of finding out which of a run's deferred requests may enter the queue, and of
// resolving their selectors.
func (b *budget) admissionSteps(deferred ...*Request) int {
	if !b.table.has(duplicateLooksAreCharged) {
		return 0
	}
	holds := 0
	for _, r := range deferred {
		resolving := b.table.resourcesToScan(r) / duplicateLooksPerHold
		holds += max(resolving, duplicatePrice(b.table, r.Owner(), r.Wants, &r.Attributes))
	}
	return holds / holdsPerStep
}

// affordsAdmission reports whether the entry can pay for chargeAdmission. It always can for small runs and pools.
func (b *budget) affordsAdmission(deferred ...*Request) bool {
	return b.admissionSteps(deferred...) <= max(0, b.steps)
}

func (b *budget) chargeAdmission(deferred ...*Request) { b.steps -= b.admissionSteps(deferred...) }

// beginImmediateReview lets mayReview go by reviewSteps until endImmediateReview.
func (b *budget) beginImmediateReview() { b.reviewFloor = b.steps - b.reviewSteps }

func (b *budget) endImmediateReview() {
	b.reviewSteps = b.steps - b.reviewFloor
	b.reviewFloor = 0
}

func (b *budget) mayReview() bool { return b.steps > b.reviewFloor }

// chargeReview is for a call of mustPark on the claim c of r, which took looks.
func (b *budget) chargeReview(r *Request, c claim, looks int) {
	b.spendLooks(len(r.Wants) + looks + claimPrice(b.table, c) + shortlistLooks(c))
}

// chargeParking is for parking a request, or bringing it back.
func (b *budget) chargeParking(r *Request) { b.steps -= len(r.Wants) }

// A quota is the steps for which one command may end holds and requests. It begins above zero even in an entry
// without steps, so that each command gets on.
type quota struct {
	budget *budget
	steps  int
}

func (b *budget) newQuota() quota {
	return quota{b, max(1, b.steps, b.stepsPerEntry/leastQuotaDivisor)}
}

func (q *quota) isSpent() bool { return q.steps <= 0 }

// mostRecords returns how many holds or requests the quota can pay for at best.
func (q *quota) mostRecords() int { return q.steps }

// chargeRequest charges the quota alone.
func (q *quota) chargeRequest(r *Request) { q.steps -= q.budget.stepsOf(r) }

// chargeShortlist is for the shortlist that r needs when its wait is over.
func (q *quota) chargeShortlist(r *Request) {
	if table := q.budget.table; table.hasShortlist(r) {
		q.steps -= shortlistLooks(table.waitingClaim(r, nil)) / looksPerStep
	}
}

// limitTo leaves the entry no more steps than q has left.
func (b *budget) limitTo(q quota) { b.steps = min(b.steps, q.steps) }
