// Package restart restarts the running node without costing the cluster its majority. It is the command
// 'lockd restart'.
//
// It is a client of the node, on the Unix socket. A lock in the cluster makes nodes restart one after
// the other. Start reading at Run.
package restart
