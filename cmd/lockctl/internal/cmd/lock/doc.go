// Package lock has the commands that take or give back a lock in one step: hold and release for people, and key, lock,
// session and runs for scripts. Their holds outlive lockctl.
package lock
