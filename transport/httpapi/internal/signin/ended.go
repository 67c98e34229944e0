package signin

import (
	"maps"
	"sync"

	"lockd/gate"
)

// maxEnded bounds the memory of Ended.
const maxEnded = 10_000

// Ended is a set of tickets that were signed out. The zero value is ready for concurrent use.
type Ended struct {
	mu      sync.Mutex
	tickets map[Ticket]bool
}

// Add also forgets the tickets that have expired by now. It reports false if t was there, or maxEnded remain.
func (e *Ended) Add(t Ticket, now gate.Wall) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.tickets == nil {
		e.tickets = make(map[Ticket]bool)
	}
	maps.DeleteFunc(e.tickets, func(old Ticket, _ bool) bool { return old.Until <= now })
	if e.tickets[t] || len(e.tickets) >= maxEnded {
		return false
	}
	e.tickets[t] = true
	return true
}

// Has reports whether t was added.
func (e *Ended) Has(t Ticket) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.tickets[t]
}
