// Package scripts tests the scripts behind "make deps" and "make release-check", and that the two halves
// of CI and the release check together run every suite. The tests need bash, git and make, so "make test" runs
// them only with LENGTH=long.
package scripts
