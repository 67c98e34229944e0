// Package limiter bounds how much of something is in use at the same time: so much in all, and so
// much for each client. A client that waits for its own share does not delay other clients.
//
// The caller decides what a unit is, such as a call, a connection or a byte, and who a client is.
package limiter
