package client

import (
	"errors"
	"slices"
	"time"
)

// A client that is never closed must not leak. So a session without locks is closed after a
// while, and the connections follow by themselves. That is too slow for a program that makes
// a client for each request: there, new clients make the oldest ones disconnect. The next call of
// such a client connects again.

// errIdle is the cause of a session that was closed because nothing used it.
var errIdle = errors.New("the session was idle")

// noteConnected records that a call may have opened a connection.
func (c *Client) noteConnected() {
	if c.connected.Load() || c.connected.Swap(true) {
		return
	}
	for _, old := range c.process.addClient(c, !c.used.Swap(true)) {
		old.connected.Store(false)
		old.disconnectIfIdle()
	}
}

// addClient returns the clients that should disconnect. Only a new client displaces others, so that
// many long-lived clients do not displace each other for ever. It displaces two, so that the list shrinks.
func (p *process) addClient(c *Client, isNew bool) (displaced []*Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if isNew && len(p.connected) >= maxConnectedClients {
		displaced = slices.Clone(p.connected[:2])
		p.connected = slices.Delete(p.connected, 0, 2)
	}
	if c.ctx.Err() == nil {
		p.connected = append(p.connected, c)
	}
	return displaced
}

func (p *process) removeClient(c *Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.connected = slices.DeleteFunc(p.connected, func(other *Client) bool { return other == c })
}

// disconnectIfIdle closes the sessions without locks. If there are no others, it closes the
// connections, too.
func (c *Client) disconnectIfIdle() {
	c.background.Go(func() {
		for _, s := range c.openSessions() {
			s.closeIfIdle(0)
		}
		if len(c.openSessions()) == 0 {
			c.wire.CloseIdle()
		}
	})
}

// closeIfIdle closes the session if it has had no hold and no acquire for that long. It spares a session whose lost
// guard may still be at work, because the close would let go for that guard.
func (s *session) closeIfIdle(after time.Duration) {
	s.mu.Lock()
	isStopping := len(s.stillStopping()) > 0
	isIdle := s.ctx.Err() == nil && len(s.holds) == 0 && !isStopping && s.c.now()-s.lastUsed >= after
	if isIdle { // its guards, if any, have ended
		s.cancel(errIdle)
	}
	s.mu.Unlock()
	if isIdle {
		_ = s.close(s.c.ctx) // otherwise it expires, which harms no lock
	}
}
