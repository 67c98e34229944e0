package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/hostname"
	"lockd/internal/memberid"
	"lockd/internal/secret"
	"lockd/transport/peer/bootstrap"
)

// The limits of --timing-multiplier.
const minMultiplier, maxMultiplier = 0.5, 100

// check checks what the operator has given, and parses the flags that Config has in another form.
func (l *Loader) check() error {
	for _, step := range []func() error{
		l.checkValues, l.parseLog, l.config.Client.check, l.config.Peer.check,
		l.parseMembers, l.parseHosts, l.parseProxies, l.checkTypos, l.checkDev,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// keyFiles are the settings that name a file which may contain a key.
var keyFiles = []string{"cluster-key", "tls-cert", "tls-key"}

// RequireFiles returns an error if one of these settings leads to no file. Call it before other errors can repeat
// the value, which may then be the key itself.
func (c *Config) RequireFiles(settings ...string) error {
	paths := c.paths()
	for _, name := range settings {
		_, err := os.Stat(paths[name])
		isHidden := filepath.IsAbs(paths[name]) && errors.Is(err, fs.ErrPermission)
		if paths[name] != "" && err != nil && !isHidden {
			return fmt.Errorf("%w: --%s: %w: a file name belongs there", ErrUsage, name, secret.WithoutPath(err))
		}
	}
	return nil
}

// paths returns the settings that name the files which the node reads.
func (c *Config) paths() map[string]string {
	return map[string]string{
		"data-dir": c.DataDir, "cluster-key": c.ClusterKey, "tls-cert": c.Client.TLSCert, "tls-key": c.Client.TLSKey,
	}
}

func (l *Loader) checkValues() error {
	switch c := &l.config; {
	case !memberid.ValidName(c.Name):
		return refuse("name", "--name %q: %s%s", c.Name, memberid.BrokenRule(c.Name), nameAdvice(c.Name))
	case c.DataDir == "":
		return refuse("data-dir", "--data-dir is empty: name the folder for this node's files")
	case math.IsNaN(c.TimingMultiplier) || c.TimingMultiplier < minMultiplier || c.TimingMultiplier > maxMultiplier:
		return refuse("timing-multiplier", "--timing-multiplier %v: between %v and %v",
			c.TimingMultiplier, minMultiplier, maxMultiplier)
	case c.Snapshots.Entries == 0:
		return refuse("snapshot-entries", "--snapshot-entries 0: at least 1, because snapshots cannot be turned off")
	case c.Snapshots.Bytes == 0:
		return refuse("snapshot-bytes", "--snapshot-bytes 0: at least 1, because snapshots cannot be turned off")
	case c.Snapshots.Interval <= 0:
		return refuse("snapshot-interval", "--snapshot-interval %v: a positive duration is needed, such as 5s",
			c.Snapshots.Interval)
	}
	return nil
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// nameAdvice suggests a member's name in place of one that is not valid. It returns "" if it knows none.
func nameAdvice(name string) string {
	right := strings.Trim(notInName.ReplaceAllString(strings.ToLower(name), "-"), "-")
	if right != "" && right[0] <= '9' {
		right = "n" + right
	}
	if dash := strings.LastIndexByte(right, '-'); memberid.Valid(right) {
		right = right[:dash] + right[dash+1:]
	}
	if memberid.ValidName(name) || !memberid.ValidName(right) {
		return ""
	}
	return ". Write: " + right
}

func (l *Loader) parseLog() error {
	if l.logFormat != "text" && l.logFormat != "json" {
		return refuse("log-format", "--log-format %q: text or json", l.logFormat)
	}
	l.config.LogJSON, l.config.LogLevel = l.logFormat == "json", hclog.LevelFromString(l.logLevel)
	if l.config.LogLevel == hclog.NoLevel {
		return refuse("log-level", "--log-level %q: trace, debug, info, warn, error or off", l.logLevel)
	}
	return nil
}

func (p *ClientPort) check() error {
	switch {
	case p.TLSCert == "" && p.TLSKey != "":
		return refuse("tls-key", "--tls-key and --tls-cert go together: give both")
	case p.TLSCert != "" && p.TLSKey == "":
		return refuse("tls-cert", "--tls-cert and --tls-key go together: give both")
	case p.Listen != "" && !isHostPort(p.Listen):
		return refuse("listen", "--listen %q: HOST:PORT is needed, such as 127.0.0.1:7410 or [::1]:7410",
			p.Listen)
	case p.Advertise != "" && !isBaseURL(p.Advertise):
		return refuse("advertise", "--advertise %q: a URL is needed, such as https://n1.example.com:7410",
			p.Advertise)
	}
	return nil
}

func (p *PeerPort) check() error {
	switch {
	case p.Listen != "" && !isHostPort(p.Listen):
		return refuse("peer-listen", "--peer-listen %q: HOST:PORT is needed, such as 10.0.0.1:7411", p.Listen)
	case p.Advertise != "" && !isHostPort(p.Advertise):
		return refuse("peer-advertise", "--peer-advertise %q: HOST:PORT is needed, such as 10.0.0.1:7411",
			p.Advertise)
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
	founders, err := parseMemberList("initial-cluster", strings.Split(l.initialCluster, ","))
	if err != nil {
		return err
	}
	others, err := parseMemberList("peer", l.peers.Value())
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
		return refuse("initial-cluster", "--initial-cluster %s does not have this node, %s: "+
			"add it, or give the right --name", l.initialCluster, c.Name)
	case count != 1 && count != 3 && count != 5:
		return refuse("initial-cluster", "--initial-cluster has %d members: give 1, 3 or 5, "+
			"because an even number adds no fault tolerance", count)
	case count > 1 && c.ClusterKey == "":
		return refuse("initial-cluster", "--initial-cluster needs --cluster-key: "+
			"make a key with 'lockd key > cluster.key' and give the same file to all nodes")
	}
	c.Peer.Advertise = cmp.Or(c.Peer.Advertise, founders[self].Address)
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
		case !found || err != nil || port == "" || port == "0":
			return nil, refuse(flag, "--%s: %q: NAME=HOST:PORT is needed, such as n1=10.0.0.1:7411", flag, item)
		case !memberid.ValidName(name):
			return nil, refuse(flag, "--%s: %q: NAME=HOST:PORT is needed, and %s%s",
				flag, item, memberid.BrokenRule(name), nameAdvice(name))
		case names[name]:
			return nil, refuse(flag, "--%s: the name %s appears twice", flag, name)
		case addresses[hostname.CanonicalAddress(address)]:
			return nil, refuse(flag, "--%s: two nodes have the address %s", flag, address)
		}
		names[name], addresses[hostname.CanonicalAddress(address)] = true, true
		members = append(members, bootstrap.Member{Name: name, Address: address})
	}
	return members, nil
}

// parseProxies parses --proxy. An address is a network of one.
func (l *Loader) parseProxies() error {
	for _, text := range l.proxies.Value() {
		network, err := netip.ParsePrefix(text)
		if address, addressErr := netip.ParseAddr(text); addressErr == nil {
			network, err = address.Prefix(address.BitLen())
		}
		if err != nil {
			return refuse("proxy", "--proxy %q: an IP address or a network such as 10.1.0.0/16 is needed", text)
		}
		l.config.Client.Proxies = append(l.config.Client.Proxies, network)
	}
	return nil
}
