package gate

import (
	"math"
	"strings"
)

// A searchBudget is the part of a budget that pays for finding places in the queue (order.go). It begins with the
// price of MaxSearch holds.
type searchBudget struct {
	// filter only keeps its memory for availableWithin.
	filter frozenFilter
	// table is what the prices are measured on.
	table *state
	// prices are those of the level at which the searchBudget was made.
	prices *searchPrices
	// left is in the unit of prices. It is below zero when the budget is spent.
	left int
}

type searchPrices struct {
	// hold is the price of looking at a hold, and knownHold that of one whose run the search has met before.
	hold, knownHold int
	// move is the price of a request that changes its place, and movedName that of each of its names.
	move, movedName int
	// reducedName is the price of each name of a request in each round of reduce.
	reducedName int
	// mostMoved bounds the names that move for one request.
	mostMoved int
	// reserve is what each command may spend, whatever the earlier ones of its entry have spent.
	reserve int
	// paysOnce says that a search looks again only at what may have changed, and pays for no second pass.
	paysOnce bool
}

var (
	coarsePrices = searchPrices{
		hold: 1, knownHold: 1, move: 0, movedName: 8, reducedName: 1, mostMoved: MaxMoved, reserve: 100,
	}
	// The runs in a busy pool all wait for the same holds, and a search meets each many times. With finePrices, that
	// costs what it takes: 64 runs that hold a name of a pool and wait for more are within the budget.
	finePrices = searchPrices{
		hold: 100, knownHold: 20, move: 300, movedName: 80, reducedName: 1, mostMoved: math.MaxInt, reserve: 2000,
		paysOnce: true,
	}
)

const (
	// firstFactor is how many times the usual budget an operator may spend to put a request first.
	firstFactor = 32
	// uncrowdedPercent is how much of the entry's budget must be left for a search to count as having had it all.
	uncrowdedPercent = 90
	// selectionPercent is the price of a resource below a new selector, in percent of that of a hold.
	selectionPercent = 75
	// scannedPerHold is how many records resolve can scan for the price of a hold.
	scannedPerHold = 32
	// alikeLooks is the price of earliestAlike, in looks at a line.
	alikeLooks = 4
	// duplicateLooksPerHold is how many holds or resources the check for a duplicate looks at for the price of a hold.
	duplicateLooksPerHold = 4
	// requeuedNamePrice is that of each name of a request that leaves the queue and enters it again, in the unit of
	// finePrices. It is no field of those, because it counts from the command that raises the level, and they from
	// the next entry.
	requeuedNamePrice = 160
	// maxScanned bounds the records that one call of resolve, or one lineSearch, looks at.
	maxScanned = 2 * MaxResources
	// maxPassed bounds the holds that blockingHolds passes over.
	maxPassed = MaxSearch
	// maxServiceLooks bounds the holds that decide whether one name of a pool is in service.
	maxServiceLooks = MaxListed
	// maxSkipped bounds the looks of a frozenFilter. A search can pay for that many twice, so that an acquire
	// behind more frozen requests is queued and not refused.
	maxSkipped = 2 * MaxSearch
	// maxSmallPool is the most resources below a reference for which selectors always look at them all.
	maxSmallPool = 8
	// spareAtOnce is how many more resources than it needs a new request chooses from. A request that has waited
	// seldom has a choice, and may be one of a crowd, so it looks for spareAfterWaiting.
	spareAtOnce, spareAfterWaiting = MaxWants - 1, 3
	// maxPassedFreezes bounds the frozen references that a request passes for one of its names.
	maxPassedFreezes = MaxListed
	// maxWorkLooks bounds the holds of a run that decide whether it works below a freeze.
	maxWorkLooks = MaxListed
	// maxRunLooks bounds the holds that decide whether the release of a whole run is refused (rule 32). Each part of
	// a large release looks again, so it is far below MaxSearch.
	maxRunLooks = 10 * MaxSteps
	// maxOuterHolds bounds the holds of each outer run from which a request inherits.
	maxOuterHolds = MaxWants
	// maxTakeoverLooks bounds the holds on a name whose runs are woken out of turn.
	maxTakeoverLooks = MaxBlockers
)

func newSearchBudget(table *state) searchBudget {
	prices := &coarsePrices
	if table.has(searchHasFinePrices) {
		prices = &finePrices
	}
	return searchBudget{table: table, prices: prices, left: MaxSearch * prices.hold}
}

// searchFor returns what pays for placing r. An operator must be able to stop work behind a long queue, so a
// request that goes first gets a new, larger budget from each call.
func (b *budget) searchFor(r *Request) *searchBudget {
	if !r.goesFirst() {
		return &b.search
	}
	own := newSearchBudget(b.table)
	own.left *= firstFactor
	return &own
}

// isWorthRetrying reports whether the search for r would get notably more in a later entry.
func (b *budget) isWorthRetrying(r *Request) bool {
	return b.isSearchCrowded && !r.goesFirst() && b.table.has(crowdedSearchIsRetried)
}

// forSecondPass returns what pays for a search that meets only what the first one has met.
func (b *searchBudget) forSecondPass() *searchBudget {
	if b.paysOnce() {
		return &searchBudget{table: b.table, prices: b.prices, left: math.MaxInt}
	}
	return b
}

func (b *searchBudget) paysOnce() bool { return b.prices.paysOnce }

func (b *searchBudget) isSpent() bool { return b.left < 0 }

func (b *searchBudget) isMostlyLeft() bool {
	return b.left >= MaxSearch*b.prices.hold*uncrowdedPercent/100
}

func (b *searchBudget) refillToReserve() { b.left = max(b.left, b.prices.reserve) }

// allowsMoving reports whether requests with that many names in all may move for one request.
func (b *searchBudget) allowsMoving(names int) bool { return names <= b.prices.mostMoved }

// claimPrice returns the price of deciding on a claim, in holds: the run's own that it must pass over, and the work
// of resolve.
func claimPrice(table *state, c claim) int { return table.ownBelow(c) + (1+c.scanned)/scannedPerHold }

// affordsListingBelow reports whether the refusal of c may list what is below its trees.
func affordsListingBelow(table *state, c claim) bool { return claimPrice(table, c) <= maxLooks }

func (b *searchBudget) spendHolds(holds int) { b.left -= holds * b.prices.hold }

// chargeSelection is for choosing among the resources below a new request. It is free without a selector.
func (b *searchBudget) chargeSelection(r *Request) {
	b.spendHolds((b.table.resourcesToScan(r) + r.tried) * selectionPercent / 100)
}

// mostTries returns how many resources a sampler may try. If it tries more, chargeSelection spends the search.
func (b *searchBudget) mostTries() int { return (b.left/b.prices.hold + 1) * 100 / selectionPercent }

// chargeClaim is for finding what is in the way of c.
func (b *searchBudget) chargeClaim(c claim) { b.spendHolds(claimPrice(b.table, c)) }

// chargeReduction is for c in one round of reduce.
func (b *searchBudget) chargeReduction(c claim) {
	b.left -= len(c.Wants) * b.prices.reducedName
	b.chargeClaim(c)
}

func (b *searchBudget) chargeHold() { b.spendHolds(1) }

func (b *searchBudget) chargeKnownHold() { b.left -= b.prices.knownHold }

// mostSkipped returns the looks that a frozenFilter may take.
func (b *searchBudget) mostSkipped() int { return min(b.left/b.prices.knownHold, maxSkipped) }

func (b *searchBudget) chargeSkipped(f *frozenFilter) {
	b.left -= (f.spent() + f.spentOnLines()) * b.prices.knownHold
}

// chargeWaitersOf is for looking for requests at the name of h, and at each reference above it.
func (b *searchBudget) chargeWaitersOf(h *Hold) { b.spendHolds(1 + strings.Count(h.Name.Text, "/")) }

// chargeLines is for the lines of selectors that a search for the first request has looked at.
func (b *searchBudget) chargeLines(first *earliest) {
	if b.table.has(selectorLooksAreCharged) {
		b.left -= first.lineLooks * b.prices.knownHold
	}
}

// chargeNoMatch is for listing the labels below the base of r.
func (b *searchBudget) chargeNoMatch(r *Request) {
	if b.table.has(selectorLooksAreCharged) {
		b.left -= b.table.resourcesToScan(r) * b.prices.knownHold
	}
}

// duplicatePrice returns the price, in holds, of finding out whether a request for wants is a duplicate, and what
// its run holds of them.
func duplicatePrice(table *state, run Owner, wants []Want, a *Attributes) int {
	if !table.has(duplicateLooksAreCharged) || !table.holdsAny(run) {
		return 0
	}
	records := 0
	for _, w := range wants {
		if a.Select != "" {
			records += table.resourceCountBelow(w.Name)
		}
		if a.Select != "" || table.joined(run, w).Scope == Tree {
			records += table.holdCountBelow(run, w.Name)
		}
	}
	return min(records, maxScanned) / duplicateLooksPerHold
}

// requeuedSelectorPrice returns the price, in holds, of deciding anew on the whole pool of a waiting request.
func requeuedSelectorPrice(table *state, r *Request) int {
	if !table.has(selectorLooksAreCharged) {
		return 0
	}
	return table.resourcesToScan(r) * selectionPercent / 100
}

// after returns what will be left at most after work of that price, in holds. ok is false if too little is left.
func (b *searchBudget) after(price int) (left int, ok bool) {
	left = b.left - price*b.prices.hold
	return left, left >= 0
}

// limitTo charges as much more as it takes for no more than left to remain.
func (b *searchBudget) limitTo(left int) { b.left = min(b.left, left) }

// chargeMove is for a request that must go ahead of the one that is being placed.
func (b *searchBudget) chargeMove(r *Request) {
	b.left -= b.prices.move + len(r.Wants)*b.prices.movedName
}

// chargeRequeue is for the waiting request of a run that gets another hold.
func (b *searchBudget) chargeRequeue(r *Request) {
	if b.table.has(searchHasFinePrices) {
		b.left -= len(r.Wants) * requeuedNamePrice
	}
}
