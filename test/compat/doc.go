// Package compat compares the names that the product offers with testdata/names.txt, so that no
// name of the manual is added, changed or removed by accident. "make compat" runs the comparison,
// and "make compat-record" rewrites the list. docs/COMPATIBILITY.md says when a name may go.
//
// The list covers commands, flags, variables, configuration keys, routes, metrics and the exports
// of the four clients. It leaves out the server's Go packages.
//
// The tests read compiled packages, built programs, running nodes and imported modules. They know
// no source file and need no git history. They check that a name exists, not what it does.
//
// Start reading at compat_test.go.
package compat
