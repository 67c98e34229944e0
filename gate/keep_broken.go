package gate

import (
	"slices"
	"time"
)

// A broken job leaves its work half done, so its hold is kept as after a failure (rule 24). But the job may still be
// running, and a kept hold lets its retry and hotfixes in. So the name is first closed like after any break
// (stopping.go), and the closed hold becomes the kept one when the job has let go.

// breakFailure is the failure of a hold that is kept because it was broken.
const breakFailure = "it was broken"

// keepAfterBreak is keepAfter for a hold that is broken. No job runs under a kept hold, so its break ends it.
func (t *Table) keepAfterBreak(h *Hold) *Keep {
	if h.IsKept() || !t.has(breaksKeepHolds) {
		return nil
	}
	return t.keepAfter(h, jobEnd{failure: breakFailure})
}

// IsToBeKept reports whether the hold was broken, and will be kept when its job has let go.
func (h *Hold) IsToBeKept() bool { return h.Stopping != nil && h.Keep != nil && h.Keep.Failure != "" }

// keepWhenStopped is keep for a hold in a live session that has just been broken.
func (t *Table) keepWhenStopped(h *Hold, keep *Keep, delay time.Duration) {
	if h.Window != nil {
		t.timer(MinHold, h.Window.Token, 0)
	}
	closed := *h
	closed.Run, closed.Session, closed.Request = "", SessionID{}, 0
	closed.Ended, closed.Delay, closed.Window, closed.Unrepaired = EndBroken, MaxStopping, nil, nil
	closed.Stopping = &Stopping{Run: h.Run, Session: h.Session, Token: h.Token}
	closed.Keep = &Keep{For: keep.lengthAfter(h, delay), Reason: keep.Reason, Failure: keep.Failure}
	t.putHold(&closed)
	t.timer(LockDelay, closed.Token, MaxStopping)
}

// keepStopped keeps the holds whose jobs have let go. That is left until the command is done: the release with which a
// job lets go would otherwise end the kept hold.
func (t *Table) keepStopped() {
	slices.Sort(t.woken.stopped)
	var runs []Owner
	for _, token := range slices.Compact(t.woken.stopped) {
		closed, _ := t.lockDelays.Get(token)
		run := closed.worker()
		t.dropHold(closed)
		t.timer(LockDelay, token, 0)
		t.holdEvent(EventReleased, closed, closed.Reason)
		t.free(closed.strength())
		t.noteRun(run)
		if t.holdOf(run, closed.Name) != nil { // it has taken another slot meanwhile
			continue
		}
		h := *closed
		h.Run, h.Ended, h.Delay, h.Stopping = run.Run, 0, 0, nil
		t.keep(&h, closed.Keep, 0)
		t.refuseOtherLimit(&h)
		if !slices.Contains(runs, run) {
			runs = append(runs, run)
		}
	}
	t.woken.stopped = t.woken.stopped[:0]
	for _, run := range runs {
		if r := t.requestOf(run); r != nil {
			t.budget.chargeRequest(r)
			t.lineUpAgain(r)
		}
	}
}

// refuseOtherLimit ends a retry that waits for the name of the kept hold h, if h rules out its limit.
func (t *Table) refuseOtherLimit(h *Hold) {
	r := t.requestOf(h.Owner())
	if r == nil || !t.awaits(r, h.Name) {
		return
	}
	asked := Acquire{Limit: r.Limit, Wants: r.Wants}
	if limit, _ := t.limitFor(r.Owner(), &Command{Session: r.Session}, &asked, []Want{h.strength()}); limit != r.Limit {
		t.refuseWaiting(r, Result{Code: LimitMismatch, Run: r.Run, Limit: limit})
	}
}
