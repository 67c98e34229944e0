// Command lockctl takes locks of a lockd cluster and shows who holds them.
//
// "lockctl run" holds a lock while another command runs. Most other commands make one
// call of the HTTP API. The answer goes to stdout as a table, as the API's JSON or as
// plain fields. Everything else that lockctl says goes to stderr. Scripts need only
// the exit code (errors.go).
//
// Start reading at main.go; help.go lists the commands. values.go, mistakes.go and patterns.go look
// at a command line before its command runs. Each noun of the command line has a file of its own: key.go,
// lock.go, session.go and so on. acquire.go has the flags of all commands that acquire. The
// tables stand together in tables.go, and their columns in columns.go. Package client finds the
// leader, repeats requests and keeps leases alive; package supervise runs the command of
// "lockctl run" and ends it in time.
package main
