// Command lockctl takes locks of a lockd cluster and shows who holds them.
//
// "lockctl run" holds a lock while another command runs. Most other commands make one
// call of the HTTP API. The answer goes to stdout as a table, as the API's JSON or as
// plain fields. Everything else that lockctl says goes to stderr. Scripts need only
// the exit code.
//
// This package defines the commands and their flags. Start reading at main.go; help.go lists the
// commands. Each noun of the command line has a file of its own: key.go, lock.go, session.go and so
// on. acquire.go has the flags of all commands that acquire, and tables.go the tables of the answers.
// Package client chooses a node, repeats requests and keeps leases alive. The packages below
// internal do the rest, and get values in place of flags:
//
//	cmdline    reads the command line and notices likely mistakes
//	run        holds a lock while a process runs; supervise stops that process in time
//	fence      lets only the highest fencing token work on a machine
//	ssh        puts a fence around the remote line of ssh
//	why        explains who is in the way
//	health     judges the cluster, for "status" and "check"
//	advice     says what to do after an error; exit decides its exit code
//	lockenv    passes locks to commands and shells in environment variables
//	render     prints tables, JSON and names
//	locks      reads keys and references alike
package main
