// Package service controls the systemd service that the packages of lockd install.
//
// It acts only for a node whose configuration comes from the installed file, so a second node on the
// same machine never touches the service. It is the only package of lockd that runs systemctl, changes
// the owner of files or drops privileges. Start reading at Service.
package service
