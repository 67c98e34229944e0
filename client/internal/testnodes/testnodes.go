package testnodes

import (
	"slices"
	"sync"
)

// running has the URLs as its keys. It belongs to the process, like the default client that it guards.
var running = new(sync.Map)

// Add lists the node with that URL until remove is called.
func Add(url string) (remove func()) {
	running.Store(url, nil)
	return func() { running.Delete(url) }
}

// AreBypassedBy reports whether a test node runs, and addrs names none of them.
func AreBypassedBy(addrs []string) (bypassed bool) {
	running.Range(func(url, _ any) bool {
		bypassed = !slices.Contains(addrs, url.(string))
		return bypassed
	})
	return bypassed
}
