// Package reads runs queries against this node's own table, and knows how old that table may be.
//
// A read is linearizable only if the leader has confirmed its leadership before: see leader.Term.Read.
package reads
