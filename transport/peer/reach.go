package peer

import (
	"context"
	"errors"
	"fmt"
	"net"

	"lockd/internal/chans"
	"lockd/transport/peer/addressbook"
)

// A dialResult answers hello.Dial.
type dialResult struct {
	// Error is empty if the node has reached the target.
	Error string `json:"error,omitempty"`
	// Connected says that the node still has an older connection with the target.
	Connected bool `json:"connected,omitempty"`
	// Stalled says that the error was ErrStalled.
	Stalled bool `json:"stalled,omitempty"`
}

// AskToDial has the member at address connect to target, which may be this node. It returns nil if
// that has worked, and an error that wraps ErrUnreachable if the member has tried in vain. This node
// must belong to no cluster yet.
//
// A member that runs 0.1.0 dials only addresses in its book. So it is told this node's address, which
// it keeps. For another target the error wraps errors.ErrUnsupported. Other members keep nothing.
func (p *Peer) AskToDial(ctx context.Context, address string, target addressbook.Entry) error {
	conn, w, err := p.greet(ctx, address, "", hello{Dial: &target})
	if err != nil {
		return err
	}
	switch {
	case w.Dialled == nil && target.ID == p.config.ID:
		return p.announceAndWait(ctx, address, w, target)
	case w.Dialled == nil:
		return fmt.Errorf("%s does not dial other nodes on request: %w", conn.caller.ID, errors.ErrUnsupported)
	case w.Dialled.Connected:
		return fmt.Errorf("%w: %w: %s", ErrUnreachable, ErrOnlyOldConnections, w.Dialled.Error)
	case w.Dialled.Stalled:
		return fmt.Errorf("%w: %w", ErrUnreachable, ErrStalled)
	case w.Dialled.Error != "":
		return fmt.Errorf("%w: %s", ErrUnreachable, w.Dialled.Error)
	}
	return nil
}

// dialForCaller answers AskToDial. The caller has the cluster key, with which it could as well put
// the address into the book.
func (p *Peer) dialForCaller(target *addressbook.Entry) *dialResult {
	if _, _, err := p.greet(p.ctx, target.Address, target.ID, hello{}); err != nil {
		return &dialResult{Error: err.Error(), Connected: p.IsConnected(target.ID), Stalled: errors.Is(err, ErrStalled)}
	}
	return new(dialResult)
}

// announceAndWait announces self to the member that has sent w, and waits until that member greets
// this node.
func (p *Peer) announceAndWait(ctx context.Context, address string, w *welcome, self addressbook.Entry) error {
	self.Change = 1
	for _, known := range w.Book {
		if known.ID == self.ID {
			self.Change = known.Change + 1 // only news makes the member greet at once
		}
	}
	announcement := hello{Cluster: w.Cluster, Book: []addressbook.Entry{self}}
	conn, _, err := p.greet(ctx, address, "", announcement)
	if err != nil {
		return err
	}
	// The member may first have to finish a round of greetings.
	ctx, cancel := context.WithTimeout(ctx, 2*p.config.DialTimeout)
	defer cancel()
	for {
		if at, _ := p.greetedAt.Load(conn.caller.ID); at == self.Address {
			return nil
		}
		if !chans.Sleep(ctx, redialAfter) {
			return fmt.Errorf("%w: no connection has arrived", ErrUnreachable)
		}
	}
}

// noteGreeting records for announceAndWait at which address a member has greeted this node.
func (p *Peer) noteGreeting(member string, h *hello) {
	if self, found := h.announced(p.config.ID); found && p.config.ClusterID == "" {
		p.greetedAt.Store(member, self.Address)
	}
}

// SuggestAddress tells the member at address that this node reaches it there, and not at the address
// that it announces. It reports whether the member announces the working address from now on, see
// Config.AdoptAddress. The member may then restart.
func (p *Peer) SuggestAddress(ctx context.Context, address string) (adopted bool, err error) {
	conn, _, err := p.greet(ctx, address, "", hello{})
	if err != nil {
		return false, err
	}
	resolved := conn.RemoteAddr().String()
	_, w, err := p.greet(ctx, resolved, conn.caller.ID, hello{ReachedAt: resolved})
	return err == nil && w.Adopted, err
}

// adoptAddress answers SuggestAddress. It ignores an address behind which a tunnel or a router
// forwards the port, because that may work for this one caller only.
func (p *Peer) adoptAddress(conn net.Conn, reachedAt string) bool {
	return p.config.AdoptAddress != nil && reachedAt == conn.LocalAddr().String() && p.config.AdoptAddress(reachedAt)
}
