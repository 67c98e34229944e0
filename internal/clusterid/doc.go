// Package clusterid makes the ids of clusters.
//
// A new cluster has a random id, such as dce3c1e5aa7b7b4d. A cluster that was restored from it has
// that origin, a generation and a random number: dce3c1e5aa7b7b4d.1798279200000000.4f2a90c1. The generation
// rises with the fencing tokens. So two nodes can tell from their ids alone that one's cluster has gone on
// without the other.
package clusterid
