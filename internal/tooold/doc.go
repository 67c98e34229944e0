// Package tooold recognises that a node or a cluster has refused a field because it is too old for it.
//
// An old node reports that only in the detail of its problem. No other package reads that text.
package tooold
