// Package operation carries out a decoded request on a node, and returns the response. It knows
// neither HTTP nor streams, so both get the same responses and count against the same limits.
//
// A command goes through the log, and results.go describes its result. The leader answers a query
// from its own table with package readmodel, so the leader's clock and its leases count. A stale
// query reads this node's version of the table, without leases. A query is encoded only if it must
// travel to another node.
//
// Start at [Operation] in operation.go.
package operation
