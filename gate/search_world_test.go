package gate_test

import (
	"cmp"
	"slices"
	"time"

	"lockd/gate"
)

// A world is a lock table with everything that its callers have done and were told. This file plays
// the callers. Prefer arrays for new fields, because fork then copies them.
type world struct {
	table *gate.Table
	level uint32
	now   gate.Wall
	path  movePath
	// found is shared by all worlds of a scope.
	found findings

	// jobs lists the jobs that wait or work.
	jobs   []job
	users  [maxSearchRuns]userIndex
	frozen [nameCount]bool
	// failed marks the failures that the table must keep.
	failed [maxSearchRuns][nameCount]bool
	// fences holds the highest fencing tokens that the storage behind each name has seen.
	fences  [nameCount]slotTokens
	records [nameCount]gate.TrackRecord
	// builds holds the highest build number that a job was granted since the last reset.
	builds [nameCount]uint64
	// minHolds holds what broken jobs have left blocked, with the tokens of their windows (rule 20).
	minHolds beliefs
	// lastBreak is the hold that was broken last, or zero.
	lastBreak belief
	damage    [nameCount]damage

	// askedAgain is set from when a waiting run starts another job until the queue is empty.
	askedAgain bool
	// hasChangedThrough is set once a job has taken a hold from a job of its run that passed other names.
	hasChangedThrough bool
	// isPruned is set when the search cannot follow the jobs' beliefs, as when two commands share a session.
	isPruned bool
}

func newWorld(level uint32, found findings) *world {
	w := &world{table: gate.New(), level: level, now: 1000, found: found}
	w.table.Apply(&gate.Command{Op: &gate.RaiseLevel{Level: level}}, 1)
	w.table.SetPolicy(breakers{searchUsers[userOps]: ""}, 1)
	for _, name := range searchNames[:referenceCount] {
		w.operate(&gate.SetResource{Resource: gate.Resource{Name: name}})
	}
	return w
}

func (w *world) fork() *world {
	child := *w
	child.table = w.table.Fork()
	child.jobs = slices.Clone(w.jobs)
	return &child
}

func (w *world) holds() []*gate.Hold { return slices.Collect(w.table.Peek().AllHolds()) }

func (w *world) holdOf(run runIndex, n nameIndex) *gate.Hold {
	return w.table.Peek().HoldOf(gate.Owner{User: searchUsers[w.users[run]], Run: run.id()}, searchNames[n])
}

// do makes a move, and checks the state that results.
func (w *world) do(m move) {
	w.now += 10
	w.path = slices.Concat(w.path, movePath{m}) // other worlds share the old path
	name := searchNames[m.name]
	switch m.kind {
	case moveStart:
		w.start(m)
	case moveStartAndFail:
		w.startAndFail(m)
	case moveSucceed, moveFail, moveFailNoKeep, moveCancel, moveCrash, moveClose:
		w.finish(&w.jobs[m.target], m.kind)
	case movePromote:
		w.operate(&gate.Promote{Name: name, Request: w.jobs[m.target].request, Reason: "r"})
	case moveLift, moveBreak, moveExpireHold:
		w.removeHold(m)
	case moveReopen, moveExpireDelay, moveExpireWindow:
		w.reopen(w.holds()[m.target], m.kind)
	case moveUnblock:
		w.unblock(w.holds()[m.target])
	case moveBreakAgain:
		w.operate(&gate.Break{Name: w.lastBreak.Name, Token: w.lastBreak.token})
	case movePoll, moveRepeat:
		w.repeat(&w.jobs[m.target], m.kind)
	case moveWithdraw, moveWithdrawOutside, moveReleaseRun:
		w.cleanUp(&w.jobs[m.target], m.kind)
	case moveStranger:
		w.cleanUpAsStranger(&w.jobs[m.target])
	case moveReleaseByToken:
		w.releaseByToken(w.holds()[m.target])
	case moveDowngrade, moveNarrow:
		w.downgrade(m)
	case moveFreeze:
		w.frozen[m.name] = true
		w.operate(&gate.SetFreeze{Name: name, ID: "f", Reason: "r", For: time.Hour})
	case moveUnfreeze:
		w.frozen[m.name] = false
		w.operate(&gate.Unfreeze{Name: name})
	case moveResetBuild:
		w.builds[m.name] = 0
		w.operate(&gate.ResetBuildNumber{Name: name})
	default:
		panic("the search cannot make the move " + m.kind)
	}
	w.jobs = slices.DeleteFunc(w.jobs, func(j job) bool { return !j.isAlive() })
	w.askedAgain = w.askedAgain && w.table.Peek().Size().Requests > 0
	if !w.isPruned {
		w.checkState()
	}
}

func (w *world) operate(op gate.Op) { w.send(userOps, gate.SessionID{}, op) }

func (w *world) expire(op *gate.Expire) { w.apply(&gate.Command{Op: op}, nil) }

func (w *world) send(user userIndex, session gate.SessionID, op gate.Op) gate.Result {
	return w.apply(&gate.Command{Caller: gate.Caller{User: searchUsers[user]}, Session: session, Op: op}, nil)
}

// apply sends a command and delivers all responses. asker is the job whose acquire it is, or nil.
func (w *world) apply(cmd *gate.Command, asker *job) gate.Result {
	out := w.table.Apply(cmd, w.now)
	var told []*job
	if asker != nil {
		w.deliver(asker, out.Result)
		told = append(told, asker)
	}
	for _, ended := range out.EndedRequests {
		for i := range w.jobs {
			j := &w.jobs[i]
			if j.request != ended.Request {
				continue
			}
			if asker != nil && asker.run == j.run && !j.isGuardedFrom(asker) && isSameGrant(ended.Result, out.Result) {
				j.request = 0 // its repeat got the grant
			} else {
				w.deliver(j, ended.Result)
				told = append(told, j)
			}
		}
	}
	for _, j := range told {
		w.dropMovedBeliefs(j)
	}
	if tasks := slices.Collect(w.table.Peek().AllTasks()); len(tasks) > 0 {
		w.expire(&gate.Expire{}) // another entry lets the table finish its tasks
	}
	return out.Result
}

func isSameGrant(a, b gate.Result) bool {
	return a.Code == gate.Acquired && b.Code == gate.Acquired && a.Grants[0].Token == b.Grants[0].Token
}

func (w *world) deliver(j *job, result gate.Result) {
	atOnce := !j.isWaiting()
	j.request = 0
	switch result.Code {
	case gate.Queued:
		j.request = result.Request
		j.session = cmp.Or(j.session, result.Session)
	case gate.Superseded:
		w.checkSuperseded(j, result)
		if result.Request != 0 { // the node confirms that it has told the caller (removal.go)
			receipt := j.acquire()
			receipt.Resume = result.Request
			w.send(w.users[j.run], gate.SessionID{}, receipt)
		}
	case gate.Acquired:
		w.checkBuild(j)
		if j.has(optTTL) {
			j.session = result.Session
		}
		// The checks come first, so that one name of a grant does not excuse another.
		for _, grant := range result.Grants {
			w.checkGrant(j, grant, result.Reentrant)
		}
		for _, grant := range result.Grants {
			w.believe(j, beliefIn(grant))
		}
		w.checkLease(j, atOnce)
	}
}

// believe records a grant. A leased job fences its run's earlier job, and any other job only
// strengthens the hold under it (rule 3). Neither may happen to the job of another client (rule 32).
func (w *world) believe(j *job, b belief) {
	n := indexOfName(b.Name)
	if !j.isPerson() {
		j.beliefs[n] = b
	}
	for i := range w.jobs {
		earlier := &w.jobs[i]
		if earlier == j || earlier.run != j.run || earlier.beliefs[n].token == 0 || earlier.isGuardedFrom(j) {
			continue
		}
		if j.isLeased() {
			earlier.beliefs[n] = belief{}
			w.hasChangedThrough = w.hasChangedThrough || earlier.through != j.through
		} else {
			earlier.beliefs[n] = b
			j.beliefs[n] = belief{}
		}
	}
}

// dropMovedBeliefs leaves a grant to the last of its request's callers, whose session holds it.
func (w *world) dropMovedBeliefs(j *job) {
	for n := range j.held {
		if j.isLeased() && w.holdOf(j.run, n).Session != j.session {
			j.beliefs[n] = belief{}
		}
	}
}

func (w *world) start(m move) *job {
	w.users[m.run] = m.user
	hadAskedAgain := w.askedAgain
	if slices.ContainsFunc(w.jobs, func(j job) bool { return j.run == m.run && w.isQueued(&j) }) {
		w.askedAgain = true
	}
	w.jobs = append(w.jobs, job{jobForm: m.jobForm, run: m.run, outer: m.outer, through: m.namedThrough()})
	j := &w.jobs[len(w.jobs)-1]
	j.seq = uint64(len(w.path))
	w.inherit(j)
	if j.has(optReuse) {
		j.session = w.reusableSession(m.run, m.jobForm)
	} else if j.opensSession() {
		open := &gate.OpenSession{TTL: time.Hour, Nonce: 5}
		if j.has(optDelay) {
			open.LockDelay = time.Second
		}
		j.session = w.apply(w.commandFrom(m.run, sender{id: j.clientID()}, open), nil).Session
	}
	result := w.apply(w.acquireOf(j), j)
	if result.Code == gate.Queued {
		w.join(j, result.Request)
	}
	if result.SameRun { // a duplicate changes nothing for the waiting request
		w.askedAgain = hadAskedAgain
	}
	w.checkStart(j, result)
	return j
}

// inherit finds the runs around a new job, and the names that they let it pass (rule 28).
func (w *world) inherit(j *job) {
	outer := j.outer
	for outer != noRun && outer != j.run && !j.around.contains(outer) {
		j.around.add(outer)
		var further []runIndex
		for _, other := range w.jobs {
			if other.run != outer || !other.isHolding() || !other.isLeased() {
				continue
			}
			j.through |= other.through
			if other.outer != noRun {
				further = append(further, other.outer)
			}
		}
		if len(further) == 0 {
			return
		}
		outer = slices.Max(further)
	}
}

// join lets j replace an earlier caller of the same request, because one caller is enough. The
// request keeps the nesting with which it arrived (rule 28).
func (w *world) join(j *job, request uint64) {
	for i := range w.jobs {
		earlier := &w.jobs[i]
		if earlier == j || earlier.request != request {
			continue
		}
		if earlier.isGuardedFrom(j) {
			w.report("duplicate: two clients wait for the same grant")
		}
		earlier.request, earlier.session = 0, gate.SessionID{}
		j.hasJoined = true
		j.outer, j.around, j.through = earlier.outer, earlier.around, earlier.through
		if earlier.isLeased() && !j.isLeased() {
			w.isPruned = true // the job would run in a person's session
		}
	}
}

func (w *world) startAndFail(m move) {
	j := w.start(m)
	if j.isHolding() && !w.isPruned {
		w.checkState()
		w.now++
		w.finish(j, moveFail)
	}
}

// finish lets a job stop working or waiting.
func (w *world) finish(live *job, how moveKind) {
	if live.waitsForJob() && how != moveCrash && how != moveClose {
		w.letGo(live)
	}
	j := *live
	live.beliefs, live.stopping, live.request = beliefs{}, beliefs{}, 0
	var verdicts [nameCount]gate.Verdict
	for n := range j.held {
		verdicts[n] = w.dueVerdict(&j, n, how)
		w.failed[j.run][n] = w.mustKeepFailure(&j, n, how)
		w.noteEnd(j.run, j.beliefs[n], how)
	}
	if how == moveCrash || how == moveClose {
		w.pruneIfInUse(j.session)
	}
	switch how {
	case moveCrash:
		const afterAllCommands = 1 << 40
		w.expire(&gate.Expire{Seen: afterAllCommands, Sessions: []uint64{j.session.Number}})
	case moveClose:
		w.send(w.users[j.run], j.session, &gate.CloseSession{})
	default:
		w.release(&j, how)
	}
	if w.isPruned {
		return
	}
	for n := range j.held {
		verdict := w.checkSpan(&j, n, verdicts[n])
		if n == nameKey { // only a resource has a track record
			continue
		}
		switch verdict {
		case gate.Succeeded:
			w.records[n] = gate.TrackRecord{SucceededAt: w.now}
		case gate.Failed:
			w.records[n].Failures++
		}
	}
}

// pruneIfInUse handles a session that has served two commands of a run.
func (w *world) pruneIfInUse(session gate.SessionID) {
	if slices.ContainsFunc(w.jobs, func(j job) bool { return j.session == session && (j.isHolding() || j.waitsForJob()) }) {
		w.isPruned = true
	}
}

func (w *world) release(j *job, how moveKind) {
	if !j.isHolding() {
		return
	}
	op := &gate.Release{Run: j.run.id(), NoKeep: how == moveFailNoKeep, Unfinished: how == moveCancel}
	if how == moveFail || how == moveFailNoKeep {
		op.Failure = "x"
	}
	for _, b := range j.held {
		op.Gives = append(op.Gives, gate.Give{Name: b.Name, Token: b.token})
	}
	result := w.send(w.users[j.run], j.session, op)
	if result.Code != gate.Released {
		w.report(findingLostLock)
	}
}

// believersIn returns the jobs that rely on a hold.
func (w *world) believersIn(h *gate.Hold) (list []*job) {
	for i := range w.jobs {
		if w.jobs[i].beliefs[indexOfName(h.Name)].token == h.Token {
			list = append(list, &w.jobs[i])
		}
	}
	return list
}

func (w *world) removeHold(m move) {
	h := w.holds()[m.target]
	for _, j := range w.believersIn(h) {
		if m.kind == moveExpireHold && w.failed[m.run][m.name] {
			w.report("exclusion: the kept hold runs out under its retry" + j.noSessionNote())
		}
		if m.kind == moveBreak && j.isLeased() {
			j.stopping[m.name] = j.beliefs[m.name]
		}
		j.beliefs[m.name] = belief{}
	}
	isBrokenJobKept := m.kind == moveBreak && !h.IsKept() && (h.KeepOnFailure > 0 || w.failed[m.run][m.name])
	w.failed[m.run][m.name] = w.failed[m.run][m.name] || isBrokenJobKept
	w.noteEnd(m.run, beliefInHold(h), m.kind)
	if m.kind == moveBreak {
		w.noteBreak(h, isBrokenJobKept)
	}
	isRetryOutOfTime := m.kind == moveExpireHold && !h.IsKept() // its failure is kept again
	w.failed[m.run][m.name] = w.failed[m.run][m.name] && isRetryOutOfTime || isBrokenJobKept
	if m.kind == moveExpireHold {
		w.expire(&gate.Expire{Windows: []uint64{h.Window.Token}})
	} else {
		w.operate(&gate.Break{Name: h.Name, Token: h.Token, Lift: m.kind == moveLift})
	}
	if m.kind == moveBreak && h.UntilSuccess && h.Window != nil && w.isBlockedBy(h.Window) {
		w.report("min_hold: a break blocks the name in spite of until_success")
	}
}

func (w *world) reopen(blocked *gate.Hold, how moveKind) {
	op := &gate.Expire{}
	if how != moveExpireWindow {
		op.Delays = []uint64{blocked.Token}
		w.stopWaitingFor(blocked)
	}
	if how != moveExpireDelay && blocked.Window != nil {
		op.Windows = []uint64{blocked.Window.Token}
		w.forgetMinHold(blocked)
	}
	w.expire(op)
}

func (w *world) downgrade(m move) {
	h := w.holds()[m.target]
	weaker := heldWant(h)
	if m.kind == moveDowngrade {
		weaker.Mode = gate.Shared
		if d := &w.damage[m.name]; d.exists {
			d.downgraded.add(m.run)
		}
	} else {
		weaker.Scope = gate.Node
	}
	for _, j := range w.believersIn(h) {
		j.beliefs[m.name].Want = weaker
	}
	op := &gate.Downgrade{Run: h.Run, Name: h.Name, Mode: weaker.Mode, Scope: weaker.Scope}
	w.send(w.users[m.run], gate.SessionID{}, op)
}
