// Package buildinfo says which build of lockd or lockctl runs.
package buildinfo
