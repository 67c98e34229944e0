package gate

import "time"

// A hold that ends can leave its name closed: for its session's lock delay (rule 10), and for the rest of
// its window (rule 20). It then stays as a hold of no run, which is in the way of every run. Each of the two
// has a timer at the leader, and the name opens with the last. The hold counts for its user's share until then.

// Window is the time after a first grant in which no other run gets what was granted. If the hold has a
// HoldFor, it is that time instead: the hold ends with it, and leaves nothing closed (rule 22).
type Window struct {
	// Token, Run and Start are those of the first grant, or of the command that has set the end (setEnd).
	Token  uint64
	Run    string
	Start  Wall
	Length time.Duration
}

// End returns when the window is over, by the cluster's clock.
func (w *Window) End() Wall { return w.Start + Wall(w.Length.Milliseconds()) }

// EndsAt returns when the hold ends by itself, or zero.
func (h *Hold) EndsAt() Wall {
	if h.HoldFor == 0 || h.Window == nil {
		return 0
	}
	return h.Window.End()
}

// timer returns the timer of a leader that begins at now. A clock that is behind adds at most Length.
func (w *Window) timer(now Wall) Timer {
	passed := time.Duration(min(max(now, w.Start), w.End()+1)-w.Start) * time.Millisecond
	return Timer{Kind: MinHold, ID: w.Token, After: max(1, w.Length-passed)}
}

// leaveClosed keeps the name of an ended hold closed, if its window, the lock delay or a job that is still stopping
// requires that.
func (t *Table) leaveClosed(h *Hold, end End, delay time.Duration) {
	excludes, window := h.Mode == Exclusive || h.Limit > 0, h.Window
	isBroken := end == EndBroken
	cancelsWindow := isBroken && !t.has(breaksKeepWindow)
	if window != nil && (!excludes || cancelsWindow || h.HoldFor > 0) {
		t.timer(MinHold, window.Token, 0)
		window = nil
	}
	if !excludes {
		delay = 0
	}
	var stopping *Stopping
	if isBroken {
		stopping = t.stoppingOf(h, delay)
	}
	if stopping != nil {
		delay = MaxStopping
	}
	if delay == 0 && window == nil {
		return
	}
	closed := *h
	closed.Run, closed.Session, closed.Request = "", SessionID{}, 0
	closed.Unrepaired = nil
	closed.Ended, closed.Delay, closed.Window = end, delay, window
	closed.Stopping = stopping
	if isBroken && window != nil { // a repeat of the break must not unblock the name
		closed.Token = t.nextToken()
	}
	t.putHold(&closed)
	if delay > 0 {
		t.timer(LockDelay, closed.Token, delay)
	}
}

// endLockDelay is endTimer for a lock delay, which may be that of a thaw.
func (t *Table) endLockDelay(token uint64) bool {
	if token == wholeTable {
		return t.finishThaw()
	}
	return t.endTimer(LockDelay, token)
}

// endWindow is endTimer for a window, which may be that of a freeze.
func (t *Table) endWindow(token uint64) bool {
	if ended := t.expireFreeze(token); ended {
		return true
	}
	return t.endTimer(MinHold, token)
}

// endTimer ends the lock delay or the window with that token, and opens the name if nothing
// else keeps it closed. It returns false if there is none.
func (t *Table) endTimer(kind TimerKind, token uint64) bool {
	index := &t.lockDelays
	if kind == MinHold {
		index = &t.windows
	}
	h, found := index.Get(token)
	if !found {
		return false
	}
	if h.IsToBeKept() {
		t.woken.stopped = append(t.woken.stopped, token)
		return true
	}
	if h.HoldFor > 0 {
		how := holdEnd{end: EndReleased, isTimedOut: true}
		if h.Keep != nil { // no person has dealt with the failure, so the next holder is told
			how.failure = h.Keep.Failure
		}
		if h.Unrepaired != nil { // a retry has run out of time
			how.failure, how.keep = h.Unrepaired.Failure, t.keepAfter(h, jobEnd{})
		}
		t.endHold(h, how)
		return true
	}
	t.dropHold(h)
	t.timer(kind, token, 0)
	next := *h
	if kind == MinHold {
		next.Window = nil
	} else {
		next.Delay, next.Stopping = 0, nil
	}
	if h.Stopping != nil {
		t.noteRun(h.worker())
	}
	if next.isClosed() && next.Delay == 0 && next.Window == nil {
		t.holdEvent(EventReleased, h, h.Reason)
		t.free(h.strength())
	} else {
		t.putHold(&next)
	}
	return true
}

// IsUnblocking reports whether the ending comes from breakWindow. Its hold had already ended before the break.
func (e *Ending) IsUnblocking() bool { return e.Ended != 0 }

// breakWindow opens a name that a window keeps closed, unless a job is still stopping there. The list of breaks has
// it, but the name's history does not: the next holder is told how the last one has really ended.
func (t *Table) breakWindow(h *Hold, by *Breaker) Result {
	t.dropHold(h)
	t.timer(MinHold, h.Window.Token, 0)
	if h.Stopping == nil {
		t.timer(LockDelay, h.Token, 0)
		t.free(h.strength())
	} else {
		rest := *h
		rest.Window = nil
		t.putHold(&rest)
	}
	t.holdEvent(EventBroken, h, by.Reason)
	former := *h
	former.Run = h.Window.Run
	former.setSum()
	t.archiveBrokenWindow(&former, by)
	t.counters.Ending++
	t.putBreak(&Ending{Hold: &former, End: EndBroken, Order: t.counters.Ending, EndedAt: t.now, By: by})
	return Result{Code: Broken, Run: former.Run, Grants: []Grant{grantOf(h)}}
}
