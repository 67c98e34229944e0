package peer

import (
	"fmt"
	"sync"
	"time"
)

// A link keeps one connection to a member and dials again when it has ended.
type link struct {
	peer   *Peer
	member string

	mu      sync.Mutex  // held during a dial, so that concurrent calls share it
	conn    *clientConn // nil before the first successful dial
	dialled time.Time   // when the last dial was over
	err     error       // of the last dial
}

// Send sends a request to the member to, whose id it is.
//
// If Send returns an error, the request was not sent and answer will not be called.
// Possible causes are a failed dial, a recent failed dial (ErrRedial), a payload
// that is too large, and a full queue. Send blocks only while it dials, for at most
// Config.DialTimeout. The end of the meeting with a silent member interrupts the dial, and later
// calls fail at once.
//
// If Send returns nil, one goroutine calls answer with each answer in turn, perhaps
// before Send returns. last marks the final call. If err is not nil, the connection
// was lost and the outcome is unknown; answers already delivered remain valid. answer
// owns its payload. It must not block, because it delays all answers of the
// connection.
//
// cancel gives the request up: the context on the other side ends and no further
// answer is delivered, except one whose delivery has begun. It may be called at any
// time, repeatedly, and from within answer.
//
// Send does not keep payload.
func (p *Peer) Send(to string, kind byte, payload []byte,
	answer func(payload []byte, last bool, err error),
) (cancel func(), err error) {
	if len(payload) > MaxRequestBytes {
		return nil, fmt.Errorf("%w: the request has %d bytes, %d are allowed", ErrTooLarge, len(payload), MaxRequestBytes)
	}
	l, err := p.link(to)
	if err != nil {
		return nil, err
	}
	conn, err := l.connect()
	if err == nil {
		cancel, err = conn.send(kind, payload, answer)
	}
	if err != nil {
		return nil, fmt.Errorf("send to %s: %w", to, err)
	}
	return cancel, nil
}

// link returns the link to a member, new or known.
func (p *Peer) link(member string) (*link, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil, ErrClosed
	}
	l := p.links[member]
	if l == nil {
		if len(p.links) >= maxDestinations {
			return nil, fmt.Errorf("%w: %d destinations are in use", ErrQueueFull, len(p.links))
		}
		l = &link{peer: p, member: member}
		p.links[member] = l
	}
	return l, nil
}

// connect returns the open connection, or dials.
func (l *link) connect() (*clientConn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn != nil && l.conn.ctx.Err() == nil {
		return l.conn, nil
	}
	if time.Since(l.dialled) < redialAfter {
		if l.err == nil {
			l.err = l.conn.cause()
		}
		return nil, fmt.Errorf("%w: %w", ErrRedial, l.err)
	}
	l.conn, l.err = l.peer.dialLink(l.member)
	l.dialled = time.Now()
	return l.conn, l.err
}

// dialLink opens a link connection and starts to serve it.
func (p *Peer) dialLink(member string) (*clientConn, error) {
	conn, err := p.dial(p.ctx, member, purposeLink)
	p.noteTrouble(member, err)
	if err != nil {
		return nil, err
	}
	c := &clientConn{linkConn: p.newLinkConn(conn), member: member, answers: make(map[uint64]answerFunc)}
	p.config.Logger.Debug("peer link opened", "to", member)
	serving := p.running.Go(func() {
		c.run(p.config.PingEvery)
		p.config.Logger.Debug("peer link ended", "to", member, "cause", c.cause())
	})
	if !serving {
		return nil, ErrClosed
	}
	return c, nil
}
