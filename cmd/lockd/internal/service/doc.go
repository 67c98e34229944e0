// Package service starts, stops and restarts a node from outside, and waits until it serves.
//
// Service controls the systemd service that the packages of lockd install. It acts only for a node whose
// configuration comes from the installed file, so a second node on the same machine never touches the
// service. This is the only package of lockd that runs systemctl, changes the owner of files or drops
// privileges.
//
// Service.Restart is the command 'lockd restart', which does not cost the cluster its majority. It is a
// client of the node, on the Unix socket that FindNode selects. A lock in the cluster makes nodes
// restart one after the other.
//
// Newcomer.Await asks /readyz at the node's client port, so the node may run in this process or as the
// service. Start reading at Service.
package service
