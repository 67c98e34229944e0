// Package diskwatch measures how long a node's disk takes, by the writes that the node makes anyway.
//
// It only measures. Package cluster decides what follows from the figures.
package diskwatch
