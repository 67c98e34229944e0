package clonecheck

import "slices"

// A formerMeeting is what two processes need to work together again after their connection was lost.
type formerMeeting struct {
	process string // of the other side
	ticket  number
	tickets []number
}

// noteSlow records that the replacement of the number waits for a slow disk, on either side.
func (m *Meeting) noteSlow() {
	m.checker.mu.Lock()
	defer m.checker.mu.Unlock()
	m.isSlow = true
	m.resume()
}

// resume completes a meeting with the tickets of the former one, if its first replacement waits for a
// slow disk. The caller holds Checker.mu.
//
// The first replacement outdates the copies of a directory before a new process works with it. These
// two processes have done that in the former meeting, and this side has met no other process of the
// member since (see place). Both searches for copies have run again, so the two are as safe as if the
// former meeting had lasted.
func (m *Meeting) resume() {
	former, found := m.checker.former[m.member]
	if !found || !m.isSlow || m.since.IsZero() || m.ticket != (number{}) || m.checker.meetings[m.member] != m {
		return
	}
	m.ticket, m.tickets = former.ticket, slices.Concat(former.tickets, m.tickets)
	m.checker.notify()
}
