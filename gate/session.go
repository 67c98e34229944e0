package gate

import "time"

// openSession opens a session. The number in id is zero unless it was reserved.
func (t *Table) openSession(op *OpenSession, id SessionID, client ClientID) Result {
	if !t.policy.MayOpenSession(t.caller.User) {
		return Result{Code: Forbidden}
	}
	if t.counters.IsFrozen() {
		return Result{Code: Frozen}
	}
	x := t.newSession(Session{
		ID: id, TTL: op.TTL, LockDelay: op.LockDelay, Client: clientOf(op.Client, nil), ClientID: client,
	})
	if x == nil {
		return Result{Code: Overloaded}
	}
	return Result{Code: SessionOpened, Session: x.ID, TTL: x.TTL, LockDelay: x.LockDelay, At: x.At}
}

// newSession opens a session and gives it a number, unless it has one. It returns nil when there
// are MaxSessions.
func (t *Table) newSession(x Session) *Session {
	x.User = t.caller.User
	if t.tooManySessions(accountOf(x.User, x.Client)) {
		return nil
	}
	if x.ID.Number == 0 {
		x.ID.Number = t.nextNumber()
	}
	t.counters.Number, x.At = max(t.counters.Number, x.ID.Number), t.now
	t.putSession(&x)
	t.out.Timers = append(t.out.Timers, x.timer())
	t.event(Event{Kind: EventSessionOpened, User: x.User, Session: x.ID})
	return &x
}

// enterSession gives the request that an acquire makes its session and client.
// With a TTL the session is the private one in which the run holds all the names
// already, else a new one. It returns false when there are MaxSessions.
func (t *Table) enterSession(op *Acquire, r *Request) bool {
	x := t.session(r.Session)
	if op.TTL > 0 {
		x = t.privateOf(r.Owner(), r.Wants)
		if x != nil {
			t.restart(x, 0)
		} else {
			x = t.newSession(Session{ID: SessionID{Nonce: op.Nonce}, TTL: op.TTL, Client: clientOf(op.Client, nil), Private: true})
		}
		if x == nil {
			return false
		}
		r.Session = x.ID
		r.opensSession = false
	}
	r.Client = clientOf(op.Client, x)
	return true
}

// privateOf returns the one private session in which run holds all of wants'
// names, or nil.
func (s *state) privateOf(run Owner, wants []Want) *Session {
	var id SessionID
	for i, w := range wants {
		own := s.holdOf(run, w.Name)
		if own == nil || i > 0 && own.Session != id {
			return nil
		}
		id = own.Session
	}
	if x := s.session(id); x != nil && x.Private {
		return x
	}
	return nil
}

// restart gives a private session its full TTL again, or waitTTL if that is not zero.
func (t *Table) restart(x *Session, waitTTL time.Duration) {
	t.counters.Restart++
	next := *x
	next.Restart, next.WaitTTL = t.counters.Restart, waitTTL
	t.putSession(&next)
	t.out.Timers = append(t.out.Timers, next.timer())
}

func (x *Session) timer() Timer {
	return Timer{Kind: SessionTTL, ID: x.ID.Number, After: x.PresentTTL(), Restart: x.Restart}
}

// clientOf returns who holds or waits: as the acquire says, else as its session
// does. Most clients say the same in both, and then share one record.
func clientOf(c Client, x *Session) *Client {
	if x != nil && x.Client != nil {
		if c == (Client{Address: c.Address}) {
			c.Name, c.Host, c.PID = x.Client.Name, x.Client.Host, x.Client.PID
		}
		if c == *x.Client {
			return x.Client
		}
	}
	if c == (Client{}) {
		return nil
	}
	own := c // only this copy is allocated
	return &own
}

// closeSession ends a session with its requests and holds. A session that has more than
// one command may end lives on with the rest until the next one.
func (t *Table) closeSession(id SessionID) Result {
	if t.session(id) == nil {
		return Result{Code: SessionNotFound, Session: id}
	}
	t.letGoOfSession(id)
	count := t.endSome(id.Number, EndClosed, 0)
	result := Result{Code: SessionClosed, Session: id, Count: count, More: !t.idle(id.Number)}
	if x := t.session(id); x != nil && !result.More {
		t.closeIdle(x)
	}
	return result
}

// endSome ends a session's requests and then its holds, for as many steps as are left. It
// returns the number of holds.
func (t *Table) endSome(session uint64, end End, delay time.Duration) uint32 {
	quota := t.budget.newQuota()
	for _, r := range first(quota.mostRecords(), t.sessionRequests(session)) {
		if quota.isSpent() {
			break
		}
		quota.chargeRequest(r)
		t.budget.chargeRequest(r)
		t.leave(r, SessionNotFound, false)
	}
	holds := first(quota.mostRecords(), t.sessionHolds(session))
	t.budget.chargeEndedHolds(holds)
	for _, h := range holds {
		t.endHold(h, holdEnd{end: end, delay: delay, keep: t.keepAfterSession(h, end)})
	}
	return uint32(len(holds))
}

// closeIdle ends a session that has neither holds nor requests.
func (t *Table) closeIdle(x *Session) {
	t.forgetSession(x)
	t.event(Event{Kind: EventSessionClosed, User: x.User, Session: x.ID})
}

func (t *Table) expireSession(x *Session) {
	t.forgetSession(x)
	t.letGoOfSession(x.ID)
	t.endExpired(&Task{User: x.User, Session: x.ID, LockDelay: x.LockDelay})
}

func (t *Table) forgetSession(x *Session) {
	t.dropSession(x)
	t.raiseFence(x.ID.Number)
	t.dropReplies(x.ID.Number)
	t.timer(SessionTTL, x.ID.Number, 0)
}

// endIfIdle ends a private session that has neither a hold nor a request left.
func (t *Table) endIfIdle(id SessionID) {
	if x := t.session(id); x != nil && x.Private && t.idle(id.Number) {
		t.closeIdle(x)
	}
}

func (t *Table) startTerm(op *StartTerm) Result {
	t.counters.Term, t.counters.Leader, t.counters.ClientURL = op.Term, op.Leader, op.ClientURL
	t.event(Event{Kind: EventLeader, Term: op.Term, Leader: op.Leader, ClientURL: op.ClientURL})
	return Result{Code: TermStarted}
}

// expire ends what a leader's timekeeper found to be over. It ignores what a
// leader of an older term found (rule 8).
func (t *Table) expire(op *Expire) Result {
	result := Result{Code: Expired}
	if op.Term != t.counters.Term {
		return result
	}
	for _, number := range op.Sessions {
		if x, _ := t.sessions.Get(number); x != nil && x.Restart <= op.Seen {
			t.expireSession(x)
			result.Count++
		}
	}
	for _, token := range op.Delays {
		if ended := t.endLockDelay(token); ended {
			result.Count++
		}
	}
	for _, token := range op.Windows {
		if ended := t.endWindow(token); ended {
			result.Count++
		}
	}
	// Requests get what became free even if their wait is over by now: none is
	// refused without a holder in the way.
	t.wake()
	quota := t.budget.newQuota()
	for _, number := range op.Requests {
		if r, found := t.removals.Get(number); found {
			t.forgetRemoval(r)
		}
		if r := t.request(number); r != nil {
			if quota.isSpent() {
				t.timer(RequestWait, number, 1) // the next Expire ends it
				continue
			}
			quota.chargeRequest(r)
			quota.chargeShortlist(r)
			if wants := t.grantable(r); wants != nil { // a task would have found it
				t.grantRequest(r, wants)
			} else {
				t.leave(r, Occupied, false)
			}
			t.admitAll() // before the next request takes what this one has freed
			result.Count++
		}
	}
	t.budget.limitTo(quota)
	return result
}
