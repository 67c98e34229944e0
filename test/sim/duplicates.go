package sim

import (
	"cmp"
	"maps"
	"slices"

	"lockd/gate"
)

// This file delivers a run to several clients, and checks that only one of them works on a name (rule 32).

// commonID is the client id of clients that stand for the sessions of one process.
const commonID gate.ClientID = 1

// chooseID gives a client that starts a new client id, the common one, or none.
func (c *client) chooseID() {
	switch p := &c.w.params; {
	case p.hasCommonID && c.user == userID && c.kind != withTTL:
		c.clientID = commonID
	case c.rng.chance(p.clientIDs):
		c.clientID = gate.ClientID(c.rng.uint64())
	default:
		c.clientID = 0
	}
}

// takeDuplicate lets the worker continue as the run of a worker of another client, and asks for what that one holds
// or waits for. Only workers with the same number share runs, so no client has two workers of one run. A worker never
// returns to an earlier run, which its own late commands could harm.
func (x *worker) takeDuplicate() {
	var twins []*worker
	for _, c := range x.client.w.clients {
		if c != x.client && c.user == x.client.user && c.kind != operator && x.number <= len(c.workers) {
			twins = append(twins, c.workers[x.number-1])
		}
	}
	if len(twins) == 0 {
		x.proceed()
		return
	}
	twin := twins[x.rng.n(len(twins))]
	if slices.Contains(x.formerRuns, twin.run) {
		x.newRun()
	} else if twin.run != x.run {
		x.formerRuns = append(x.formerRuns, x.run)
		x.run = twin.run
	}
	wants := x.client.randomWants(&x.rng, 1)
	if len(twin.holds) > 0 {
		wants = []gate.Want{twin.holds[0].want}
	} else if twin.current != nil {
		if op, ok := twin.current.cmd.Op.(*gate.Acquire); ok {
			wants = slices.Clone(op.Wants)
		}
	}
	x.acquire(wants, x.randomWait())
}

// sender identifies the client of a command or of a request.
type sender struct {
	session uint64
	id      gate.ClientID
}

func (k *checker) senderOf(session uint64, id gate.ClientID) sender {
	if s := k.sessions[session]; s != nil {
		id = cmp.Or(id, s.clientID)
	}
	return sender{session, id}
}

// isElsewhere reports whether a session lives and does not belong to the sender.
func (k *checker) isElsewhere(session uint64, from sender) bool {
	s := k.sessions[session]
	if s == nil || k.hasExpired(session) || session == from.session {
		return false
	}
	if s.private {
		return from.session != 0
	}
	return from.id == 0 || from.id != s.clientID
}

func clash(a, b gate.Want) bool { return a.Name == b.Name || conflict(a, b) }

// claims returns the wants with which a request can clash.
func (k *checker) claims(x *request) []gate.Want {
	if x.attributes.Select != "" {
		return []gate.Want{{Name: x.wants[0].Name, Scope: gate.Tree}}
	}
	return k.strengthened(x)
}

func (k *checker) clashes(x *request, w gate.Want) bool {
	return slices.ContainsFunc(k.claims(x), func(claim gate.Want) bool { return clash(claim, w) })
}

// mayGet reports whether x could get something that clashes with h. A selector passes the single names that it
// neither matches nor has got before, unless it could strengthen a tree above them.
func (k *checker) mayGet(x *request, h *hold) bool {
	if !k.clashes(x, h.want) {
		return false
	}
	if x.attributes.Select == "" || h.want.Scope == gate.Tree || h.Select == x.attributes.Select {
		return true
	}
	isBetween := func(tree hold) bool {
		return tree.run == x.run && tree.want.Scope == gate.Tree &&
			isAbove(x.wants[0].Name, tree.want.Name) && isAbove(tree.want.Name, h.want.Name)
	}
	return slices.ContainsFunc(k.holds, isBetween) ||
		slices.ContainsFunc(k.matching(x), func(w gate.Want) bool { return w.Name == h.want.Name })
}

// clashesWithHold reports whether x clashes with a hold that its run has elsewhere.
func (k *checker) clashesWithHold(x *request, from sender, withPrivate bool) bool {
	return slices.ContainsFunc(k.holds, func(h hold) bool {
		if job := h.stopping; job != nil {
			return job.run == x.run && !job.isPrivate && k.isElsewhere(job.session, from) && k.mayGet(x, &job.hold)
		}
		if h.run != x.run || !k.isElsewhere(h.session, from) {
			return false
		}
		return (withPrivate || !k.sessions[h.session].private) && k.mayGet(x, &h)
	})
}

// clashesWithLeftOver reports whether x clashes with a hold of its run whose session has expired.
func (k *checker) clashesWithLeftOver(x *request) bool {
	return slices.ContainsFunc(k.holds, func(h hold) bool {
		return h.run == x.run && k.hasExpired(h.session) && k.mayGet(x, &h)
	})
}

// isReentry reports whether the run has all that x asks for, and has it where op would put it.
func (k *checker) isReentry(x *request, op *gate.Acquire) bool {
	held := make(map[uint64]int) // by session
	for _, w := range k.poolOf(x) {
		for _, h := range k.holds {
			if h.run != x.run || h.want.Name != w.Name || h.kept || !k.has(x.run, w) {
				continue
			}
			isPrivate := h.session != 0 && k.sessions[h.session].private
			if op.TTL == 0 && h.session == x.session || op.TTL > 0 && isPrivate {
				held[h.session]++
			}
		}
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(held)), func(n int) bool { return n >= x.needs() })
}

// queuedRequest returns the request that a run has in the queue, or nil.
func (k *checker) queuedRequest(run string) *request {
	if i := slices.IndexFunc(k.requests, func(x request) bool { return x.run == run && !x.deferred }); i >= 0 {
		return &k.requests[i]
	}
	return nil
}

// checkDuplicate checks that exactly the duplicates are told same_run, and that none of them is granted. The lists
// must still describe the table before the command.
func (k *checker) checkDuplicate(cmd *gate.Command, result *gate.Result) {
	op, _ := cmd.Op.(*gate.Acquire)
	isNew := result.Code == gate.Queued && k.request(result.Request) == nil
	isDecided := isNew || result.Code == gate.Acquired || result.Code == gate.Occupied && !result.Removed
	if op == nil || op.Resume != 0 || op.Extend || !isDecided || result.Repeated { // rule 12: that was decided earlier
		return
	}
	x, from := k.requestOf(cmd), k.senderOf(cmd.Session.Number, cmd.ClientID)
	isDuplicate := k.clashesWithHold(&x, from, false)
	if q := k.queuedRequest(x.run); !isDuplicate && q != nil && k.isElsewhere(q.session, from) {
		isDuplicate = slices.ContainsFunc(k.claims(q), func(w gate.Want) bool { return k.clashes(&x, w) })
		isDuplicate = isDuplicate && !k.isReentry(&x, op)
		if isDuplicate && x.attributes.Through != "" && !result.SameRun {
			return // a hotfix may replace the request: see checkReplaced
		}
	}
	if result.SameRun != isDuplicate {
		k.w.fail("same run", "%s is a duplicate: %v, but is told: %s", commandText(cmd), isDuplicate, resultText(result))
	}
	if isDuplicate {
		k.w.stats.Duplicates++
	}
}

// admitDeferred moves the deferred requests into the queue that have nothing left to wait for.
func (k *checker) admitDeferred() {
	for i := range k.requests {
		x := &k.requests[i]
		if !x.deferred || k.hasExpired(x.session) || k.queuedRequest(x.run) != nil {
			continue
		}
		if k.clashesWithHold(x, k.senderOf(x.session, 0), true) || k.clashesWithLeftOver(x) {
			continue
		}
		x.deferred, x.rank.class = false, k.rankOf(x).class
		if x.rank.class != ordinary {
			k.arrivals++
			x.rank.since = k.arrivals
		}
		k.w.stats.Admitted++
	}
}

// checkOwnRun checks that a new hold neither takes nor overlaps a hold that its run has at another client.
func (k *checker) checkOwnRun(h *hold, from sender) {
	for _, other := range k.holds {
		if other.run != h.run || !clash(other.want, h.want) || !k.isElsewhere(other.session, from) {
			continue
		}
		if !k.sessions[other.session].private {
			k.w.fail("same run", "%s is granted %s in session %d, while another client has token %d in session %d",
				h.run, wantText(h.want), h.session, other.token, other.session)
		}
	}
}

// mayRelease reports whether cmd is a release that names the hold, and comes from its client or has its token.
func (k *checker) mayRelease(cmd *gate.Command, h *hold) bool {
	return releases(cmd, h, !k.isElsewhere(h.session, k.senderOf(cmd.Session.Number, cmd.ClientID)))
}

// releases is mayRelease for a command of which isOwn says whether it comes from the hold's client.
func releases(cmd *gate.Command, h *hold, isOwn bool) bool {
	switch op := cmd.Op.(type) {
	case *gate.Release:
		return op.Run == h.run && slices.ContainsFunc(op.Gives, func(g gate.Give) bool {
			return g.Name == h.want.Name && (g.Token == h.token || g.Token == 0 && isOwn)
		})
	case *gate.ReleaseRun:
		return op.Run == h.run && isOwn
	}
	return false
}

// checkWithdrawal checks that a release does not withdraw the request of another client.
func (k *checker) checkWithdrawal(cmd *gate.Command, x *request, result *gate.Result) {
	switch cmd.Op.(type) {
	case *gate.Release, *gate.ReleaseRun:
		isWithdrawn := result != nil && result.Code == gate.Occupied && result.Withdrawn
		isElsewhere := k.isElsewhere(x.session, k.senderOf(cmd.Session.Number, cmd.ClientID))
		if isWithdrawn && isElsewhere && !k.namesKeptToken(cmd) {
			k.w.fail("same run", "%s withdraws request %d of another client", commandText(cmd), x.number)
		}
	}
}

// namesKeptToken reports whether cmd is a release with the token of a kept hold, which also ends the retry.
func (k *checker) namesKeptToken(cmd *gate.Command) bool {
	op, _ := cmd.Op.(*gate.Release)
	return op != nil && slices.ContainsFunc(op.Gives, func(g gate.Give) bool { return k.keptTokens[g.Token] })
}

// areDuplicates reports whether two holds of one run belong to different clients, which must not overlap.
func areDuplicates(a, b *clientHold) bool {
	isOwned := func(h *clientHold) bool { return h.session != nil && h.worker.client.kind != withTTL }
	first, second := a.worker.client, b.worker.client
	isOneClient := first == second || first.clientID == commonID && second.clientID == commonID
	return isOwned(a) && isOwned(b) && !isOneClient
}
