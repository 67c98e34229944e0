// Package stream serves streams: WebSockets that carry many requests at once (docs/STREAM.md).
//
// A request gets one final response, unless the client cancels it or the stream closes. The commands
// of one message reach the node together and in order. A client that reads no responses, or sends
// faster than the cluster applies, is slowed down and takes no more memory. A stream also reports
// what its sessions lose (watcher.go). The caller authenticates the client and decodes its requests.
//
// Start at [Server.Serve], and go on with stream.go, which reads requests, and writer.go.
package stream
