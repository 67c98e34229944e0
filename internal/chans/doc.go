// Package chans provides the two select statements that most loops need: a send that does not
// block, and a receive that a context can cancel.
package chans
