package peer

import (
	"context"
	"errors"
	"net"
	"syscall"

	"lockd/internal/chans"
)

// Stopped delivers the id of a member whose process has probably exited: the meeting with the
// member has ended, and its address refuses a new TCP connection. A closed connection alone, a
// timeout and a dial that succeeds are not reported.
//
// One exit is reported up to len(probePauses) times within about 250 ms, because a late message of
// the dead process may make the receiver discard the first report. The reports stop when the member
// has met this node again. They are dropped while the channel is full. The channel is never closed.
//
// A firewall that rejects connections looks the same, so safety must not depend on a report.
func (p *Peer) Stopped() <-chan string { return p.stopped }

// probe dials a member whose meeting has just ended, and reports each refusal. It dials several
// times, because a process that is exiting may still accept a connection. No dial waits for another.
func (p *Peer) probe(member, address string) {
	hasMet := func() bool { return p.config.Checker.Met(member) != nil }
	for _, pause := range probePauses {
		if !chans.Sleep(p.ctx, pause) || hasMet() {
			return
		}
		p.running.Go(func() {
			ctx, cancel := context.WithTimeout(p.ctx, p.config.DialTimeout)
			defer cancel()
			if !p.resolver.refuses(ctx, address) || hasMet() {
				return
			}
			chans.TrySend(p.stopped, member)
		})
	}
}

// refuses reports whether every IP address of a HOST:PORT refuses a TCP connection.
func (r *resolver) refuses(ctx context.Context, address string) bool {
	addresses, err := r.resolve(ctx, address)
	for _, address := range addresses {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return false
		}
	}
	return err == nil
}
