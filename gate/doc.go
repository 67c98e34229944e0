// Package gate is the lock table: who holds which names, who waits, and in which
// session. It implements the rules in docs/RULES.md.
//
// Table.ApplyEntry carries out the commands of one log entry. It is deterministic: tables that
// applied the same commands are equal, and so are their hashes. The package uses no clock, no
// randomness and no I/O; what depends on time arrives as a command.
//
// Table.Snapshot returns a View, which never changes. Any goroutine may read it while
// the table goes on.
//
// Start with command.go (what can be asked), result.go (what comes back) and
// records.go (what the table stores). Then follow Table.ApplyEntry in table.go to acquire.go.
package gate
