// Package httpapi is lockd's HTTP API. It turns requests into commands and queries
// for a node, and their results into answers.
//
// A request takes this way:
//
//   - routes.go lists every path with the right that it needs and the function that decodes its
//     requests. auth.go finds out who the caller is.
//   - request.go checks the values of a request. keys.go, locks.go and sessions.go
//     make them into an operation: a command, a query or a keepalive.
//   - exchange.go carries out one operation for an HTTP request. stream.go carries
//     out many at once for a WebSocket (docs/STREAM.md).
//   - results.go and problems.go say what the answer is. The types of all bodies
//     are in package api, which also describes them in openapi.yaml.
//
// The leader answers queries: a node sends it the query, and the leader runs the
// function that NewReader returns (state.go). So the leader's clock and its leases
// count. A stale read runs the same function on the node's own version of the lock
// table, without leases.
//
// Package gate decides what a command does, and package cluster replicates it. The
// caller owns the port and TLS. Server.Listener limits the connections.
package httpapi
