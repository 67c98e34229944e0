package gate

import (
	"cmp"
	"time"
)

// A hold can outlast its job (rule 24): because the work has failed, or because the job has asked for that.
// In the entry in which the hold ends, its run gets a persistent one with a new token, so no other run
// comes in between.

// Keep says why a hold outlasts its job. While the hold has a session, it says what the hold is to become.
type Keep struct {
	// For and Reason are the HoldFor and the Reason of the kept hold.
	For    time.Duration
	Reason string
	// Failure is empty if the job has only asked for the hold to stay.
	Failure string
}

// expiryFailure is the failure of a hold that was kept because its session expired.
const expiryFailure = "its session expired"

// IsKept reports whether the hold has outlasted its job.
func (h *Hold) IsKept() bool { return h.Keep != nil && h.isPersistent() }

// IsKeptFailure reports whether the hold is kept because its work has failed.
func (h *Hold) IsKeptFailure() bool { return h.IsKept() && h.Keep.Failure != "" }

// Unrepaired is a kept failure while a retry works on it.
type Unrepaired struct {
	Reason, Failure string
	// Until is when the kept hold was to end, or zero.
	Until Wall
}

// unrepairedOf returns the kept failure that h is or retries, or nil.
func (s *state) unrepairedOf(h *Hold) *Unrepaired {
	if h.IsKeptFailure() && s.has(failureOutlastsRetries) {
		return &Unrepaired{Reason: h.Reason, Failure: h.Keep.Failure, Until: h.EndsAt()}
	}
	return h.Unrepaired
}

// jobEnd says how the work under a hold has ended.
type jobEnd struct {
	// failure is empty unless it counts for KeepOnFailure.
	failure string
	// repairs says that a success or a person ends the hold.
	repairs bool
	// bySession says that the hold's session ends it, or ends.
	bySession bool
}

// keepAfter returns what is to stay of a hold that ends, or nil.
func (t *Table) keepAfter(h *Hold, job jobEnd) *Keep {
	var earlier Unrepaired
	if u := t.unrepairedOf(h); u != nil && !job.repairs {
		earlier = *u
	}
	switch {
	case h.Keep != nil && !h.Session.IsZero() && job.bySession:
		return &Keep{For: h.Keep.For, Reason: h.Keep.Reason, Failure: cmp.Or(job.failure, earlier.Failure)}
	case h.KeepOnFailure > 0 && job.failure != "":
		return &Keep{For: h.KeepOnFailure, Reason: t.keptReason(h, job.failure), Failure: job.failure}
	case earlier.Failure != "":
		return &Keep{For: t.timeUntil(earlier.Until), Reason: earlier.Reason, Failure: earlier.Failure}
	}
	return nil
}

// keepAfterRelease is keepAfter for a release that was sent in session, which may be zero.
func (t *Table) keepAfterRelease(h *Hold, op *Release, session SessionID) *Keep {
	job := jobEnd{repairs: op.Failure == "" && !op.Unfinished, bySession: session == h.Session}
	if !op.NoKeep {
		job.failure = op.Failure
	}
	return t.keepAfter(h, job)
}

// keepAfterSession is keepAfter for a hold whose session is closed or has expired.
func (t *Table) keepAfterSession(h *Hold, end End) *Keep {
	if end == EndExpired {
		return t.keepAfter(h, jobEnd{failure: expiryFailure, bySession: true})
	}
	return t.keepAfter(h, jobEnd{bySession: true})
}

func (s *state) keptReason(h *Hold, failure string) string {
	if h.Reason != "" && s.has(keptHoldKeepsReason) {
		return h.Reason
	}
	return "kept after a failure: " + failure
}

// timeUntil returns the HoldFor of a hold that is to end at a wall time, or with zero never. If that time is
// over, a timer ends the hold at once, so that the clock decides nothing here (rule 11).
func (t *Table) timeUntil(end Wall) time.Duration {
	if end == 0 {
		return 0
	}
	return time.Duration(min(max(1, end-t.now), Wall(MaxHoldFor.Milliseconds()))) * time.Millisecond
}

// keep gives the run of a hold that has just ended a persistent one. That takes the place of the lock
// delay and of the window, so its end is no earlier than theirs could be.
func (t *Table) keep(ended *Hold, keep *Keep, delay time.Duration) {
	h := *ended
	h.Session, h.Request, h.Token, h.At = SessionID{}, 0, t.nextToken(), t.now
	h.Keep, h.Reason = keep, keep.Reason
	h.Unrepaired = nil
	h.Waited = 0
	t.setEnd(&h, keep.lengthAfter(ended, delay), h.Token)
	t.noteService(&h)
	t.putHold(&h)
	t.grantEvent(&h)
}

// lengthAfter returns the HoldFor of the hold that is kept in the place of ended, which would have had that lock delay.
func (k *Keep) lengthAfter(ended *Hold, delay time.Duration) time.Duration {
	switch {
	case k.For == 0:
		return 0
	case ended.Window != nil && ended.HoldFor == 0:
		return max(k.For, delay, ended.Window.Length)
	}
	return max(k.For, delay)
}

// setEnd has a hold, which is not in the table, end after length, or with zero never. timer identifies the
// new timer. It must be a new token, so that an expiry of the former end does nothing if it is on its way.
func (t *Table) setEnd(h *Hold, length time.Duration, timer uint64) {
	if h.Window != nil && (h.HoldFor > 0 || length > 0) {
		t.timer(MinHold, h.Window.Token, 0)
		h.Window = nil
	}
	h.HoldFor = length
	if length > 0 {
		h.Window = &Window{Token: timer, Run: h.Run, Start: t.now, Length: length}
		t.timer(MinHold, timer, length)
	}
}

// extend gives a hold the end that a request asks for, and returns it. The hold keeps its token.
func (t *Table) extend(old *Hold, r *Request) *Hold {
	h := *old
	if reason := cmp.Or(r.Reason, h.Reason); h.Session.IsZero() {
		h.Reason = reason
		t.setEnd(&h, r.HoldFor, t.nextToken())
	} else {
		h.Keep = &Keep{For: r.HoldFor, Reason: reason}
	}
	t.noteService(old)
	t.notePassable(&h)
	t.dropHold(old)
	t.putHold(&h)
	t.event(t.with(eventOf(EventAcquired, &h, cmp.Or(r.Reason, h.Reason)), Details{HoldFor: r.HoldFor, Extended: true}))
	return &h
}

// notHeld returns the names of the claim on which its run has no hold to extend, or nil.
func (c claim) notHeld() (missing []Name) {
	for i, own := range c.own {
		if own == nil || c.leftOver {
			missing = append(missing, c.Wants[i].Name)
		}
	}
	return missing
}
