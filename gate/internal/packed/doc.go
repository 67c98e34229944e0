// Package packed stores many immutable records in little memory, where the garbage collector need
// not look at them.
//
// A Store keeps its newest records as they are, because most are deleted soon. It packs older ones
// into pages: strings that contain up to 64 encoded records. Indexes refer to a record by a Ref,
// which is a number, so that they contain no pointers either. Like a cowtree.Tree, a copy of a Store
// is a snapshot of it once the epoch has advanced.
//
// A million holds take two fifths less memory than they would as objects (BenchmarkTableSize in
// package cluster).
//
// Start at store.go. page.go has the format of a page, which is never stored or sent.
package packed
