// Package notify wakes goroutines that wait for a change. Unlike sync.Cond, it works in a select.
package notify
