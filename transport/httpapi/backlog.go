package httpapi

import "sync"

// backlog counts the bytes of one client's requests that a node has read from streams and has not
// answered. The node then decodes messages only as fast as the cluster applies their commands,
// however many streams the client opens. The zero value is empty.
type backlog struct {
	mu    sync.Mutex
	bytes int
	// shrunk is closed when bytes falls. It is nil unless a stream waits.
	shrunk chan struct{}
}

// streamBacklog is one stream's part of a backlog.
type streamBacklog struct {
	client *backlog
	// client.mu guards these.
	bytes  int
	closed bool
}

// reserve waits until there is room for a message of that size, and adds it. A stream with few
// requests always has room, so that its keepalives do not wait for the client's other streams.
func (s *streamBacklog) reserve(size int) {
	b := s.client
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.bytes >= maxBacklogBytes && s.bytes+size > reservedBacklogBytes {
		if b.shrunk == nil {
			b.shrunk = make(chan struct{})
		}
		shrunk := b.shrunk
		b.mu.Unlock()
		<-shrunk
		b.mu.Lock()
	}
	s.addLocked(size)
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
	if size < 0 && b.shrunk != nil {
		close(b.shrunk)
		b.shrunk = nil
	}
}

// backlogOf returns the backlog for a new stream of a client. Clients are grouped as for turns.
// Streams without an account, such as those of a proxy, do not wait for each other.
func (s *Server) backlogOf(client string) streamBacklog {
	if client == "" {
		return streamBacklog{client: new(backlog)}
	}
	return streamBacklog{client: &s.backlogs[s.turns.indexOf(client)]}
}
