package peer

import (
	"context"
	"errors"
	"fmt"
	"net"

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
// must belong to no cluster yet, and the member keeps nothing. The error wraps ErrOtherVersion if the member's
// build is below Config.MinLevel.
func (p *Peer) AskToDial(ctx context.Context, address string, target addressbook.Entry) error {
	conn, w, err := p.greet(ctx, address, "", hello{Dial: &target})
	if err != nil {
		return err
	}
	if err := p.checkLevel(conn.caller.ID); err != nil {
		return err
	}
	switch {
	case w.Dialled == nil: // only a build of level 1 ignores the request
		return fmt.Errorf("%w: %s", ErrOtherVersion, p.upgradeStep(conn.caller.ID, 1))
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
