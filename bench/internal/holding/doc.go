// Package holding runs the clients of a fleet, each of which holds one lock, and counts their lost
// locks and their connections. The faults and the figures are left to package workload.
//
// A Group runs clients in this process. A Child runs a Group in a process of its own, because a
// process may open only so many files. Start reading in group.go.
package holding
