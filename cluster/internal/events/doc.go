// Package events keeps the last changes that a node has applied, for subscribers.
//
// Subscribers pull events. One that is too slow gets ErrTooOld, and never delays the node.
package events
