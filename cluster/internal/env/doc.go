// Package env is what all parts of a node share: the node's id, its timing, a clock, a logger, a way
// to start goroutines that a shutdown waits for, the errors, wake-ups (Notifier) and the figures of
// the disk (DiskMonitor). It knows none of those parts, and leaves all decisions to them.
//
// Everything depends on telling two kinds of error apart. After ErrNotApplied, a command is not in
// the log and never will be, so it can be sent again. After ErrOutcomeUnknown, it may be in the log.
// Package cluster exports some of the errors, and documents those. Start reading at Env.
package env
