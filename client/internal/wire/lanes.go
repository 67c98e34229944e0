package wire

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Lane names one of the nodes behind a URL whose host has several addresses. It is the node with the
// nth address, or another one if that takes no connections. Each lane has connections of its own.
func Lane(url string, n int) string {
	if n == 0 {
		return url
	}
	return url + "#" + strconv.Itoa(n)
}

// splitLane undoes Lane.
func splitLane(node string) (url string, n int) {
	url, number, _ := strings.Cut(node, "#")
	if n, err := strconv.Atoi(number); err == nil && !strings.HasPrefix(node, SocketScheme) {
		return url, n
	}
	return node, 0
}

// hosts connects to the address of a host that belongs to a lane.
type hosts struct {
	dialer   *net.Dialer
	resolver *resolver
	onLanes  func(host string, lanes int)
}

func (h *hosts) dial(ctx context.Context, network, address string, lane int) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address) // net/http always adds a port
	if isIP(host) {
		return h.dialer.DialContext(ctx, network, address)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	found, err := h.resolver.addresses(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	ordered, lanes := inLaneOrder(found, lane)
	if lanes > 1 && h.onLanes != nil {
		h.onLanes(host, min(lanes, maxLanes))
	}
	return dialFirst(ctx, len(ordered), func(i int) (net.Conn, error) {
		return h.dialer.DialContext(ctx, network, net.JoinHostPort(ordered[i].String(), port))
	})
}

// inLaneOrder alternates between IPv4 and IPv6, and begins at the lane's address of each. One address of each
// kind is taken for one node.
func inLaneOrder(all []netip.Addr, lane int) (ordered []netip.Addr, lanes int) {
	byKind := make(map[bool][]netip.Addr)
	for _, a := range all {
		isLikeFirst := a.Is4() == all[0].Is4()
		byKind[isLikeFirst] = append(byKind[isLikeFirst], a)
	}
	lanes = max(len(byKind[true]), len(byKind[false]))
	for i := range lanes {
		for _, kind := range [][]netip.Addr{byKind[true], byKind[false]} {
			if i < len(kind) {
				ordered = append(ordered, kind[(lane+i)%len(kind)])
			}
		}
	}
	return ordered, lanes
}

// dialFirst returns the first of n connections that is made. It begins the next one after a failure, or after
// nextAddress (RFC 8305). The caller must end the others by cancelling ctx.
func dialFirst(ctx context.Context, n int, dial func(i int) (net.Conn, error)) (net.Conn, error) {
	conns, failures := make(chan net.Conn), make(chan error, n)
	var failure error
	for begun, failed := 0, 0; failed < n; {
		var next <-chan time.Time
		if i := begun; i < n {
			begun, next = begun+1, time.After(nextAddress)
			go func() {
				conn, err := dial(i)
				if err != nil {
					failures <- err
					return
				}
				select {
				case conns <- conn:
				case <-ctx.Done():
					_ = conn.Close() // nothing was sent
					failures <- ctx.Err()
				}
			}()
		}
		select {
		case conn := <-conns:
			return conn, nil
		case err := <-failures:
			failed, failure = failed+1, cmp.Or(failure, err)
		case <-next:
		}
	}
	return nil, failure
}
