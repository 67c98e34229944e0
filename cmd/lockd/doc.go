// Command lockd runs one node of a lockd cluster.
//
// With --dev it is a cluster of one node on loopback. It keeps its files in
// ./lockd-data and serves its API on http://127.0.0.1:7410, where lockctl looks first.
//
// The exit code is 0 after a graceful stop, 64 for a mistake in the configuration, 75 if 'lockd restart'
// has not restarted the node, and 1 if the node could not start or had to give up.
//
// Start reading at commands.go, which lists the commands and connects each to the packages below
// internal:
//
//	config     the settings: flags, variables and the YAML file
//	enroll     founds, joins, restores and recovers: writes the data directory of a member
//	host       checks the settings against this machine's addresses, ports and directories
//	readiness  waits until a newcomer serves
//	daemon     runs the node
//	restart    restarts a running node when the others can go on without it
//	service    the installed systemd service and its user
//	memory     keeps the process within its memory
//	logwriter  writes the log without blocking
package main
