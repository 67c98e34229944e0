// Package patience provides a timeout that is extended while the cluster works on a command.
//
// lockctl puts such a timeout into a context, and package client extends it. So lockctl fails
// soon if no node serves, and still waits for a cluster with slow disks.
package patience
