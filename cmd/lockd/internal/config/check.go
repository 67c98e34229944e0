package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/memberid"
	"lockd/transport/peer/bootstrap"
)

// The limits of --timing-multiplier.
const minMultiplier, maxMultiplier = 0.5, 100

// check checks what the operator has given, and parses the flags that Config has in another form.
func (l *Loader) check() error {
	for _, step := range []func() error{
		l.checkValues, l.parseLog, l.config.Client.check, l.config.Peer.check,
		l.parseMembers, l.parseHosts, l.parseProxies,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (l *Loader) checkValues() error {
	switch c := &l.config; {
	case !memberid.ValidName(c.Name):
		return fmt.Errorf("--name %q: a letter is needed and then letters, digits and dashes, "+
			"all in lower case, at most %d", c.Name, memberid.MaxNameBytes)
	case c.DataDir == "":
		return errors.New("--data-dir is empty: name the folder for this node's files")
	case c.TimingMultiplier < minMultiplier || c.TimingMultiplier > maxMultiplier:
		return fmt.Errorf("--timing-multiplier %v: between %v and %v", c.TimingMultiplier, minMultiplier, maxMultiplier)
	}
	return nil
}

func (l *Loader) parseLog() error {
	if l.logFormat != "text" && l.logFormat != "json" {
		return fmt.Errorf("--log-format %q: text or json", l.logFormat)
	}
	l.config.LogJSON, l.config.LogLevel = l.logFormat == "json", hclog.LevelFromString(l.logLevel)
	if l.config.LogLevel == hclog.NoLevel {
		return fmt.Errorf("--log-level %q: trace, debug, info, warn, error or off", l.logLevel)
	}
	return nil
}

func (p *ClientPort) check() error {
	switch {
	case (p.TLSCert == "") != (p.TLSKey == ""):
		return errors.New("--tls-cert and --tls-key go together: give both")
	case p.Listen != "" && !isHostPort(p.Listen):
		return fmt.Errorf("--listen %q: HOST:PORT is needed, such as 127.0.0.1:7410", p.Listen)
	case p.Advertise != "" && !isBaseURL(p.Advertise):
		return fmt.Errorf("--advertise %q: a URL is needed, such as https://n1.example.com:7410", p.Advertise)
	}
	return nil
}

func (p *PeerPort) check() error {
	switch {
	case p.Listen != "" && !isHostPort(p.Listen):
		return fmt.Errorf("--peer-listen %q: HOST:PORT is needed, such as 10.0.0.1:7411", p.Listen)
	case p.Advertise != "" && !isHostPort(p.Advertise):
		return fmt.Errorf("--peer-advertise %q: HOST:PORT is needed, such as 10.0.0.1:7411", p.Advertise)
	}
	return nil
}

func isHostPort(address string) bool {
	_, _, err := net.SplitHostPort(address)
	return err == nil
}

// isBaseURL reports whether text is an HTTP or HTTPS URL without a path.
func isBaseURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && strings.Trim(u.Path, "/") == ""
}

// parseMembers parses --initial-cluster and --peer.
func (l *Loader) parseMembers() error {
	c := &l.config
	founders, err := parseMemberList("--initial-cluster", strings.Split(l.initialCluster, ","))
	if err != nil {
		return err
	}
	others, err := parseMemberList("--peer", l.peers.Value())
	if err != nil {
		return err
	}
	c.Peer.Founders = founders
	for _, member := range append(others, founders...) {
		c.Peer.Contacts = append(c.Peer.Contacts, member.Address)
	}
	if len(founders) == 0 {
		return nil
	}
	self := slices.IndexFunc(founders, func(m bootstrap.Member) bool { return m.Name == c.Name })
	switch count := len(founders); {
	case self < 0:
		return fmt.Errorf("--initial-cluster %s does not have this node, %s: add it, or give the right --name",
			l.initialCluster, c.Name)
	case count != 1 && count != 3 && count != 5:
		return fmt.Errorf("--initial-cluster has %d members: give 1, 3 or 5, "+
			"because an even number tolerates no more failures than one less", count)
	case count > 1 && c.ClusterKey == "":
		return errors.New("--initial-cluster needs --cluster-key: " +
			"make a key with 'lockd key > cluster.key' and give the same file to all nodes")
	}
	if c.Peer.Advertise == "" {
		c.Peer.Advertise = founders[self].Address
	}
	return nil
}

// parseMemberList parses a list of NAME=HOST:PORT. It ignores empty items.
func parseMemberList(flag string, list []string) ([]bootstrap.Member, error) {
	var members []bootstrap.Member
	names, addresses := make(map[string]bool), make(map[string]bool)
	for _, item := range list {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}
		name, address, found := strings.Cut(item, "=")
		_, port, err := net.SplitHostPort(address)
		switch {
		case !found || !memberid.ValidName(name) || err != nil || port == "" || port == "0":
			return nil, fmt.Errorf("%s: %q: NAME=HOST:PORT is needed, such as n1=10.0.0.1:7411", flag, item)
		case names[name]:
			return nil, fmt.Errorf("%s: the name %s is there twice", flag, name)
		case addresses[address]:
			return nil, fmt.Errorf("%s: two nodes have the address %s", flag, address)
		}
		names[name], addresses[address] = true, true
		members = append(members, bootstrap.Member{Name: name, Address: address})
	}
	return members, nil
}

// parseHosts parses --allow-host.
func (l *Loader) parseHosts() error {
	for _, name := range l.allowHosts.Value() {
		if name == "" || strings.ContainsAny(name, ":/ ") || strings.Contains(strings.TrimPrefix(name, "*."), "*") {
			return fmt.Errorf("--allow-host %q: a name without scheme and port is needed, such as locks.example.com",
				name)
		}
		l.config.Client.Hosts = append(l.config.Client.Hosts, strings.ToLower(name))
	}
	return nil
}

// parseProxies parses --proxy. An address is a network of one.
func (l *Loader) parseProxies() error {
	for _, text := range l.proxies.Value() {
		network, err := netip.ParsePrefix(text)
		if address, addressErr := netip.ParseAddr(text); addressErr == nil {
			network, err = address.Prefix(address.BitLen())
		}
		if err != nil {
			return fmt.Errorf("--proxy %q: an IP address or a network such as 10.1.0.0/16 is needed", text)
		}
		l.config.Client.Proxies = append(l.config.Client.Proxies, network)
	}
	return nil
}
