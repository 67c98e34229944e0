package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"lockd/internal/chans"
)

// A resolver looks up host names in the background and remembers the last answer. A name
// server that takes seconds thus delays the first connection to a host, but no later one.
type resolver struct {
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
	// start runs a function in a goroutine. It returns false if the peer port is closed.
	start func(func()) bool
	ctx   context.Context

	mu    sync.Mutex
	hosts map[string]*resolved
}

// resolved is what is known of one host.
type resolved struct {
	addresses []netip.Addr
	err       error         // of the last look-up
	at        time.Time     // when the last look-up was over
	running   chan struct{} // closed when the present look-up is over; nil if there is none
}

// addresses returns the IP addresses of host. It waits for a name server only if it does not
// know any. The caller calls it again for each connection, which keeps the answer fresh.
func (r *resolver) addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip}, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.hosts[host]
	if h == nil {
		if len(r.hosts) >= maxDestinations {
			clear(r.hosts)
		}
		h = new(resolved)
		r.hosts[host] = h
	}
	if h.running == nil && time.Since(h.at) > lookupEvery {
		running := make(chan struct{})
		if r.start(func() { r.refresh(host, h, running) }) {
			h.running = running
		}
	}
	if running := h.running; len(h.addresses) == 0 && running != nil {
		r.mu.Unlock()
		chans.Await(ctx, running)
		r.mu.Lock()
	}
	switch {
	case len(h.addresses) > 0:
		return h.addresses, nil
	case h.err != nil:
		return nil, h.err
	}
	return nil, fmt.Errorf("the name server has not answered yet for %s", host)
}

// renew looks host up now, and returns the error of that.
func (r *resolver) renew(ctx context.Context, host string) error {
	found, err := r.lookup(ctx, "ip", host)
	r.mu.Lock()
	defer r.mu.Unlock()
	if h := r.hosts[host]; h != nil && err == nil && len(found) > 0 {
		h.addresses = found
	}
	return err
}

func (r *resolver) refresh(host string, h *resolved, running chan struct{}) {
	ctx, cancel := context.WithTimeout(r.ctx, lookupTimeout)
	defer cancel()
	found, err := r.lookup(ctx, "ip", host)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && len(found) > 0 {
		h.addresses = found
	}
	h.err, h.at, h.running = err, time.Now(), nil
	close(running)
}

// resolve returns an IP:PORT for each address of a HOST:PORT, or else an error.
func (r *resolver) resolve(ctx context.Context, address string) (resolved []string, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, err := r.addresses(ctx, host)
	for _, ip := range ips {
		resolved = append(resolved, net.JoinHostPort(ip.String(), port))
	}
	return resolved, err
}

// connect opens a TCP connection to one of the addresses of a HOST:PORT. Each of them has at most
// timeout.
func (r *resolver) connect(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	addresses, failed := r.resolve(ctx, address)
	for i, address := range addresses {
		conn, err := dialShare(ctx, address, len(addresses)-i, timeout)
		if err == nil {
			return conn, nil
		}
		failed = errors.Join(failed, err)
	}
	return nil, failed
}

// dialShare dials within timeout, and within its share of the time that is left for it and the
// addresses after it.
func dialShare(ctx context.Context, address string, left int, timeout time.Duration) (net.Conn, error) {
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/time.Duration(left))
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
