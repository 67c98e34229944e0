// Package real runs clusters of lockd processes on this machine, for tests and measurements.
// Tests can kill, stop, pause and restart the processes, slow down their disks ([Fsync]),
// freeze them ([Volume]) and delay or cut their links ([Proxy]).
//
// The package signals only processes that it has started. All of them end with the test, even
// if the process of the test is killed.
//
// Start reading at [Start].
package real
