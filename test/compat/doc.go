// Package compat checks that the product still offers everything that docs/COMPATIBILITY.md
// promises. Run it with "make compat".
//
// testdata/lists holds the baselines. NAME.api is the Go API as one package of stubs, which apidiff
// compares with the stubs of today. Only the newest release keeps that file, because it covers the
// earlier ones. NAME.txt has a line for each command, flag, variable, configuration key, route,
// metric and client export that no earlier baseline has.
// The baseline "main" follows the branch, so an addition is guarded from the commit that makes it.
//
// The tests read compiled packages, built programs, running nodes and imported modules. They know
// no source file and need no git history. They check that a name exists, not what it does.
//
// Start reading at compat_test.go.
package compat
