// Package why explains why a lock is not granted: who holds it, who waits for whom, and what to do.
//
// It reads a bounded number of names and runs, one after the other, so an explanation is no snapshot.
// Start reading at explanation.go, which collects the facts. text.go words them, next.go lists the
// steps, pool.go adds pools, and blockers.go has the short form for a run that waits.
package why
