// Package httpapi is lockd's HTTP API. It routes a request, authenticates its caller, decodes it,
// and writes the response.
//
// Start at [Server.ServeHTTP] in server.go, which shows the whole way of a request:
//
//   - routes.go lists every path, with the right that it needs and the function that handles it.
//   - auth.go finds out who the caller is.
//   - keys.go, locks.go and sessions.go decode the request into an operation: a command, a query or
//     a keepalive. They check its values with request.go, acquire.go and release.go.
//   - Package operation carries that out on the node, and exchange.go writes the response. queued.go holds
//     it back while an acquire waits.
//
// The other routes have small handlers of their own, such as those in users.go and events.go. The
// types of all bodies are in package api, which also describes them in openapi.yaml.
//
// The packages below internal do not know this one:
//
//   - admission names everything that limits or paces clients.
//   - operation gives commands, queries and keepalives to the node, and describes their results.
//   - readmodel answers a query from one version of the lock table.
//   - stream carries many operations over one WebSocket (docs/STREAM.md).
//   - problem builds the refusals that they share.
//
// Package gate decides what a command does, and package cluster replicates it. The caller owns the
// port and TLS. [Server.Listener] limits the connections.
package httpapi
