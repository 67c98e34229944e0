package turns

import (
	"hash/maphash"
	"runtime"
)

// Groups is how many groups of clients take turns. Two busy clients rarely meet in one, and groups cost a
// request less than a record for each client.
const Groups = 512

// Turns has a line for each group of clients. It is safe for concurrent use.
type Turns struct {
	// seed is random, so that no client can choose whose turns it takes.
	seed   maphash.Seed
	groups [Groups]chan struct{} // each has an item for each goroutine that has its turn
}

// New returns Turns in which one client gets half of the processors.
func New() *Turns { return newTurns(max(1, runtime.GOMAXPROCS(0)/2)) }

func newTurns(each int) *Turns {
	t := &Turns{seed: maphash.MakeSeed()}
	for i := range t.groups {
		t.groups[i] = make(chan struct{}, each)
	}
	return t
}

// GroupOf returns the group of a client, from 0 to Groups-1.
func (t *Turns) GroupOf(client string) int { return int(maphash.String(t.seed, client) % Groups) }

// Take calls work when it is the client's turn. work must only compute: it may not wait for
// anything. The client "" stands for many, which do not wait for each other.
func (t *Turns) Take(client string, work func()) {
	if client != "" {
		group := t.groups[t.GroupOf(client)]
		group <- struct{}{}
		defer func() { <-group }()
	}
	work()
}

// Yield is for work that a library does next, such as a TLS handshake, and that Take cannot enclose. It
// waits for the client's turn, and then lets all runnable goroutines go first.
func (t *Turns) Yield(client string) {
	if client != "" {
		t.Take(client, runtime.Gosched)
	}
}
