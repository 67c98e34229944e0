// Package httpcall sends single HTTP requests for the test suites, in real or in virtual time.
//
// It never fails a test and never judges a response: each suite does that in its own way. The
// caller's [http.Client] chooses the network, the source address and TLS.
//
// Start reading at [Client.Do].
package httpcall
