// Package twocores gives part of a job to a second core. The job's result does not depend on which core is
// faster.
//
// A node uses it to read a snapshot: it decodes records while it builds the table, and then indexes and checks
// the table in two parts. With a million holds that saves about a third of the time of a restart
// (workload W9 in docs/PERFORMANCE.md).
//
// A panic on the second core ends the process: the caller cannot recover from it.
package twocores
