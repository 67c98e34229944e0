package host

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"

	"lockd/cmd/lockd/internal/config"
)

// LoopbackRemedy follows an error of CheckListeners.
const LoopbackRemedy = "give that setting only the colon and the port, or an IP address of the network"

// FindLoopback returns the reasons why no other machine could use a node with the configuration c. The addresses
// must be resolved.
func FindLoopback(ctx context.Context, c *config.Config) (found []error) {
	if config.IsLoopback(clientAddress(c)) {
		found = append(found, fmt.Errorf("no other machine can use this node, because its clients are sent to %s. "+
			"If others need it, give peer-advertise an address of the network, and listen and advertise no other",
			c.Client.URL))
	}
	for _, err := range CheckListeners(ctx, c, resolveListener(c.Client.Listen), resolveListener(c.Peer.Listen)) {
		found = append(found, fmt.Errorf("%w; %s", err, LoopbackRemedy))
	}
	return found
}

// FindOtherPorts returns a warning for each address that c advertises on this machine with another port than the
// node's, unless a proxy listens there. The addresses must be resolved.
func FindOtherPorts(ctx context.Context, c *config.Config) (found []error) {
	for _, port := range [][2]string{{c.Client.Listen, clientAddress(c)}, {c.Peer.Listen, c.Peer.Advertise}} {
		listen, advertised := port[0], port[1]
		if hasSamePort(listen, advertised) {
			continue
		}
		if resolved := resolveListener(advertised); !IsOwn(resolved) && !config.IsLoopback(resolved) {
			continue
		}
		if _, err := Reach(ctx, advertised); err != nil {
			found = append(found, fmt.Errorf("the node advertises %s, but listens on %s: "+
				"no other machine can connect, unless a proxy or a firewall forwards that port", advertised, listen))
		}
	}
	return found
}

func hasSamePort(a, b string) bool {
	_, first, _ := net.SplitHostPort(a)
	_, second, _ := net.SplitHostPort(b)
	return first == second
}

// resolveListener returns the IP:PORT on which a listener at address would listen, or "".
func resolveListener(address string) string {
	resolved, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return ""
	}
	return resolved.String()
}

// CheckListeners returns an error for each port of c that is advertised to other machines, but open only on
// loopback. That is the result of a machine's own name on Debian, where it resolves to 127.0.1.1. clients and
// peers are the IP:PORT of the listeners.
func CheckListeners(ctx context.Context, c *config.Config, clients, peers string) (found []error) {
	for _, port := range []struct{ flag, listen, bound, advertised string }{
		{"listen", c.Client.Listen, clients, clientAddress(c)},
		{"peer-listen", c.Peer.Listen, peers, c.Peer.Advertise},
	} {
		if isClosedToOthers(ctx, port.bound, port.advertised) {
			found = append(found, fmt.Errorf(
				"no other machine can connect to %s, because %s %s opens only %s, on loopback",
				port.advertised, port.flag, port.listen, port.bound))
		}
	}
	return found
}

func isClosedToOthers(ctx context.Context, bound, advertised string) bool {
	if !config.IsLoopback(bound) || config.IsLoopback(advertised) {
		return false
	}
	// A proxy on this machine may forward another port, or the same port of another address.
	if !hasSamePort(bound, advertised) {
		return false
	}
	if source, err := Reach(ctx, advertised); err == nil && !source.IsLoopback() {
		return false
	}
	// Other machines may resolve the advertised name differently.
	_, port, _ := net.SplitHostPort(bound)
	return !slices.ContainsFunc(Candidates(), func(c Candidate) bool {
		_, err := Reach(ctx, net.JoinHostPort(c.IP.String(), port))
		return err == nil
	})
}

// clientAddress returns the host and the port of the client URL.
func clientAddress(c *config.Config) string {
	u, err := url.Parse(c.Client.URL)
	if err != nil {
		return ""
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]))
}
