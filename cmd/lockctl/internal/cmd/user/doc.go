// Package user has the commands that decide who may do what: user, can, access, ca and audit.
package user
