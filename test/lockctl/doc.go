// Package lockctl tests the command line with scripts that run lockctl against real clusters.
//
// A script is a file testdata/script/NAME.txtar, in the language of
// github.com/rogpeppe/go-internal/testscript. Its first lines say what it proves. It finds
// lockctl in PATH, the cluster in LOCKD_ADDR, the Unix sockets of its nodes in NODES (n1.sock),
// and, in NAME, a name that no other script uses. All scripts run in parallel on one cluster
// and must not touch its nodes. A script whose file name begins with cluster_ has a cluster of
// its own, and in NEW_CLIENTS and NEW_PEERS free addresses for one node more. One whose name
// begins with noproc_ has a lockctl with the code for macOS.
//
// "make e2e" runs all scripts, with three nodes in each cluster. "make test" (-short) runs those
// without a line "needs", with one node. Such a script must pass for any user on a very busy
// machine, and its PATH has only lockd, lockctl and the POSIX tools in needs_test.go.
//
// These commands come on top of the language's own:
//
//	needs WHAT...            keep the script out of "make test", and skip the rest if
//	                         this machine lacks something
//	exits N PROGRAM ARG...   run it, and expect exit code N
//	start PROC PROGRAM ARG...
//	                         run it in the background as PROC, with its output in
//	                         PROC.out and PROC.err and an open stdin
//	close PROC               close its stdin
//	signal PROC SIGNAL       send it a signal, such as TERM
//	crash PROC               kill that lockctl and its supervisor, as if their machine
//	                         had died; it needs pkill
//	ends PROC N              wait for its end, and expect exit code N, which is
//	                         128+n after signal n
//	waitfor PROGRAM ARG...   run it again and again until it succeeds
//	leader VARIABLE          set the variable to the name of the leader
//	node VERB NAME           kill, stop, start, pause or resume a node, or wait until
//	                         it is ready; NAME is n1, n2, n3, leader or all
//
// A script can need:
//
//	timing        that something happens within a few seconds, such as the renewal of a short lease
//	quiet         that something happens within a second, so that other scripts must not run meanwhile
//	three-nodes   n2 and n3
//	root          that the tests run as root
//	namespaces    that they can also create namespaces, as a container has
//	no-service    that no node is installed on this machine
//	PROGRAM       any other word is a program in PATH, which "make deps SUITE=e2e" must install
package lockctl
