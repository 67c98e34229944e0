// Package othercluster decides what a node does when a member of another cluster calls it.
//
// DESIGN.md has the table, and decide.go is that table as code. A Guard applies it, and remembers the callers
// until the thaw. The peer port only describes each call, and the HTTP API only acts on the result.
package othercluster
