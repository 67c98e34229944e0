// Package datadir owns a node's data directory: the names of its files, who may read them, the
// lock that keeps a second process out, and the Identity, which says whose directory it is.
//
// Other packages own the contents of the other files. datadir.go says which.
package datadir
