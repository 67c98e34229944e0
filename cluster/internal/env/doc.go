// Package env is what every part of a node is given: the node's id, its timing, a clock, a logger,
// and a way to start goroutines that a shutdown waits for. It knows none of those parts.
package env
