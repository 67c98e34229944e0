package admission

import (
	"slices"
	"time"
)

// net/http reads each header with a buffer from a pool, and never shrinks it. So after a long header, any connection
// that waits for a header may hold a buffer of that size, although it has sent nothing.

// SetReadDeadline implements net.Conn. Only its near deadline tells a connection that waits for the rest of a header
// from an idle one.
func (c *clientConn) SetReadDeadline(t time.Time) error {
	var near time.Duration
	if !t.IsZero() && time.Until(t) < nearDeadline {
		near = max(1, t.Sub(c.all.began))
	}
	c.nearDeadline.Store(int64(near))
	return c.Conn.SetReadDeadline(t)
}

func (c *clientConn) awaitsHeader() bool {
	return c.idleSince.Load() != 0 && c.nearDeadline.Load() != 0
}

// noteHeader closes connections that wait for a header, until each of the others could hold size bytes.
func (l *connections) noteHeader(size int) {
	if size > freeBufferBytes {
		for _, c := range l.evictAwaiting(l.buffers.limit / min(size, ConnectionBytes)) {
			l.closeEvicted(c)
		}
	}
}

// evictAwaiting removes the connections that wait for a header, except the keep lowest in rank.
func (l *connections) evictAwaiting(keep int) []*clientConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) <= keep {
		return nil
	}
	now := l.now()
	var awaiting []*clientConn
	ranks := make(map[*clientConn][]int64)
	for c := range l.open {
		if c.awaitsHeader() {
			rank := l.rank(c, now)
			awaiting, ranks[c] = append(awaiting, c), rank[:]
		}
	}
	if len(awaiting) <= keep {
		return nil
	}
	slices.SortFunc(awaiting, func(a, b *clientConn) int { return slices.Compare(ranks[a], ranks[b]) })
	for _, c := range awaiting[keep:] {
		l.remove(c)
	}
	l.shortages.record(now)
	return awaiting[keep:]
}
