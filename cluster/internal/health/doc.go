// Package health finds out whether this node hangs, and whether it can acknowledge the next log entry. It
// also exchanges those findings with the other members (report.go).
//
// A node that waits for its disk does not count as hung, because a restart would not help it. A node that
// hangs for another reason stops its heartbeats, so that the others replace it. Start reading at
// Monitor.Run.
package health
