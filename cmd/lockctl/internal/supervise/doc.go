// Package supervise runs a command that must end before a lease does.
//
// [Process.Start] starts the command in this program's process group, so that the terminal and the shell treat
// it as they would without this program. [Process.Stop] ends it together with every process that
// descends from it.
//
// The command's parent is a second process, the supervisor: see supervisor.go. It knows
// the deadline, so it ends the command even if this program is killed or suspended. signals.go
// passes on the signals that the command has not got by itself.
// Start reading at process.go.
//
// The package does not know locks. Its caller says how much time is left.
package supervise
