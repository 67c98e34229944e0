// Package twocores gives part of a job to a second core. The job's result does not depend on which core is
// faster.
//
// A node uses it to read a snapshot: it decodes records while it builds the table, and then indexes and checks
// the table in two parts. With a million holds that saves a third of the time (go test ./fsm -run '^$'
// -bench LargeTable, once with GOMAXPROCS=1 and once without).
//
// A panic on the second core ends the process: the caller cannot recover from it.
package twocores
