// Package health judges a cluster by its status, for people ("lockctl status") and for monitoring
// ("lockctl check"). Both find the same problems. It changes nothing in the cluster.
//
// Start reading at findProblems in problems.go, where a new warning belongs. redundancy.go,
// differences.go and addresses.go find more. status.go writes for people, and report.go as a Nagios
// plugin.
package health
