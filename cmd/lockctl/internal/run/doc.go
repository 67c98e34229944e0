// Package run holds a lock as long as a process runs. [Execute] is "lockctl run": unless it is told
// otherwise, it stops the command before another run can get the lock by expiry.
//
// The caller parses the flags, package client renews the lease, and package supervise starts and stops
// the processes. Start reading at execute.go. cmd/lockctl/DESIGN.md gives the reasons.
package run
