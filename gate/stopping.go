package gate

import (
	"cmp"
	"time"

	"lockd/gate/internal/cowtree"
)

// A job learns of a break a moment later, and then needs time to stop. So the broken hold keeps its name closed
// until the job has let go, for MaxStopping at most (rule 33). That time is the closed hold's Delay.

// Stopping says which job may still be working under a hold that was broken.
type Stopping struct {
	// Run, Session and Token are those of the hold.
	Run     string
	Session SessionID
	Token   uint64
	// LockDelay follows when the job has let go.
	LockDelay time.Duration
}

func (h *Hold) stoppingKey() sessionKey { return sessionKey{h.Stopping.Session.Number, h.Token} }

// worker returns the run that holds h, or that is still stopping under it.
func (h *Hold) worker() Owner {
	if h.Stopping != nil {
		return Owner{h.User, h.Stopping.Run}
	}
	return h.Owner()
}

var stoppingOfSession = &cowtree.Order[sessionKey, *Hold]{
	Rank:    func(k sessionKey) uint64 { return k.session },
	Compare: func(h *Hold, k sessionKey) int { return cmp.Compare(h.Token, k.number) },
}

// stoppingOf returns what a break of h must wait for, or nil. A lock delay of MaxStopping or more outlasts that.
func (s *state) stoppingOf(h *Hold, lockDelay time.Duration) *Stopping {
	if !s.has(breaksWaitForHolder) || lockDelay >= MaxStopping || s.session(h.Session) == nil {
		return nil
	}
	return &Stopping{Run: h.Run, Session: h.Session, Token: h.Token, LockDelay: lockDelay}
}

// stoppingElsewhere returns the broken holds under which another client of the run may still be working. They keep
// its duplicates out, which could otherwise start on another slot or device. It looks at the table's first MaxListed.
func (s *state) stoppingElsewhere(from sender, run Owner) []*Hold {
	if s.stopping.Len() == 0 {
		return nil
	}
	var found []*Hold
	for _, h := range first(MaxListed, s.stopping.All) {
		if h.worker() == run && s.isElsewhere(from, h.Stopping.Session) && !s.session(h.Stopping.Session).Private {
			found = append(found, h)
		}
	}
	return found
}

// letGoOfNames stops waiting for the job that has sent a release, at each name of the release.
func (t *Table) letGoOfNames(from sender, op *Release) {
	if t.stopping.Len() == 0 || op.Withdraw {
		return
	}
	for _, g := range op.Gives {
		var found []*Hold
		looks := 0
		t.holds[g.Name.Kind].at(g.Name.Text, func(h *Hold) bool {
			if t.isLetGoBy(h, from, Owner{t.caller.User, op.Run}, g.Token) {
				found = append(found, h)
			}
			looks++
			return looks < MaxListed
		})
		for _, h := range found {
			t.letGo(h)
		}
	}
}

// letGoOfRun stops waiting for the jobs whose holds the release of a whole run would have ended. Broken holds beyond
// the table's first MaxListed are left to their timers.
func (t *Table) letGoOfRun(from sender, run Owner) {
	if t.stopping.Len() == 0 {
		return
	}
	for _, h := range first(MaxListed, t.stopping.All) {
		if t.isLetGoBy(h, from, run, 0) {
			t.budget.chargeEndedHolds([]*Hold{h})
			t.letGo(h)
		}
	}
}

// isLetGoBy reports whether a release of run with token, which may be zero, would have ended h before its break.
func (s *state) isLetGoBy(h *Hold, from sender, run Owner, token uint64) bool {
	job := h.Stopping
	if job == nil || run != h.worker() {
		return false
	}
	if token != 0 {
		return token == job.Token
	}
	if s.session(job.Session) == nil { // a private session has ended with the break
		return from.session.IsZero()
	}
	return !s.isElsewhere(from, job.Session)
}

// letGoOfSession stops waiting for the jobs of a session that is closed or has expired. Any beyond the first
// MaxListed are left to their timers.
func (t *Table) letGoOfSession(id SessionID) {
	if t.stopping.Len() == 0 {
		return
	}
	for _, h := range first(MaxListed, t.stopping.From(sessionKey{session: id.Number})) {
		if h.Stopping.Session == id {
			t.budget.chargeEndedHolds([]*Hold{h})
			t.letGo(h)
		}
	}
}

func (t *Table) letGo(h *Hold) {
	lockDelay := h.Stopping.LockDelay
	if lockDelay == 0 {
		t.endTimer(LockDelay, h.Token)
		return
	}
	t.noteRun(h.worker())
	next := *h
	next.Stopping, next.Delay = nil, lockDelay
	t.dropHold(h)
	t.putHold(&next)
	t.timer(LockDelay, h.Token, lockDelay)
}
