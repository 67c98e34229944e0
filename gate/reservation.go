package gate

// A client may choose the id of a session in advance, and open the session with its first acquire. That saves
// a log entry (rule 8). A late copy of that acquire must not open the session a second time, and the table
// cannot remember every session that has ended. So it remembers one number, Counters.Fence, and opens no
// reserved session at or below it.

// Reserve returns an id for a session that an Acquire with Open may open. The table does not know of the
// reservation. ok is false if the table could not open the session.
func (c Counters) Reserve(nonce uint64) (id SessionID, ok bool) {
	number := max(c.Number, c.Fence) + 1 + nonce%reservedNumbers
	return SessionID{number, nonce}, c.has(sessionsCanBeReserved) && !c.IsFrozen()
}

// isReservable reports whether a session with that number may still be opened.
func (s *state) isReservable(number uint64) bool {
	c := &s.counters
	_, isTaken := s.sessions.Get(number)
	return c.has(sessionsCanBeReserved) && !isTaken && c.Fence < number && number <= max(c.Number, c.Fence)+reservedNumbers
}

// openReserved opens the session of cmd, which does not exist, or returns the refusal of cmd. Any command that
// does not open the session cancels the reservation, because its client is told that the session is gone.
func (t *Table) openReserved(cmd *Command) (refusal Result, ok bool) {
	if t.isReservable(cmd.Session.Number) {
		if op, isAcquire := cmd.Op.(*Acquire); isAcquire && op.Open != nil {
			result := t.openSession(op.Open, cmd.Session, cmd.ClientID)
			return result, result.Code == SessionOpened
		}
		t.raiseFence(cmd.Session.Number)
	}
	return Result{Code: SessionNotFound, Session: cmd.Session}, false
}

func (t *Table) raiseFence(number uint64) {
	if t.has(sessionsCanBeReserved) {
		t.counters.Fence = max(t.counters.Fence, number)
	}
}
