// Package interop checks that today's build works together with the last release. It has no cases of its own.
// It runs the scenarios of test/clients and the scripts of test/lockctl in three pairings:
//
//	node    today's tests, clients and lockctl, with the release's lockd
//	level   the same with today's lockd, in a cluster that the release has created; this pairing
//	        exists only if the release has a lower level
//	tests   the release's own tests and clients, with today's lockd and lockctl
//
// Each pairing first shows that its harness runs those builds. A case that fails must be listed in
// testdata/differences.txt, and so must each line that fails in a script. An entry that matches nothing
// fails as stale. Only the release's check of a message on stderr may fail without an entry, as long as
// today's lockctl prints a message there.
//
// "make interop" runs all cases, and LENGTH=short a few that do not depend on timing. The release comes
// from git history, and stays in build/releases. To run a part:
//
//	make interop TESTFLAGS='-v -run TestPairings/node/scripts' CASE='^run_limit'
package interop
