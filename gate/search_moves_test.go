package gate_test

import (
	"fmt"
	"slices"
	"strings"

	"lockd/gate"
)

// A moveKind is one thing that a job, a person or a timer can do. Its value appears in printed paths.
type moveKind string

const (
	moveStart moveKind = "start"
	// moveStartAndFail reaches a kept failure in one move, which leaves more depth for what follows.
	moveStartAndFail moveKind = "start and fail"

	// These act on a job.
	moveSucceed         moveKind = "succeed"
	moveFail            moveKind = "fail"
	moveFailNoKeep      moveKind = "fail with no_keep"
	moveCancel          moveKind = "cancel"
	moveCrash           moveKind = "expire the session"
	moveClose           moveKind = "close the session"
	movePromote         moveKind = "promote"
	movePoll            moveKind = "poll"
	moveRepeat          moveKind = "repeat in the same session"
	moveWithdraw        moveKind = "release without a token"
	moveWithdrawOutside moveKind = "release without a token and a session"
	moveReleaseRun      moveKind = "release the run"
	moveStranger        moveKind = "let another client clean up"

	// These act on a hold.
	moveLift           moveKind = "lift"
	moveBreak          moveKind = "break"
	moveExpireHold     moveKind = "expire hold_for"
	moveReopen         moveKind = "expire the lock delay or window"
	moveExpireDelay    moveKind = "expire only the lock delay"
	moveExpireWindow   moveKind = "expire only the window"
	moveUnblock        moveKind = "break the blocked name"
	moveBreakAgain     moveKind = "repeat the break"
	moveReleaseByToken moveKind = "release from outside with the token"
	moveDowngrade      moveKind = "downgrade to shared"
	moveNarrow         moveKind = "downgrade to node"

	// These act on a name.
	moveFreeze     moveKind = "freeze"
	moveUnfreeze   moveKind = "unfreeze"
	moveResetBuild moveKind = "reset the build number"
)

type move struct {
	kind moveKind
	// jobForm holds only the name, unless the move starts a job or acts on a job.
	jobForm
	run runIndex
	// target is a position in world.jobs or world.holds, depending on kind.
	target int8
	// outer and user belong to a start.
	outer runIndex
	user  userIndex
}

func moveOnJob(kind moveKind, target int, j *job) move {
	return move{kind: kind, jobForm: j.jobForm, run: j.run, target: int8(target)}
}

func moveOnHold(kind moveKind, target int, h *gate.Hold) move {
	return move{kind: kind, jobForm: jobForm{name: indexOfName(h.Name)}, run: indexOfRun(h.Run), target: int8(target)}
}

func moveOnName(kind moveKind, name nameIndex) move {
	return move{kind: kind, jobForm: jobForm{name: name}, run: noRun}
}

func (m move) isStart() bool { return m.kind == moveStart || m.kind == moveStartAndFail }

func (m move) String() string {
	words := []string{string(m.kind) + ":"}
	if m.run != noRun {
		words = append(words, m.run.id())
	}
	for _, want := range m.wants() {
		words = append(words, want.Name.Text+textIf(m.isStart() && want.Scope == gate.Tree, "/**"))
	}
	text := strings.Join(append(words, m.flags()...), " ")
	if !m.isStart() {
		return text
	}
	return text + textIf(m.user == userCI, " as ci") + textIf(m.outer != noRun, " inside "+m.outer.id())
}

// A movePath leads from the empty table to a state.
type movePath []move

func (p movePath) String() string {
	var text strings.Builder
	for i, m := range p {
		fmt.Fprintf(&text, "\n  %d. %v", i+1, m)
	}
	return text.String()
}

// moves returns everything that can happen next within the scope.
func (w *world) moves(s *searchScope) []move {
	return slices.Concat(w.holdMoves(s), w.jobMoves(s), w.freezeMoves(s), w.resetMoves(), w.startMoves(s))
}

func (w *world) holdMoves(s *searchScope) (list []move) {
	for i, h := range w.holds() {
		offer := func(kind moveKind, isPossible bool) {
			if isPossible {
				list = append(list, moveOnHold(kind, i, h))
			}
		}
		if h.Run == "" {
			hasTwoTimers := h.Stopping != nil && h.Window != nil
			offer(moveReopen, true)
			offer(moveExpireDelay, hasTwoTimers)
			offer(moveExpireWindow, hasTwoTimers)
			offer(moveUnblock, s.has(withBreak))
			offer(moveBreakAgain, h.Name == w.lastBreak.Name)
			continue
		}
		offer(moveLift, h.Session.IsZero())
		offer(moveExpireHold, h.HoldFor > 0)
		offer(moveBreak, s.has(withBreak))
		offer(moveReleaseByToken, s.has(withCleanUp) && !h.Session.IsZero())
		offer(moveDowngrade, s.has(withDowngrade) && h.Mode == gate.Exclusive && h.Name.Kind != gate.Key)
		offer(moveNarrow, s.has(withDowngrade) && h.Scope == gate.Tree)
	}
	return list
}

func (w *world) jobMoves(s *searchScope) (list []move) {
	// Without these options, every outcome of a job leaves the same holds behind.
	outcomeMatters := s.has(optKeep | optUntilSuccess | optExtend | optDelay | withCrash)
	for i, j := range w.jobs {
		offer := func(kind moveKind, isPossible bool) {
			if isPossible {
				list = append(list, moveOnJob(kind, i, &j))
			}
		}
		offer(moveStranger, s.has(withCleanUp) && !j.session.IsZero())
		offer(moveReleaseRun, s.has(withCleanUp) && !j.session.IsZero())
		offer(moveRepeat, s.has(withRepeat) && j.opensSession() && (j.isWaiting() || j.hasAllItAskedFor()))
		if j.isWaiting() {
			offer(moveClose, true)
			offer(moveCrash, s.has(withCrash))
			offer(movePoll, s.has(withRepeat))
			offer(moveWithdraw, s.has(withCleanUp))
			offer(moveWithdrawOutside, s.has(withCleanUp))
			offer(movePromote, s.has(withPromote))
			continue
		}
		offer(moveSucceed, true)
		offer(moveFail, outcomeMatters && j.isHolding())
		offer(moveFailNoKeep, outcomeMatters && j.isHolding())
		offer(moveCancel, outcomeMatters && j.isHolding())
		_, hasSession := w.table.Peek().Session(j.session) // a private one ends with a break of its last hold
		offer(moveCrash, (outcomeMatters || j.waitsForJob()) && hasSession)
		offer(moveClose, (outcomeMatters || j.waitsForJob()) && hasSession)
	}
	return list
}

func (w *world) freezeMoves(s *searchScope) (list []move) {
	if !s.has(withFreeze) {
		return nil
	}
	for _, n := range []nameIndex{nameP, nameA} {
		kind := moveFreeze
		if w.frozen[n] {
			kind = moveUnfreeze
		}
		list = append(list, moveOnName(kind, n))
	}
	return list
}

// runUsage sorts the runs by what they are doing.
type runUsage struct {
	holding runSet // with a hold
	active  runSet // with a job
	working runSet // with a leased job that was granted
	taken   runSet // holding, active, or around a job
}

func (w *world) runUsage() (u runUsage) {
	for _, h := range w.holds() {
		u.holding.add(indexOfRun(h.Run))
	}
	for _, j := range w.jobs {
		u.active.add(j.run)
		u.taken |= j.around
		if j.isLeased() && j.isHolding() {
			u.working.add(j.run)
		}
	}
	u.taken |= u.holding | u.active
	return u
}

func (w *world) startMoves(s *searchScope) (list []move) {
	if len(w.jobs) > int(s.runs) {
		return nil
	}
	usage := w.runUsage()
	var fresh runIndex // unused run ids are interchangeable, so the first is enough
	for usage.taken.contains(fresh) {
		fresh++
	}
	users := []userIndex{userOps}
	if s.has(withCI) {
		users = append(users, userCI)
	}
	for run := range s.runs {
		if run != fresh && !(usage.holding | usage.active).contains(run) {
			continue
		}
		for _, user := range users {
			if run != fresh && user != w.users[run] {
				continue
			}
			list = append(list, w.startsLike(move{run: run, user: user, outer: noRun}, s, usage)...)
			for outer := range s.runs {
				if s.has(withNested) && usage.working.contains(outer) && w.users[outer] == user {
					list = append(list, w.startsLike(move{run: run, user: user, outer: outer}, s, usage)...)
				}
			}
		}
	}
	return list
}

// startsLike returns the starts with the run, the user and the outer run of m.
func (w *world) startsLike(m move, s *searchScope, usage runUsage) (list []move) {
	around, locked := w.enclosing(m.outer)
	if around.contains(m.run) {
		return nil
	}
	overlapsOuterLock := func(want gate.Want) bool { return coveredNames(want)&locked != 0 }
	for _, form := range s.forms {
		switch {
		case slices.ContainsFunc(form.wants(), overlapsOuterLock) && !s.has(withInner), // lockctl refuses that
			form.has(optOther) && !usage.active.contains(m.run),
			form.has(optReuse) && w.reusableSession(m.run, form).IsZero(),
			form.has(optExtend) && !usage.holding.contains(m.run),
			!form.has(optExtend) && usage.active.contains(m.run) && !s.has(withSameRun):
			continue
		}
		m.kind, m.jobForm = moveStart, form
		list = append(list, m)
		if form.has(optKeep) {
			m.kind = moveStartAndFail
			list = append(list, m)
		}
	}
	return list
}

// enclosing returns outer with the runs around it, and the names that their holds cover.
func (w *world) enclosing(outer runIndex) (runs runSet, locked nameSet) {
	if outer == noRun {
		return 0, 0
	}
	runs.add(outer)
	for _, j := range w.jobs {
		if j.run == outer {
			runs |= j.around
		}
	}
	for _, h := range w.holds() {
		if runs.contains(indexOfRun(h.Run)) {
			locked |= coveredNames(heldWant(h))
		}
	}
	return runs, locked
}
