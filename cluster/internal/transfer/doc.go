// Package transfer passes leadership to another voter: on request, or because the leader's own disk is
// slow (slowdisk.go).
//
// It replaces raft's transfer, which takes any member, and can leave the leader refusing commands for
// good (hashicorp/raft#696). Start reading at Transferer.To.
package transfer
