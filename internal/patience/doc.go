// Package patience provides timeouts that outlast a slow cluster (Timeout) or a pause of this process (Read).
//
// lockctl puts a Timeout into a context, and package client extends it. So lockctl fails
// soon if no node serves, and still waits for a cluster with slow disks.
package patience
