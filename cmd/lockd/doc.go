// Command lockd runs one node of a lockd cluster.
//
// Without flags it is a cluster of one node on loopback. It keeps its files in
// ./lockd-data and serves its API on http://127.0.0.1:7410, where lockctl looks first.
//
// options.go lists all settings and serve.go starts the parts of a node. enroll.go has the
// commands init and join, and restore.go has init --from and recover. member.go writes and reads
// the files that make a node a member.
//
// The exit code is 0 after a graceful stop, 64 for a mistake in the settings, and 1 if the
// node could not start or had to give up.
package main
