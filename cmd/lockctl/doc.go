// Command lockctl takes locks of a lockd cluster and shows who holds them.
//
// "lockctl run" holds a lock while another command runs. Most other commands make one
// call of the HTTP API. The answer goes to stdout as a table, as the API's JSON or as
// plain fields. Everything else that lockctl says goes to stderr. Scripts need only
// the exit code.
//
// This package has the tree of commands, in commands.go. The commands themselves are in the packages below
// internal/cmd, and docs/ARCHITECTURE.md has a map of the others. Package client chooses a node, repeats requests and
// keeps leases alive.
package main
