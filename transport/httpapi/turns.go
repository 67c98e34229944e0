package httpapi

import (
	"hash/maphash"
)

// turns lets only a few goroutines compute for the clients of one account at the same time. The
// others wait for their turn. A client with many busy connections therefore leaves processors to
// other clients and to the cluster.
//
// Accounts share turnGroups groups, which costs a request less than a record for each account.
// The seed is random, so that no client can choose whose turns it takes.
type turns struct {
	seed   maphash.Seed
	groups [turnGroups]chan struct{} // each has an item for each goroutine that computes
}

func newTurns(each int) *turns {
	t := &turns{seed: maphash.MakeSeed()}
	for i := range t.groups {
		t.groups[i] = make(chan struct{}, each)
	}
	return t
}

func (t *turns) indexOf(client string) uint64 { return maphash.String(t.seed, client) % turnGroups }

func (t *turns) groupOf(client string) chan struct{} { return t.groups[t.indexOf(client)] }

// take calls work when it is the client's turn. work must only compute: it may not wait for
// anything. Clients without an account do not wait for each other.
func (t *turns) take(client string, work func()) {
	if client != "" {
		group := t.groupOf(client)
		group <- struct{}{}
		defer func() { <-group }()
	}
	work()
}
