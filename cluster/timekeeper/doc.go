// Package timekeeper runs the timers of one term of leadership: session TTLs, the
// limits of waiting requests, lock delays, min_hold and hold_for. It starts no goroutines
// and reads no clock: the caller passes the time to each method and serialises the calls.
// A timer that is over ends nothing by itself. The leader proposes an expiry, and the table
// ends the session, request, delay or hold when that entry is applied.
package timekeeper
