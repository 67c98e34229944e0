// Package problem builds the refusals that several packages of the HTTP API send, so that each has
// one wording. Every call returns a new *api.Problem, which the caller may change.
package problem
