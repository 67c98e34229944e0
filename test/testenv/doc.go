// Package testenv keeps the machine that runs a test from changing the result. It imports only the
// standard library, so the tests of any package can use it.
package testenv
