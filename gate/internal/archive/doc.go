// Package archive keeps many small entries in a bounded amount of memory, so that busy names do not
// displace the entries of quiet ones.
//
// Each entry belongs to a branch, and each branch to a tree. Its name decides which (place.go). A branch
// appends its entries to chunks of bytes, which the garbage collector need not visit. When room is
// short, the largest branch of the largest tree loses its oldest chunk, and remembers up to which time it
// has lost entries.
//
// All of this is a pure function of the calls, and part of a level. A copy of an Archive is a version of
// it, as with package cowtree. The package does not interpret an entry's body.
package archive
