// Package memory keeps the process within the memory that the machine and its control groups give it.
//
// Limit sets the limit of Go's heap. Its Watcher reports when live data takes so much of the memory
// that the cluster should refuse new holds. The refusals are left to package cluster.
package memory
