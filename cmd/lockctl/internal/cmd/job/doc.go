// Package job has the commands that run another program under a lock: run, ssh and fence. The packages of those names
// do the work.
package job
