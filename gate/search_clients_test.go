package gate_test

import (
	"slices"
	"time"

	"lockd/gate"
)

// These are the search's moves and checks for several clients of one run (rule 32).

const (
	firstClient gate.ClientID = iota + 1
	secondClient
	// strangeClient has no job. It only cleans up, as a refused duplicate does.
	strangeClient
)

func (f jobForm) clientID() gate.ClientID {
	switch {
	case f.has(optAnon):
		return 0
	case f.has(optOther):
		return secondClient
	}
	return firstClient
}

// A sender is where a command comes from. Both fields may be zero.
type sender struct {
	session gate.SessionID
	id      gate.ClientID
}

// asker returns the sender of the job's acquire.
func (j *job) asker() sender {
	if j.opensSession() {
		return sender{session: j.session, id: j.clientID()}
	}
	return sender{id: j.clientID()}
}

func (w *world) commandFrom(run runIndex, from sender, op gate.Op) *gate.Command {
	cmd := &gate.Command{Caller: gate.Caller{User: searchUsers[w.users[run]]}, Session: from.session, Op: op}
	if w.level >= gate.ClientIDLevel { // a node drops the header below that level
		cmd.ClientID = from.id
	}
	return cmd
}

// acquireOf returns the job's acquire. One in a session has no client id, so that the session's must count.
func (w *world) acquireOf(j *job) *gate.Command {
	if !j.opensSession() {
		return w.commandFrom(j.run, j.asker(), j.acquire())
	}
	cmd := w.commandFrom(j.run, sender{session: j.session}, j.acquire())
	cmd.Seq = j.seq
	return cmd
}

// isElsewhereFor reports whether what the job has is not the sender's.
func (j *job) isElsewhereFor(from sender) bool {
	switch {
	case j.session.IsZero(), j.session == from.session:
		return false
	case !j.opensSession():
		return !from.session.IsZero()
	}
	return from.id == 0 || from.id != j.clientID()
}

// isGuardedFrom reports whether other is a job of the same run that must not take anything from j.
func (j *job) isGuardedFrom(other *job) bool {
	return j.run == other.run && j.opensSession() && j.isElsewhereFor(other.asker())
}

// isSameClient reports whether both jobs are of one run, and in ordinary sessions of one client.
func (j *job) isSameClient(other *job) bool {
	return j.run == other.run && j.opensSession() && other.opensSession() && !j.isElsewhereFor(other.asker())
}

// reusableSession returns the session in which the form's client holds something for the run, or zero.
func (w *world) reusableSession(run runIndex, f jobForm) gate.SessionID {
	for _, j := range w.jobs {
		if j.run == run && j.opensSession() && j.isHolding() && j.clientID() == f.clientID() {
			return j.session
		}
	}
	return gate.SessionID{}
}

func (w *world) isDeferred(j *job) bool {
	if !j.isWaiting() {
		return false
	}
	request := w.table.Peek().Request(j.request)
	return request != nil && request.Deferred
}

func (w *world) isQueued(j *job) bool { return j.isWaiting() && !w.isDeferred(j) }

func clashInOneRun(a, b gate.Want) bool { return a.Name == b.Name || wantsClash(a, b) }

// claims returns what counts when the job's acquire is compared with those of its run's other clients.
func (w *world) claims(j *job) []gate.Want {
	if j.has(optSelect) {
		return []gate.Want{{Name: searchNames[nameP], Scope: gate.Tree}}
	}
	list := j.wants()
	for i, want := range list {
		list[i] = atLeastAsStrong(want, w.holdOf(j.run, indexOfName(want.Name)))
	}
	return list
}

// clashesWith reports whether j asks for something that clashes with what other holds, is queued for, or has yet to
// let go of.
func (w *world) clashesWith(j, other *job) bool {
	var theirs []gate.Want
	for _, b := range other.held {
		theirs = append(theirs, b.Want)
	}
	for _, b := range other.stopping.all {
		if other.opensSession() {
			theirs = append(theirs, b.Want)
		}
	}
	if w.isQueued(other) {
		theirs = append(theirs, w.claims(other)...)
	}
	return anyClash(w.claims(j), theirs)
}

func anyClash(mine, theirs []gate.Want) bool {
	return slices.ContainsFunc(mine, func(a gate.Want) bool {
		return slices.ContainsFunc(theirs, func(b gate.Want) bool { return clashInOneRun(a, b) })
	})
}

// checkOtherClients checks that no other client of the run relies on a lock that clashes with a grant.
func (w *world) checkOtherClients(j *job, granted gate.Want) {
	for _, other := range w.jobs {
		if !other.isGuardedFrom(j) {
			continue
		}
		for _, theirs := range other.held {
			onlyExtends := j.has(optExtend) && w.holdOf(j.run, indexOfName(granted.Name)).At != w.now
			if clashInOneRun(granted, theirs.Want) && !onlyExtends {
				w.report("duplicate: two clients of a run hold")
			}
		}
	}
}

// checkIsDuplicate runs for a job that is told same_run.
func (w *world) checkIsDuplicate(j *job) {
	// checkDeferred covers a request that the job has joined. That may also have moved the request, and admitted it.
	if j.hasJoined || j.has(optTTL) && j.isHolding() {
		return
	}
	isCause := func(other job) bool {
		return other.run == j.run && other.isElsewhereFor(j.asker()) && w.clashesWith(j, &other)
	}
	if !slices.ContainsFunc(w.jobs, isCause) {
		w.report("duplicate: same_run is reported, and no other client clashes")
	}
}

// checkDeferred checks that a deferred job still has a reason to stay outside the queue.
func (w *world) checkDeferred(j *job) {
	isCause := func(other job) bool {
		isElsewhere := !other.session.IsZero() && other.session != j.session && !other.isSameClient(j)
		return other.run == j.run && (w.isQueued(&other) || isElsewhere && w.clashesWith(j, &other))
	}
	if !slices.ContainsFunc(w.jobs, isCause) {
		w.report("duplicate: it is still deferred after the original has gone")
	}
}

func (w *world) stuckDuplicateNote(stuck *job) string {
	for _, j := range w.jobs {
		if j.isHolding() && j.isSameClient(stuck) {
			return " (its client has a hold of the run)"
		}
	}
	return textIf(slices.ContainsFunc(w.jobs, func(j job) bool { return j.around != 0 }), " (nested)")
}

func (j *job) hasAllItAskedFor() bool {
	count := 0
	for _, want := range j.wants() {
		if b := j.beliefs[indexOfName(want.Name)]; b.token != 0 && b.Want == want {
			count++
		}
	}
	return count == j.namesNeeded()
}

// repeat sends the job's acquire again. A waiting job must keep its request, and a holder its tokens (rule 3).
func (w *world) repeat(j *job, how moveKind) {
	cmd := w.acquireOf(j)
	if how == movePoll {
		cmd.Op.(*gate.Acquire).Resume = j.request
	} else {
		cmd.Seq = uint64(len(w.path))
	}
	if request := j.request; request != 0 {
		result := w.apply(cmd, j)
		if j.request != request && result.Code != gate.Acquired && result.Code != gate.Superseded {
			w.report("repeat: a waiting job does not join its request")
			w.isPruned = true
		}
		return
	}
	result := w.table.Apply(cmd, w.now).Result
	isNew := func(g gate.Grant) bool { return g.Token != j.beliefs[indexOfName(g.Name)].token }
	hasChanged := slices.ContainsFunc(result.Grants, isNew)
	// A pool may get another name that its run holds.
	if result.Code != gate.Acquired || hasChanged && !j.isPool() {
		w.report("repeat: a holder does not get its lock again" + textIf(j.isPool(), " (pool)"))
	}
	w.isPruned = result.Code != gate.Acquired || hasChanged
}

func (j *job) releaseOfNames() *gate.Release {
	op := &gate.Release{Run: j.run.id()}
	for _, want := range j.acquire().Wants {
		op.Gives = append(op.Gives, gate.Give{Name: want.Name})
	}
	return op
}

// cleanUp lets a job release without fencing tokens. The search follows only if that ends no hold.
func (w *world) cleanUp(j *job, how moveKind) {
	from := j.asker()
	from.session = j.session
	var op gate.Op = j.releaseOfNames()
	switch how {
	case moveWithdrawOutside:
		from.session = gate.SessionID{}
	case moveReleaseRun:
		op = &gate.ReleaseRun{Run: j.run.id()}
	}
	cmd := w.commandFrom(j.run, from, op)
	trial := w.table.Fork()
	w.checkOthersAreUntouched(trial, cmd, j.run)

	mustWithdraw := how == moveWithdraw || how == moveReleaseRun && w.isDeferred(j)
	if mustWithdraw && trial.Peek().Request(j.request) != nil {
		w.report("duplicate: a job cannot withdraw its own request" + textIf(j.releasesSeveral(), " (several names)"))
	}
	hasEnded := func(h *gate.Hold) bool {
		if h.Stopping != nil {
			return !waitsForJob(trial.Peek(), h.Stopping.Token)
		}
		return h.Run != "" && !isHeld(trial.Peek(), h.Token)
	}
	if slices.ContainsFunc(w.holds(), hasEnded) {
		w.isPruned = true
		return
	}
	w.apply(cmd, nil)
}

func (j *job) releasesSeveral() bool { return len(j.releaseOfNames().Gives) > 1 }

// cleanUpAsStranger sends every release that a refused duplicate of the job might send.
func (w *world) cleanUpAsStranger(j *job) {
	const wrongToken = 1 << 40
	withdrawal, stale := j.releaseOfNames(), j.releaseOfNames()
	withdrawal.Withdraw = true
	for i := range stale.Gives {
		stale.Gives[i].Token = wrongToken
	}
	ops := []gate.Op{stale, withdrawal, j.releaseOfNames(), &gate.ReleaseRun{Run: j.run.id()}}
	for _, give := range j.releaseOfNames().Gives {
		ops = append(ops, &gate.Release{Run: j.run.id(), Gives: []gate.Give{give}})
	}
	var senders []sender
	for _, id := range []gate.ClientID{strangeClient, 0} {
		open := w.commandFrom(j.run, sender{id: id}, &gate.OpenSession{TTL: time.Hour, Nonce: 5})
		senders = append(senders, sender{session: w.apply(open, nil).Session, id: id})
	}
	senders = append(senders, sender{id: strangeClient}, sender{})
	for _, from := range senders {
		for _, op := range ops {
			w.checkOthersAreUntouched(w.table.Fork(), w.commandFrom(j.run, from, op), j.run)
		}
	}
	w.isPruned = true
}

func isHeld(v *gate.View, token uint64) bool {
	for h := range v.AllHolds() {
		if h.Run != "" && h.Token == token {
			return true
		}
	}
	return false
}

// checkOthersAreUntouched applies a release without a valid fencing token to trial, a fork of the table.
func (w *world) checkOthersAreUntouched(trial *gate.Table, cmd *gate.Command, run runIndex) {
	ended := trial.Apply(cmd, w.now).EndedRequests
	hasEnded := func(j *job, code gate.Code) bool {
		isIt := func(e gate.EndedRequest) bool { return e.Request == j.request && e.Result.Code == code }
		return slices.ContainsFunc(ended, isIt)
	}
	for _, j := range w.jobs {
		if j.run != run || !j.isElsewhereFor(sender{session: cmd.Session, id: cmd.ClientID}) {
			continue
		}
		mayMoveHolds := func(next job) bool { return j.isSameClient(&next) && hasEnded(&next, gate.Acquired) }
		for _, b := range j.held {
			if !isHeld(trial.Peek(), b.token) && !slices.ContainsFunc(w.jobs, mayMoveHolds) {
				w.report("duplicate: its clean-up ends the hold of another client")
			}
		}
		for _, b := range j.stopping.all {
			if !waitsForJob(trial.Peek(), b.token) {
				w.report("duplicate: its clean-up lets go for another client")
			}
		}
		if hasEnded(&j, gate.Occupied) {
			w.report("duplicate: its clean-up ends the request of another client")
		}
	}
}

// releaseByToken ends a hold from outside its session. The holder learns that from its next keepalive.
func (w *world) releaseByToken(h *gate.Hold) {
	run, n := indexOfRun(h.Run), indexOfName(h.Name)
	for _, j := range w.believersIn(h) {
		j.beliefs[n] = belief{}
	}
	w.noteEnd(run, beliefInHold(h), moveCancel)
	op := &gate.Release{Run: h.Run, Gives: []gate.Give{{Name: h.Name, Token: h.Token}}, Unfinished: true}
	w.apply(w.commandFrom(run, sender{id: strangeClient}, op), nil)
	if isHeld(w.table.Peek(), h.Token) {
		w.report("duplicate: a release with the token does not end the hold")
	}
}
