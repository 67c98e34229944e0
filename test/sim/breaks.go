package sim

import (
	"slices"
	"time"

	"lockd/gate"
)

// This file has holders that need time to stop, and checks that a break waits for them (rule 33). It also checks what
// the next holder is told (rule 34).

// maxStopping is the longest time for which a break waits for the holder.
const maxStopping = 10 * time.Second

// work keeps h for a while, and then reads whether it was broken. If so, the worker needs time to stop, and lets go
// afterwards.
func (x *worker) work(h *clientHold) {
	c, generation := x.client, x.generation
	after := func(limit time.Duration, do func()) {
		c.after(x.rng.between(0, limit), func() {
			if x.generation == generation {
				do()
			}
		})
	}
	after(300*time.Millisecond, func() {
		x.readName(h.want.Name, func(lock gate.Lock) {
			if slices.ContainsFunc(lock.Holders, func(held gate.Hold) bool { return held.Token == h.token }) {
				x.proceed()
				return
			}
			x.generation++
			generation = x.generation
			limit := [...]time.Duration{time.Second, 2 * maxStopping}[x.rng.weighted(9, 1)]
			after(limit, func() { x.release([]*clientHold{h}) })
		})
	})
}

// worksUnder reports whether a client relies on a hold, or is still stopping after a break that must wait for it.
func (k *checker) worksUnder(h *clientHold) bool {
	if k.reliesOn(h) {
		return true
	}
	token := h.token
	for token != 0 && !k.revoked[token] {
		token = k.replacedBy[token]
	}
	return !h.over && k.w.now < k.stoppingUntil[token]
}

// awaitHolder checks that the name of a broken hold stays blocked for its holder. blocked is what the hold leaves.
func (k *checker) awaitHolder(blocked *hold, broken hold, o *gate.Outcome) {
	if !slices.Contains(o.Timers, gate.Timer{Kind: gate.LockDelay, ID: blocked.token, After: maxStopping}) {
		k.w.fail("break", "the break of token %d of %s does not wait for it: %v", broken.token, broken.run, o.Timers)
	}
	blocked.delayed = true
	session := k.sessions[broken.session]
	blocked.stopping = &stopping{hold: broken, lockDelay: session.lockDelay, isPrivate: session.private}
	fastestClock := time.Duration(million + k.w.params.drift)
	k.stoppingUntil[broken.token] = k.w.now + maxStopping*million/fastestClock
}

// keepLater blocks the name of a broken job, whose hold must be kept when it has let go (rule 24).
func (k *checker) keepLater(kept hold, o *gate.Outcome) {
	kept.window = 0
	blocked := kept
	blocked.run, blocked.session, blocked.toKeep = "", 0, &kept
	k.awaitHolder(&blocked, kept, o)
	blocked.stopping.lockDelay = 0 // the kept hold lasts that long
	k.holds = append(k.holds, blocked)
}

// stopping is a broken hold whose holder has not let go.
type stopping struct {
	hold
	lockDelay time.Duration
	// isPrivate says that its session was a private one, which may have ended with the break.
	isPrivate bool
}

// holdersLetGo checks that a command ends the wait for a holder if, and only if, that holder lets go.
func (k *checker) holdersLetGo(p *proposal, o *gate.Outcome, isRepeat bool) {
	for i := range k.holds {
		h := &k.holds[i]
		if h.stopping == nil {
			continue
		}
		may, must := k.letsGo(p.cmd, o, h.stopping, isRepeat)
		at := slices.IndexFunc(o.Timers, func(t gate.Timer) bool { return t.Kind == gate.LockDelay && t.ID == h.token })
		if at < 0 {
			if must {
				k.w.fail("break", "%v stays blocked after %s has let go", h.want.Name, h.stopping.run)
			}
			continue
		}
		if !may {
			k.w.fail("break", "%s ends the wait for %s at %v", commandText(p.cmd), h.stopping.run, h.want.Name)
		}
		var delay time.Duration
		if h.isWriter() {
			delay = h.stopping.lockDelay
		}
		if o.Timers[at].After != delay {
			k.w.fail("lock delay", "token %d gets a lock delay of %v instead of %v", h.token, o.Timers[at].After, delay)
		}
		if isFromOutside(p.cmd, &h.stopping.hold) {
			delete(k.stoppingUntil, h.stopping.token)
		}
		h.delayed, h.stopping = delay > 0, nil
		k.w.stats.LetGo++
	}
}

// letsGo reports whether a command may end the wait for a broken hold, and whether it must. A large session ends over
// several entries, and a release of several names might have failed for another of them.
func (k *checker) letsGo(cmd *gate.Command, o *gate.Outcome, broken *stopping, isRepeat bool) (may, must bool) {
	hasEvent := func(kind gate.EventKind) bool {
		return slices.ContainsFunc(o.Events, func(ev gate.Event) bool {
			return ev.Kind == kind && ev.Session.Number == broken.session
		})
	}
	if k.hasExpired(broken.session) {
		return true, hasEvent(gate.EventSessionEnded)
	}
	isOwn := !k.isElsewhere(broken.session, k.senderOf(cmd.Session.Number, cmd.ClientID))
	if broken.isPrivate {
		isOwn = cmd.Session.IsZero() || cmd.Session.Number == broken.session
	}
	switch op := cmd.Op.(type) {
	case *gate.CloseSession:
		may = cmd.Session.Number == broken.session
		return may, may && hasEvent(gate.EventSessionClosed)
	case *gate.Release:
		may = !isRepeat && releases(cmd, &broken.hold, isOwn)
		isApplied := o.Result.Code == gate.NotHeld || o.Result.Code == gate.Released
		return may, may && isApplied && len(op.Gives) == 1
	}
	may = !isRepeat && releases(cmd, &broken.hold, isOwn)
	return may, may && o.Result.Code == gate.RunReleased && !k.isAtWorkElsewhere(broken.run, cmd)
}

// isAtWorkElsewhere reports whether a run holds or is queued at another client than that of cmd. The release of the
// whole run then only withdraws a deferred request.
func (k *checker) isAtWorkElsewhere(run string, cmd *gate.Command) bool {
	from := k.senderOf(cmd.Session.Number, cmd.ClientID)
	if q := k.queuedRequest(run); q != nil && k.isElsewhere(q.session, from) {
		return true
	}
	return slices.ContainsFunc(k.holds, func(h hold) bool { return h.run == run && k.isElsewhere(h.session, from) })
}

// isFromOutside reports whether a command may release a hold without the knowledge of the worker that has it.
func isFromOutside(cmd *gate.Command, h *hold) bool {
	switch op := cmd.Op.(type) {
	case *gate.ReleaseRun:
		return true
	case *gate.Release:
		return cmd.Session.Number != h.session && slices.Contains(op.Gives, gate.Give{Name: h.want.Name})
	}
	return false
}

func (h *hold) isWriter() bool { return h.want.Mode == gate.Exclusive || h.limit > 0 }

// countsAsWriter includes a downgraded writer that may have repaired what an earlier one left.
func (h *hold) countsAsWriter() bool { return h.isWriter() || h.wasWriter }

// badEndings has the tokens of the holds of one name that have ended badly, or zero.
type badEndings struct {
	// last is that of the name's last hold, and writer that of the last writer, unless another one has finished.
	last, writer uint64
}

// noteEnding notes how a hold has ended.
func (k *checker) noteEnding(cmd *gate.Command, h *hold, kind gate.EventKind) {
	isBad, hasFinished := kind != gate.EventReleased, false
	switch op := cmd.Op.(type) {
	case *gate.Release:
		isBad, hasFinished = isBad || op.Failure != "", true
	case *gate.ReleaseRun, *gate.Break:
		hasFinished = true
	case *gate.CloseSession:
		isBad = isBad || h.hasFailed // the retry has not repaired the failure (rule 24)
	case *gate.Expire:
		isBad = isBad || h.hasFailed // nor has anything else
	}
	bad := k.badEndings[h.want.Name]
	bad.last = 0
	switch {
	case isBad && h.countsAsWriter():
		bad = badEndings{last: h.token, writer: h.token}
	case isBad:
		bad.last = h.token
	case hasFinished && h.countsAsWriter():
		bad.writer = 0
	}
	k.badEndings[h.want.Name] = bad
}

// checkTold checks what a first grant says about the earlier holders of its name.
func (k *checker) checkTold(h *hold, result *gate.Result) {
	i := slices.IndexFunc(result.Grants, func(g gate.Grant) bool { return g.Token == h.token })
	if i < 0 {
		return // assignSlot reports that
	}
	var told []uint64
	for _, ending := range []*gate.Ending{result.Grants[i].Previous, result.Grants[i].Failed} {
		if ending != nil {
			told = append(told, ending.Token)
		}
	}
	bad := k.badEndings[h.want.Name]
	isRight := len(told) == 0
	if bad.writer != 0 {
		isRight = slices.Contains(told, bad.writer)
	} else if bad.last != 0 {
		isRight = slices.Contains(told, bad.last)
	}
	if !isRight {
		k.w.fail("previous", "token %d on %v is told of the tokens %v instead of %+v", h.token, h.want.Name, told, bad)
	}
	if bad.writer != 0 && bad.last == 0 {
		k.w.stats.ToldLater++
	}
}
