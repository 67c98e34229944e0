// Package lasterror keeps the outcome of the last attempt at work that runs in the background, so that a
// status or a metric can report it without waiting for that work.
package lasterror
