package sim

import (
	"slices"
	"time"

	"lockd/gate"
)

// This file checks the names that stay closed after a hold: for a lock delay (rule 10), and for the rest
// of a window (rule 20).

// window is the time after a first grant with min_hold.
type window struct {
	start  gate.Wall
	length time.Duration
}

func (x window) end() gate.Wall { return x.start + gate.Wall(x.length.Milliseconds()) }

// left returns what a new leader has to wait, by its wall clock.
func (x window) left(now gate.Wall) time.Duration {
	passed := time.Duration(now-x.start) * time.Millisecond
	return min(max(x.length-passed, 1), x.length)
}

// openWindow notes the window of a first grant, or the end of a hold. token is that of its timer.
func (k *checker) openWindow(h *hold, o *gate.Outcome, token uint64, start gate.Wall, length time.Duration) {
	h.window, k.windows[token] = token, window{start, length}
	if !slices.Contains(o.Timers, gate.Timer{Kind: gate.MinHold, ID: token, After: length}) {
		k.w.fail("window", "token %d of %s gets no window of %v", h.token, h.run, length)
	}
}

// leaveClosed keeps the name of a hold that has ended closed, if the rules say so.
func (k *checker) leaveClosed(h hold, o *gate.Outcome, kind gate.EventKind) {
	blocked := h
	blocked.run, blocked.session, blocked.HoldFor = "", 0, 0
	if h.HoldFor > 0 || !h.isWriter() {
		blocked.window = 0
	}
	if blocked.window != 0 {
		k.w.stats.Windows++
	}
	if blocked.window != 0 && kind == gate.EventBroken {
		k.token++
		blocked.token = k.token
	}
	switch s := k.sessions[h.session]; {
	case kind == gate.EventBroken && k.isAtWork(&h):
		k.awaitHolder(&blocked, h, o)
	case kind != gate.EventReleased && s != nil && s.lockDelay > 0 && h.isWriter():
		blocked.delayed = true
		if !slices.Contains(o.Timers, gate.Timer{Kind: gate.LockDelay, ID: blocked.token, After: s.lockDelay}) {
			k.w.fail("lock delay", "token %d of %s is %v without its lock delay of %v", h.token, h.run, kind, s.lockDelay)
		}
	}
	if blocked.delayed || blocked.window != 0 {
		k.holds = append(k.holds, blocked)
	}
}

// timersEnded notes the lock delays and windows that an expiry ends.
func (k *checker) timersEnded(p *proposal, op *gate.Expire) {
	for i := range k.holds {
		h := &k.holds[i]
		if h.delayed && slices.Contains(op.Delays, h.token) {
			k.checkTimer(p, gate.LockDelay, h.token)
			h.delayed, h.stopping = false, nil
		}
		if h.window != 0 && slices.Contains(op.Windows, h.window) {
			k.checkTimer(p, gate.MinHold, h.window)
			h.window = 0
			k.windowsEnded = append(k.windowsEnded, h.token)
		}
	}
}

// opened checks that a closed name opens because its time is over, or because its window is broken.
func (k *checker) opened(h hold, kind gate.EventKind) {
	switch {
	case kind == gate.EventBroken && h.stopping != nil && h.window != 0: // the break does not shorten the wait
		h.window = 0
		k.holds = append(k.holds, h)
	case kind == gate.EventBroken && h.window != 0:
	case h.window != 0:
		k.w.fail("window", "%v opens within the window of token %d", h.want.Name, h.window)
	case h.delayed:
		k.w.fail("lock delay", "%v opens within the lock delay of token %d", h.want.Name, h.token)
	case h.toKeep != nil:
		isTakenAgain := func(x hold) bool { return x.run == h.toKeep.run && x.want.Name == h.want.Name }
		if !slices.ContainsFunc(k.holds, isTakenAgain) {
			k.keeping = *h.toKeep
			k.w.stats.KeptBroken++
		}
	}
}

// checkNamesOpen checks after an expiry that no name stays closed without a reason.
func (k *checker) checkNamesOpen() {
	k.windowsEnded = k.windowsEnded[:0]
	for i := range k.holds {
		if h := &k.holds[i]; h.run == "" && !h.delayed && h.window == 0 {
			k.w.fail("window", "%v stays closed after the time of token %d", h.want.Name, h.token)
		} else if h.HoldFor > 0 && h.window == 0 {
			k.w.fail("window", "token %d of %s outlasts its end", h.token, h.run)
		}
	}
}
