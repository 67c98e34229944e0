// Package expiry runs a leader's timers: it renews sessions, and proposes the expiry of sessions,
// waiting requests and lock delays.
//
// A session does not expire before its TTL has passed since its last renewal, and is never reported alive
// once its expiry was proposed. Package timekeeper orders the deadlines; this package adds the goroutines
// and the log. Start reading at Timers.Run. resume.go carries the timers from one leader to the next.
package expiry
