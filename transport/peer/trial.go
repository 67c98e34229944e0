package peer

import (
	"context"
	"fmt"
	"net"
	"net/netip"
)

// IsConnected reports whether this node has an open connection with the process of another member.
func (p *Peer) IsConnected(id string) bool {
	meeting, _ := p.meetingWith(id)
	return meeting != nil
}

// Try connects to a member as a process would that has just started. So it does not use the address that this one
// remembers for a host name.
func (p *Peer) Try(ctx context.Context, id string) error {
	address := p.config.Book.Address(id)
	if host, _, err := net.SplitHostPort(address); err == nil && net.ParseIP(host) == nil {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		if err := p.resolver.renew(ctx, host); err != nil {
			return err
		}
	}
	_, _, err := p.greet(ctx, address, id, hello{})
	return err
}

// withSource adds to err from where a member has last called, if it announces another IP address. Its machine may
// have got a new one.
func (p *Peer) withSource(id string, err error) error {
	announced, _ := netip.ParseAddrPort(p.config.Book.Address(id))
	from, _ := p.calledFrom.Load(id)
	if ip, ok := from.(netip.Addr); ok && err != nil && announced.Addr().IsGlobalUnicast() && ip != announced.Addr() {
		return fmt.Errorf("%w; its last connection came from %s: if that is its address now, correct its "+
			"peer-advertise", err, ip)
	}
	return err
}

// noteSource records the IP address from which a member calls.
func (p *Peer) noteSource(conn *memberConn) {
	from, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err == nil && p.config.Book.Address(conn.caller.ID) != "" {
		p.calledFrom.Store(conn.caller.ID, from.Addr().Unmap())
	}
}
