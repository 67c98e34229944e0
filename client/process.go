package client

import (
	"runtime"
	"sync"
)

// process is what the clients of one process share.
type process struct {
	mu sync.Mutex
	// connected has the clients that may have connections, the oldest first.
	connected []*Client
	// opening (capacity 1) is the front of the line in awaitTurn.
	opening chan struct{}
}

// thisProcess is shared by the clients that New returns.
var thisProcess = newProcess()

func newProcess() *process { return &process{opening: make(chan struct{}, 1)} }

// awaitTurn lets all runnable goroutines go first, for one new stream after the other. Otherwise a process with
// thousands of clients would start more handshakes than it can finish, and its keepalives would wait for them.
func (p *process) awaitTurn() {
	p.opening <- struct{}{}
	runtime.Gosched()
	<-p.opening
}
