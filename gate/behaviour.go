package gate

// A behaviour is something that the table does only from some level on. Its value is that level. This file
// lists all that the same command does differently at two levels (rule 18).
// Fields and operations that a level adds are in Command.Needs.
type behaviour uint32

// has reports whether the log has reached the level of b.
func (c *Counters) has(b behaviour) bool { return c.Level() >= uint32(b) }

func (s *state) has(b behaviour) bool { return s.counters.has(b) }

// Level 2
const (
	// Rule 6: a repeat that need not wait has its waiting request granted, and gets no tokens of its own.
	repeatGrantsRequest behaviour = 2
	// Rule 10: the holds and requests of an expired session no longer count as their run's (leftover.go).
	expiryDisowns behaviour = 2
	// Rule 16: a waiting request goes on with the newest API token of its repeats.
	newestAPITokenCounts behaviour = 2
	// Expired holds are listed apart from the histories, as broken ones are.
	expiriesAreListed behaviour = 2
	// Changes without an event get a Note for the audit log.
	changesGetNotes behaviour = 2
)

// Level 3
const (
	// Rule 8: an acquire can open a session that was reserved (reservation.go).
	sessionsCanBeReserved behaviour = 3
	// Rule 9: the caller of a removed request is told at its next poll (removal.go).
	removalsAreRemembered behaviour = 3
	// Rule 9: to remove a request for a pool, a user needs the rule break on all its names.
	poolRemovalNeedsAllNames behaviour = 3
	// Rule 21: a booking does not park a request that came before it.
	laterBookingsStayInService behaviour = 3
	// Rule 21: a change of service has only the requests at its names reviewed (parking.go).
	reviewsGoByName behaviour = 3
	// Rule 22: a strengthened hold takes the end that the acquire asks for.
	strengtheningMovesEnd behaviour = 3
	// Rule 25: the queue is looked at again when a hold becomes, or ceases to be, one that a hotfix passes.
	queueFollowsTreeLocks behaviour = 3
	// Events have Details.
	eventsHaveDetails behaviour = 3
	// A search pays finePrices in place of coarsePrices, also for the move of its run's waiting request.
	searchHasFinePrices behaviour = 3
	// An acquire is sent again if earlier commands of its entry have left it too little for its search.
	crowdedSearchIsRetried behaviour = 3
)

// Level 4
const (
	// Rule 6: a repeat that differs in Persistent does not have its waiting request granted. The two may pass and
	// take over different holds.
	unlikeRepeatOnlyJoins behaviour = 4
	// Rule 12: each stored reply allows one more gap between the seqs that are done.
	repliesAllowGaps behaviour = 4
	// Rule 24: a run takes over its persistent hold only when no hotfix works beside it (takeover.go).
	takeoverWaits behaviour = 4
	// Rule 24: a kept hold comes back if its retry does not succeed.
	failureOutlastsRetries behaviour = 4
	// Rule 24: a retry opens the window that it asks for.
	retryOpensWindow behaviour = 4
	// Rule 24: a pool does not give a run the name that is kept after its own failure.
	poolsAvoidOwnFailures behaviour = 4
	// Rule 24: the failure does not replace the reason of a kept hold.
	keptHoldKeepsReason behaviour = 4
	// Rule 25: a hotfix also passes kept holds, and the bookings of its user.
	hotfixPassesIdleHolds behaviour = 4
	// Rule 26: a selector chooses among a part of a large pool (shortlist.go), and is woken by a sweep (sweep.go).
	largePoolsAreSampled behaviour = 4
	// Rule 29: a resource has a track record.
	jobsAreTracked behaviour = 4
	// Rule 30: the table keeps the long history. For its sake, a hold knows how long it was waited for, and a
	// move sets the time of the grant anew.
	spansAreArchived behaviour = 4
	// A look at a resource gets its first candidate, even if finding that has used up the steps.
	lookAlwaysGetsOn behaviour = 4
)

// Level 5
const (
	// Rule 6: an acquire that overtakes its run's waiting request replaces it (repeats.go). One that differs in
	// Persistent no longer joins, and one with another limit no longer has to wait.
	overtakingReplaces behaviour = 5
	// Rule 19: an acquire that need not wait supersedes, too.
	grantSupersedes behaviour = 5
	// Rule 19: only a hotfix supersedes a hotfix.
	latestProtectsHotfixes behaviour = 5
	// Rule 24: an acquire without a session is a retry, too.
	retryNeedsNoSession behaviour = 5
	// Rule 24: a retry is told of its failure even if another run has held the name without one.
	retryIsAlwaysTold behaviour = 5
	// Rule 29: a job with a limit gets a verdict although a failure is kept in another slot.
	slotsAreNoRepairs behaviour = 5
	// TrimHistory also forgets names whose last holder ended badly.
	badEndingsAreTrimmed behaviour = 5
)

// Level 6
const (
	// Rule 6: a waiting request is refused if it comes to be part of a cycle.
	lateCyclesAreRefused behaviour = 6
	// Rule 20: a break leaves the window of min_hold in effect, under a new token.
	breaksKeepWindow behaviour = 6
	// Rule 28: a cycle through a nested run is a deadlock (nested_cycles.go).
	outerRunsWait behaviour = 6
	// Rule 32: another client of a run can neither take over nor release what the run has in a session
	// (duplicates.go).
	clientsKeepTheirHolds behaviour = 6
	// Rule 33: a broken hold blocks its name until its job has let go (stopping.go).
	breaksWaitForHolder behaviour = 6
	// Rule 34: every holder is told of a writer's bad ending until a writer has finished.
	writersEndingsLast behaviour = 6
	// Rule 29: an ending shows that its release has claimed neither a success nor a failure.
	endingsShowUnfinished behaviour = 6
	// Rule 29: a resource remembers that its last job was neither a success nor a failure.
	cancellationsAreTracked behaviour = 6
)

// Level 7
const (
	// Rule 24: a break keeps a hold as a failure does (keep_broken.go).
	breaksKeepHolds behaviour = 7
	// Rule 28: a nested request that could get its names beside all waiting runs is not searched for a cycle.
	nestedSearchEndsEarly behaviour = 7
	// The lines of selectors that a search passes have a price. So have the labels that a refusal lists, and the pool
	// of a waiting selector whose run takes another name.
	selectorLooksAreCharged behaviour = 7
	// Rule 32: to look for a duplicate among a run's holds has a price, and a costly admission is left to a task.
	duplicateLooksAreCharged behaviour = 7
	// Rule 29: the result of a release has the Verdict.
	releasesTellVerdict behaviour = 7
)
