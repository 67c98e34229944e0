// Package daemon runs one node: it opens the ports, starts the parts, and stops them again.
//
// Run returns nil only after a graceful stop. When a part cannot go on safely, Run returns at once and
// leaves the rest to the exit of the process, because a failed disk can block a stop for ever. Which
// cluster the node belongs to is left to package enroll.
//
// Start reading at Run in daemon.go. node.go starts the peer port and the node, and clients.go the HTTP
// API. bootstrap.go serves both ports while the nodes in --initial-cluster find each other.
// maintenance.go handles SIGHUP and the service manager, and audit.go makes the records of --audit-log.
// obstacles.go, nextstart.go, tasks.go and outsiders.go find what 'lockctl check' warns of.
// fleet.go delays the stop of a leader with many clients.
package daemon
