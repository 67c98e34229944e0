// Command noskips reads the output of "go test -json" and prints it as "go test" does, or with -v as
// "go test -v" does. It fails if a test fails, if no test passes, or if a test skips for a reason
// that expected.txt does not list. The Makefile uses it with NO_SKIPS=1, through
// scripts/test-without-skips.
package main
