package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"lockd/internal/hostname"
	"lockd/transport/peer/bootstrap"
)

// DefaultPeerPort is the peer port of a member whose operator has chosen none.
const DefaultPeerPort = "7411"

// ResolveAddresses fills in the addresses that the operator has left out. known is the peer address
// that this member has announced before, if any. Its errors wrap ErrUsage. After it has succeeded,
// further calls change nothing.
func (c *Config) ResolveAddresses(known string) error {
	if c.Client.URL != "" {
		return nil
	}
	err := c.Peer.resolve(known)
	if err == nil {
		err = c.Client.resolve(c.Peer.Advertise)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUsage, c.Source.locate(err))
	}
	return nil
}

// IsExposed reports whether other machines reach this node or its cluster. Its clients then need API
// tokens. The addresses must be resolved.
func (c *Config) IsExposed() bool {
	return !IsLoopback(c.Client.Listen) || !IsLoopback(c.Peer.Advertise) ||
		slices.ContainsFunc(c.Peer.Founders, func(m bootstrap.Member) bool { return !IsLoopback(m.Address) })
}

// SpeaksTLS reports whether the client port uses TLS. The addresses must be resolved.
func (p *ClientPort) SpeaksTLS() bool {
	return p.TLSCert != "" || !p.Insecure && !IsLoopback(p.Listen)
}

// Host returns the host in URL. It is empty until the addresses are resolved.
func (p *ClientPort) Host() string {
	_, host, _ := strings.Cut(p.URL, "://")
	return (&url.URL{Host: host}).Hostname()
}

// HasAddress reports whether the port has an address to advertise or to listen on.
func (p *PeerPort) HasAddress() bool { return p.Advertise != "" || p.Listen != "" }

// AdvertiseIP has the other nodes reach this one at DefaultPeerPort of ip. Call it before
// Config.ResolveAddresses.
func (p *PeerPort) AdvertiseIP(ip string) { p.Advertise = net.JoinHostPort(ip, DefaultPeerPort) }

func (p *PeerPort) resolve(known string) error {
	if p.Advertise == "" {
		host, port, _ := net.SplitHostPort(p.Listen)
		switch {
		case p.Listen != "" && !isUnspecified(host) && port != "0":
			p.Advertise = p.Listen
		case known != "":
			p.Advertise = known
		case p.Listen == "":
			p.Advertise = "127.0.0.1:" + DefaultPeerPort
		default:
			return refuse("peer-listen", "--peer-listen %s names no address that others can reach: "+
				"give it with --peer-advertise", p.Listen)
		}
	}
	if p.Listen == "" {
		p.Listen = p.Advertise
		if _, port, _ := net.SplitHostPort(p.Advertise); !IsLoopback(p.Advertise) {
			p.Listen = ":" + port
		}
	}
	return nil
}

// resolve assumes that clients reach the node on the same host as the other nodes do.
func (p *ClientPort) resolve(peerAddress string) error {
	peerHost, _, _ := net.SplitHostPort(peerAddress)
	if IsLoopback(peerAddress) {
		p.Listen, peerHost = cmp.Or(p.Listen, "127.0.0.1:7410"), ""
	}
	p.Listen = cmp.Or(p.Listen, ":7410")
	host, port, _ := net.SplitHostPort(p.Listen)
	if isUnspecified(host) {
		host = peerHost
	}
	if p.Advertise == "" {
		if host == "" || port == "0" {
			return refuse("listen", "--listen %s names no address that others can reach: "+
				"give it with --advertise, such as https://n1.example.com:7410", p.Listen)
		}
		scheme := "http"
		if p.SpeaksTLS() {
			scheme = "https"
		}
		p.Advertise = scheme + "://" + net.JoinHostPort(host, port)
	}
	u, err := url.Parse(p.Advertise)
	if err != nil {
		return fmt.Errorf("--advertise: %w", err)
	}
	if u.Scheme == "http" && p.SpeaksTLS() {
		return refuse("advertise", "--advertise %s: clients beyond loopback use TLS, so give https://%s, "+
			"or let them speak plain HTTP with --insecure", p.Advertise, u.Host)
	}
	p.URL = u.Scheme + "://" + hostname.CanonicalAddress(u.Host)
	for _, name := range []string{u.Hostname(), host, peerHost} {
		if name = hostname.Canonical(name); name != "" && !slices.Contains(p.Hosts, name) {
			p.Hosts = append(p.Hosts, name)
		}
	}
	return nil
}

func isUnspecified(host string) bool {
	if host == "" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}

// IsLoopback is hostname.IsLoopback for a HOST:PORT.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && hostname.IsLoopback(host)
}
