package turns

import "runtime"

// Line admits expensive work of all clients a little at a time, in order of arrival. So thousands of addresses
// that connect at once do not delay raft and the existing connections. It is safe for concurrent use.
//
// Without it, 4 600 clients of nodes with a quarter of a core lose all their locks when the leader falls silent
// (workload F1 of bench/peers).
type Line struct {
	// turns lets each client have only a few goroutines in the line.
	turns *Turns
	front chan struct{}
}

// NewLine returns an empty Line.
func NewLine() *Line {
	t := New()
	return &Line{turns: t, front: make(chan struct{}, cap(t.groups[0]))}
}

// Wait is like Turns.Yield, but also waits for the other clients that came earlier.
func (l *Line) Wait(client string) {
	l.turns.Take(client, func() {
		l.front <- struct{}{}
		runtime.Gosched()
		<-l.front
	})
}
