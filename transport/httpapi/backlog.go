package httpapi

import (
	"slices"
	"sync"
)

// backlog counts the bytes of one client's requests that a node has read from streams and has not
// answered. The node then decodes messages only as fast as the cluster applies their commands,
// however many streams the client opens. The zero value is empty.
type backlog struct {
	mu    sync.Mutex
	bytes int
	// waiting are the streams whose next message has no room yet, the oldest first.
	waiting []*streamBacklog
}

// streamBacklog is one stream's part of a backlog.
type streamBacklog struct {
	client *backlog
	// client.mu guards these.
	bytes  int
	closed bool
	// While the stream waits, wanted is the size of its message. admitted is closed when the wait ends.
	wanted   int
	admitted chan struct{}
}

// reserve waits until there is room for a message of that size, and adds it. Streams wait in line,
// except within reservedBacklogBytes, so that keepalives need not wait for the client's other streams.
// The wait ends because the node answers or fails every request in time.
func (s *streamBacklog) reserve(size int) {
	b := s.client
	b.mu.Lock()
	if b.bytes < maxBacklogBytes || s.bytes+size <= reservedBacklogBytes {
		s.addLocked(size)
		b.mu.Unlock()
		return
	}
	admitted := make(chan struct{})
	s.wanted, s.admitted, b.waiting = size, admitted, append(b.waiting, s)
	b.mu.Unlock()
	<-admitted
}

// add counts size more bytes, or fewer if size is negative. It does not wait.
func (s *streamBacklog) add(size int) {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	s.addLocked(size)
}

// close removes the stream's part for good. After a panic, some requests get no answer.
func (s *streamBacklog) close() {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	s.addLocked(-s.bytes)
	s.closed = true
}

func (s *streamBacklog) addLocked(size int) {
	if s.closed {
		return
	}
	b := s.client
	b.bytes += size
	s.bytes += size
	for len(b.waiting) > 0 && b.bytes < maxBacklogBytes {
		next := b.waiting[0]
		b.waiting = slices.Delete(b.waiting, 0, 1)
		b.bytes += next.wanted
		next.bytes += next.wanted
		close(next.admitted)
	}
}

// backlogOf returns the backlog for a new stream of a client. Clients are grouped as for turns.
// Streams without an account, such as those of a proxy, do not wait for each other.
func (s *Server) backlogOf(client string) streamBacklog {
	if client == "" {
		return streamBacklog{client: new(backlog)}
	}
	return streamBacklog{client: &s.backlogs[s.turns.GroupOf(client)]}
}
