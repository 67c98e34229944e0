// Package supervise runs a job, which is a command and all its descendants, and stops it in time.
//
// [Process.Start] starts the command in this program's process group, so that the terminal and the
// shell treat it as they would without this program. [Process.Done] reports when the next job may
// start, and [Process.Stop] stops this one.
//
// The command's parent is a second process, the supervisor. It knows the deadline, so it stops the job
// even if this program is killed or suspended. Start reading at the table of its states in DESIGN.md.
//
// The package does not know locks. Its caller says how much time is left.
package supervise
