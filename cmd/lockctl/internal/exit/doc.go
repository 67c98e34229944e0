// Package exit decides the exit code of lockctl. Scripts rely on these codes, so none may change.
//
// [Code] maps every error to a code, and [With] gives an error a code of its own. Package advice has
// the words for an error. Start reading at exit.go.
package exit
