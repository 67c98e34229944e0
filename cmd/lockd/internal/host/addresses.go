package host

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"lockd/cmd/lockd/internal/config"
)

// A Candidate is an IP address of this machine at which other machines may reach it.
type Candidate struct {
	IP        netip.Addr
	Interface string
}

func (c Candidate) String() string { return fmt.Sprintf("%s (%s)", c.IP, c.Interface) }

// Candidates returns the addresses of the interfaces that are up, the likeliest first. It leaves out
// loopback, link-local and temporary addresses. The result is empty on a machine without a network.
func Candidates() []Candidate {
	var all []Candidate
	interfaces, _ := net.Interfaces() // a machine that does not tell has no candidates
	for _, device := range interfaces {
		addresses, _ := device.Addrs()
		for _, address := range addresses {
			if prefix, err := netip.ParsePrefix(address.String()); err == nil && device.Flags&net.FlagUp != 0 {
				all = append(all, Candidate{prefix.Addr(), device.Name})
			}
		}
	}
	all = slices.DeleteFunc(all, func(c Candidate) bool { return Lasting(c.IP) != c.IP })
	return rank(all, RouteSource(beyond4), Lasting(RouteSource(beyond6)))
}

// No network has these addresses, so the default routes lead to them.
const beyond4, beyond6 = "192.0.2.1:9", "[2001:db8::1]:9"

// DefaultSource returns the address of the default route, IPv4 first. It works where Candidates may not look.
func DefaultSource() netip.Addr { return cmp.Or(RouteSource(beyond4), RouteSource(beyond6)) }

// rank drops unusable addresses. It puts those of the default routes first, then IPv4 before IPv6.
func rank(all []Candidate, defaults ...netip.Addr) []Candidate {
	place := func(c Candidate) int {
		if at := slices.Index(defaults, c.IP); at >= 0 && c.IP.Is4() {
			return 0
		} else if c.IP.Is4() {
			return 1
		} else if at >= 0 {
			return 2
		}
		return 3
	}
	all = slices.DeleteFunc(all, func(c Candidate) bool { return !c.IP.IsGlobalUnicast() })
	slices.SortStableFunc(all, func(a, b Candidate) int { return place(a) - place(b) })
	return all
}

// RouteSource returns the address from which this machine would reach destination, if any. No packet is
// sent: the kernel only looks up the route.
func RouteSource(destination string) netip.Addr {
	conn, err := net.Dial("udp", destination)
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// List returns the candidates as text for an operator.
func List(candidates []Candidate) string {
	var texts []string
	for _, c := range candidates {
		texts = append(texts, c.String())
	}
	return strings.Join(texts, ", ")
}

// IsOwn reports whether the host of a HOST:PORT is one of the Candidates.
func IsOwn(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && slices.ContainsFunc(Candidates(), func(c Candidate) bool { return c.IP == parsed.Addr() })
}

// CheckAdvertised returns an error that wraps config.ErrUsage if c advertises an address to which no
// other machine can connect. It skips an address that is not resolved yet.
func CheckAdvertised(c *config.Config) error {
	if c.Peer.Advertise != "" {
		if err := CheckDestination(c.Peer.Advertise); err != nil {
			return withCandidates(fmt.Errorf("%w: --peer-advertise %s: %w", config.ErrUsage, c.Peer.Advertise, err))
		}
	}
	if u, err := url.Parse(c.Client.Advertise); err == nil && c.Client.Advertise != "" {
		err := checkHost(u.Hostname())
		if _, port, _ := net.SplitHostPort(c.Client.Listen); u.Port() != "" && u.Port() != port { // else see CheckPorts
			err = CheckDestination(u.Host)
		}
		if err != nil {
			return withCandidates(fmt.Errorf("%w: --advertise %s: %w", config.ErrUsage, c.Client.Advertise, err))
		}
	}
	return nil
}

// Resolve is Config.ResolveAddresses and CheckAdvertised.
func Resolve(c *config.Config, known string) error {
	if err := c.ResolveAddresses(known); err != nil {
		return withCandidates(err)
	}
	return CheckAdvertised(c)
}

func withCandidates(err error) error {
	if all := Candidates(); len(all) > 0 {
		return fmt.Errorf("%w. This machine has %s", err, List(all))
	}
	return err
}

// CheckDestination says why another machine cannot connect to a HOST:PORT, on any network.
func CheckDestination(address string) error {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		return errors.New("the port must be a number from 1 to 65535")
	}
	return checkHost(name)
}

func checkHost(name string) error {
	ip, err := netip.ParseAddr(name)
	switch ip = ip.Unmap(); {
	case ip.IsUnspecified() || err != nil && strings.Trim(name, "0.") == "":
		return errors.New("that means all addresses of a machine, and others cannot connect to it: " +
			"give the address at which they reach this one")
	case ip.IsMulticast() || ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return errors.New("that is a multicast or broadcast address: give the one at which others reach this machine")
	case ip.Is6() && ip.IsLinkLocalUnicast():
		return errors.New("a link-local IPv6 address is written differently on each machine: give another one")
	}
	return nil
}

// IsForeign reports whether the host of a HOST:PORT is an IP address of another machine.
func IsForeign(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && parsed.Addr().IsGlobalUnicast() && !IsOwn(address)
}
