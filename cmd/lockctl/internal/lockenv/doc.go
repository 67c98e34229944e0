// Package lockenv tells a command its locks through environment variables, and finds these
// locks again in a lockctl that runs below it. Such a lockctl must not wait for them.
//
// The caller decides what to do about an outer lock. Start reading at variables.go.
package lockenv
