// Package errs defines the errors that the parts of a node share. Package cluster exports some of
// them, and documents those.
//
// Everything depends on telling two kinds apart. After ErrNotApplied, a command is not in the log
// and never will be, so it can be sent again. After ErrOutcomeUnknown, it may be in the log.
package errs
