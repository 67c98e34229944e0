package quiesce

import (
	"sync"
	"time"

	"lockd/internal/coalesce"

	"github.com/hashicorp/raft"
)

// quietAfter is how many empty AppendEntries in a row a follower accepts before it is quiescent.
const quietAfter = 10

// Pacer delays the messages to quiescent followers. It is safe for concurrent use.
type Pacer struct {
	interval time.Duration

	mu        sync.Mutex
	followers map[raft.ServerID]*follower
}

type follower struct {
	// empty counts the empty AppendEntries that the follower has accepted in a row.
	empty int
	// woken is nil unless the follower is quiescent, and is closed when that ends.
	woken chan struct{}
	// overdue ends the quiescence if an answer is late, or if raft has stopped sending.
	overdue *time.Timer
}

// New returns a Pacer. interval must be at most half of the leader's lease.
func New(interval time.Duration) *Pacer {
	return &Pacer{interval: interval, followers: make(map[raft.ServerID]*follower)}
}

// isHeartbeat tells raft's heartbeats from the messages that refer to the log.
func isHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0
}

// Wait returns when request should be sent.
func (p *Pacer) Wait(to raft.ServerID, request *raft.AppendEntriesRequest) {
	var woken chan struct{}
	p.mu.Lock()
	if f := p.followers[to]; f != nil {
		woken = f.woken
	}
	p.mu.Unlock()
	switch {
	case woken == nil, len(request.Entries) > 0:
	case isHeartbeat(request):
		<-woken
	default:
		select {
		case <-woken:
		case <-coalesce.Next(p.interval):
		}
	}
}

// Done records whether the follower has accepted request.
func (p *Pacer) Done(to raft.ServerID, request *raft.AppendEntriesRequest, accepted bool) {
	if isHeartbeat(request) {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !accepted || len(request.Entries) > 0 {
		p.wake(to)
		return
	}
	f := p.followers[to]
	if f == nil {
		f = new(follower)
		p.followers[to] = f
	}
	patience := p.interval * 3 / 2
	switch f.empty++; {
	case f.woken != nil:
		f.overdue.Reset(patience)
	case f.empty == quietAfter:
		f.woken, f.overdue = make(chan struct{}), time.AfterFunc(patience, p.Wake)
	}
}

// Wake lets all messages go at once. The leader calls it before it asks for heartbeats, which
// would otherwise not be sent.
func (p *Pacer) Wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id := range p.followers {
		p.wake(id)
	}
}

func (p *Pacer) wake(id raft.ServerID) {
	if f := p.followers[id]; f != nil && f.woken != nil {
		close(f.woken)
		f.overdue.Stop()
	}
	delete(p.followers, id)
}

// Log returns the log for raft. It calls Wake for each new entry, which would otherwise be sent
// up to one interval late.
func (p *Pacer) Log(inner *raft.LogCache) raft.LogStore { return &wakingLog{inner, p} }

type wakingLog struct {
	*raft.LogCache
	pacer *Pacer
}

func (l *wakingLog) StoreLogs(entries []*raft.Log) error {
	l.pacer.Wake()
	return l.LogCache.StoreLogs(entries)
}
