package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"lockd/cluster"
	"lockd/internal/memberid"
	"lockd/transport/peer/bootstrap"
)

const description = `Without flags, lockd reads its settings from /etc/lockd/lockd.yaml and keeps its files in
/var/lib/lockd. If there is no such file, it runs a cluster of one node on loopback and
keeps its files in ./lockd-data.

You can give every flag as a variable (--data-dir: LOCKD_DATA_DIR) or as a key of
the YAML file that --config names (data-dir: /var/lib/lockd). A flag wins over a
variable, and a variable over the file.

Three machines become a cluster with three commands. The first prints the other two:

  n1$ sudo lockd init
  n2$ sudo lockd join 10.0.0.1:7411 TOKEN
  n3$ sudo lockd join 10.0.0.1:7411 TOKEN

Where a program writes the settings, every node has the same list and the same key, which
'lockd key' makes:

  lockd --name n1 --cluster-key cluster.key \
    --initial-cluster n1=10.0.0.1:7411,n2=10.0.0.2:7411,n3=10.0.0.3:7411`

// The limits of --timing-multiplier.
const minMultiplier, maxMultiplier = 0.5, 100

// options are the settings of a node.
type options struct {
	configFile          string
	listen, advertise   string
	allowHosts          cli.StringSlice
	proxies             cli.StringSlice
	name                string
	peerListen          string
	peerAdvertise       string
	initialCluster      string
	peers               cli.StringSlice
	clusterKey          string
	jumps               uint64
	auditLog            string
	socket              string
	insecure            bool
	tlsCert, tlsKey     string
	logLevel, logFormat string
	timingMultiplier    float64
	// node has the settings that the cluster package takes as they are.
	node cluster.Config

	installation installation

	// complete derives these.
	//
	// isNamed says that name was given and is not the default.
	isNamed bool
	// founders are the members in --initial-cluster.
	founders []bootstrap.Member
	// contacts are the addresses in --initial-cluster and --peer.
	contacts []string
	// certificate is that of --tls-cert, or nil.
	certificate *certificateFiles
	// installed says that the settings are those of the installed node, and isBare that no flag has named them.
	installed, isBare bool
	// hosts are the names by which clients may call this node, in lower case.
	hosts []string
	// proxyNetworks are those of --proxy.
	proxyNetworks []netip.Prefix
	level         hclog.Level
}

func newOptions() *options {
	return &options{node: cluster.DefaultConfig(), installation: defaultInstallation()}
}

// flags is the one list of settings. Variables and keys of the configuration file
// follow from the names of the flags.
func (o *options) flags() []cli.Flag {
	n := &o.node
	return []cli.Flag{
		&cli.StringFlag{Name: "config", Destination: &o.configFile, Usage: "read settings from the YAML `FILE`"},
		&cli.StringFlag{Name: "name", Destination: &o.name, Value: "n1", Usage: "the `NAME` of a new member: a to z, 0 to 9 and -, a letter first"},
		&cli.StringFlag{Name: "data-dir", Destination: &n.DataDir, Value: "lockd-data", Usage: "keep the log and the snapshots in `DIR`"},
		&cli.StringFlag{Name: "listen", Destination: &o.listen, Usage: "serve clients on `HOST:PORT` (default: 127.0.0.1:7410; port 7410 of all addresses if --peer-advertise is not loopback)"},
		&cli.StringFlag{Name: "socket", Destination: &o.socket, Usage: "serve root and the user of lockd on the Unix socket `PATH` (default: /run/lockd/lockd.sock if lockd may write there, else lockd.sock in --data-dir)"},
		&cli.StringFlag{Name: "advertise", Destination: &o.advertise, Usage: "the `URL` at which clients reach this node (default: that of --listen, with the host of --peer-advertise if it names none)"},
		&cli.StringSliceFlag{Name: "proxy", Destination: &o.proxies, Usage: "`ADDRESS` or network of a proxy or gateway with many clients behind it, which may use more than one client's share of the limits; repeatable"},
		&cli.StringSliceFlag{Name: "allow-host", Destination: &o.allowHosts, Usage: "also serve requests whose Host header is `NAME`, such as a load balancer's, or *.example.com; repeatable (IP addresses, names without a dot, the name in --advertise, and all names over TLS are always served)"},
		&cli.StringFlag{Name: "peer-listen", Destination: &o.peerListen, Usage: "serve the other nodes on `HOST:PORT` (default: the port of --peer-advertise, on all addresses if that is not loopback)"},
		&cli.StringFlag{Name: "peer-advertise", Destination: &o.peerAdvertise, Usage: "the `HOST:PORT` at which the other nodes reach this one (default: that in --initial-cluster or --peer-listen, else as before, at first 127.0.0.1:7411)"},
		&cli.StringSliceFlag{Name: "peer", Destination: &o.peers, Usage: "where another member is now, as `NAME=HOST:PORT`, if all have moved at once; repeatable"},
		&cli.StringFlag{Name: "initial-cluster", Destination: &o.initialCluster, Usage: "found a cluster with the 1, 3 or 5 members of `LIST`, the same on each: n1=host:port,n2=host:port,n3=host:port (default: this node alone)"},
		&cli.StringFlag{Name: "cluster-key", Destination: &o.clusterKey, Usage: "the `FILE` with the secret that all members share (default: cluster.key in --data-dir)"},
		&cli.BoolFlag{Name: "insecure", DisableDefaultText: true, Destination: &o.insecure, Usage: "speak plain HTTP beyond loopback, too, for a proxy that ends TLS"},
		&cli.StringFlag{Name: "tls-cert", Destination: &o.tlsCert, Usage: "certificate `FILE` (PEM) of the client port (default: none on loopback; beyond it, one of the cluster's own authority, which 'lockctl ca' prints)"},
		&cli.StringFlag{Name: "tls-key", Destination: &o.tlsKey, Usage: "key `FILE` (PEM) of the client port"},
		&cli.StringFlag{Name: "audit-log", Destination: &o.auditLog, Usage: "append every change of locks, sessions, users and members to `FILE`, as JSON lines; SIGHUP reopens it"},
		&cli.StringFlag{Name: "log-level", Destination: &o.logLevel, Value: "info", Usage: "`LEVEL`: trace, debug, info, warn, error or off"},
		&cli.StringFlag{Name: "log-format", Destination: &o.logFormat, Value: "text", Usage: "`FORMAT`: text or json"},
		&cli.Float64Flag{Name: "timing-multiplier", Destination: &o.timingMultiplier, Value: 1,
			Usage: "stretch all timeouts by `X`, the same on every node; slow disks and links rarely need it"},
		&cli.Uint64Flag{Name: "snapshot-entries", Destination: &n.SnapshotEntries, Value: n.SnapshotEntries, Usage: "take a snapshot after `N` log entries"},
		&cli.Uint64Flag{Name: "snapshot-bytes", Destination: &n.SnapshotBytes, Value: n.SnapshotBytes, Usage: "take a snapshot after `N` bytes of log entries, if that comes first"},
		&cli.Uint64Flag{Name: "trailing-logs", Destination: &n.TrailingLogs, Value: n.TrailingLogs, Usage: "keep `N` log entries behind a snapshot for nodes that lag, but no more than --snapshot-bytes"},
		&cli.DurationFlag{Name: "snapshot-interval", Destination: &n.Timing.SnapshotCheck, Value: n.Timing.SnapshotCheck, Usage: "check every `DURATION` whether a snapshot is due"},
	}
}

// complete adds the settings from env and from the configuration file to those from
// the command line, and checks them all. Its errors say what to do.
func (o *options) complete(c *cli.Context, env []string) error {
	if c.Args().Present() && c.Command.ArgsUsage == "" {
		return fmt.Errorf("unexpected argument %q: only flags are allowed here. To take locks or to see the cluster, use lockctl", c.Args().First())
	}
	flags := c.LocalFlagNames() // later it also has those from env
	if err := setFromEnv(c, env); err != nil {
		return err
	}
	if err := o.useInstalledConfig(c.Command.Name, flags); err != nil {
		return err
	}
	if o.configFile != "" {
		if err := setFromFile(c, o.configFile); err != nil {
			return err
		}
	}
	o.useInstalledFolder(c)
	o.isNamed = c.IsSet("name")
	for _, check := range []func() error{o.checkValues, o.checkTLS, o.checkClientAddress, o.checkMembers, o.checkHosts, o.checkProxies} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (o *options) checkValues() error {
	switch {
	case !memberid.ValidName(o.name):
		return fmt.Errorf("--name %q: a letter is needed and then letters, digits and dashes, all in lower case, at most %d", o.name, memberid.MaxNameBytes)
	case o.node.DataDir == "":
		return errors.New("--data-dir is empty: name the folder for this node's files")
	case o.timingMultiplier < minMultiplier || o.timingMultiplier > maxMultiplier:
		return fmt.Errorf("--timing-multiplier %v: between %v and %v", o.timingMultiplier, minMultiplier, maxMultiplier)
	case o.logFormat != "text" && o.logFormat != "json":
		return fmt.Errorf("--log-format %q: text or json", o.logFormat)
	}
	if o.level = hclog.LevelFromString(o.logLevel); o.level == hclog.NoLevel {
		return fmt.Errorf("--log-level %q: trace, debug, info, warn, error or off", o.logLevel)
	}
	return nil
}

// checkClientAddress checks what the operator has given. setClientAddress adds the defaults.
func (o *options) checkClientAddress() error {
	if _, _, err := net.SplitHostPort(o.listen); o.listen != "" && err != nil {
		return fmt.Errorf("--listen %q: HOST:PORT is needed, such as 127.0.0.1:7410", o.listen)
	}
	u, err := url.Parse(o.advertise)
	if o.advertise != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "") {
		return fmt.Errorf("--advertise %q: a URL is needed, such as https://n1.example.com:7410", o.advertise)
	}
	return nil
}

// setAddresses completes all addresses of this node. known is the peer address that this member
// has announced before, if any. Further calls change nothing.
func (o *options) setAddresses(known string) error {
	if o.node.ClientURL != "" {
		return nil
	}
	err := o.setPeerAddresses(known)
	if err == nil {
		err = o.setClientAddress()
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return nil
}

// isExposed reports whether other machines reach this node or its cluster. Its clients then need tokens.
func (o *options) isExposed() bool {
	return !isLoopback(o.listen) || !isLoopback(o.peerAdvertise) ||
		slices.ContainsFunc(o.founders, func(m bootstrap.Member) bool { return !isLoopback(m.Address) })
}

// setClientAddress completes --listen and --advertise: clients reach a node where the other nodes do.
func (o *options) setClientAddress() error {
	peerHost, _, _ := net.SplitHostPort(o.peerAdvertise)
	if isLoopback(o.peerAdvertise) {
		o.listen, peerHost = cmp.Or(o.listen, "127.0.0.1:7410"), ""
	}
	o.listen = cmp.Or(o.listen, ":7410")
	host, port, _ := net.SplitHostPort(o.listen)
	if isUnspecified(host) {
		host = peerHost
	}
	if o.advertise == "" {
		if host == "" || port == "0" {
			return fmt.Errorf("--listen %s names no address that others can reach: give it with --advertise, such as https://n1.example.com:7410", o.listen)
		}
		scheme := "http"
		if o.speaksTLS() {
			scheme = "https"
		}
		o.advertise = scheme + "://" + net.JoinHostPort(host, port)
	}
	u, err := url.Parse(o.advertise)
	if err != nil {
		return fmt.Errorf("--advertise: %w", err)
	}
	if u.Scheme == "http" && o.speaksTLS() {
		return fmt.Errorf("--advertise %s: clients beyond loopback use TLS, so give https://%s, or let them speak plain HTTP with --insecure", o.advertise, u.Host)
	}
	o.node.ClientURL = u.Scheme + "://" + u.Host
	for _, name := range []string{u.Hostname(), host, peerHost} {
		if name = strings.ToLower(name); name != "" && !slices.Contains(o.hosts, name) {
			o.hosts = append(o.hosts, name)
		}
	}
	return nil
}

// checkMembers reads the addresses of the members.
func (o *options) checkMembers() (err error) {
	for flag, address := range map[string]string{"--peer-listen": o.peerListen, "--peer-advertise": o.peerAdvertise} {
		if _, _, err := net.SplitHostPort(address); address != "" && err != nil {
			return fmt.Errorf("%s %q: HOST:PORT is needed, such as 10.0.0.1:7411", flag, address)
		}
	}
	if o.founders, err = parseMembers("--initial-cluster", strings.Split(o.initialCluster, ",")); err != nil {
		return err
	}
	others, err := parseMembers("--peer", o.peers.Value())
	if err != nil {
		return err
	}
	for _, member := range append(others, o.founders...) {
		o.contacts = append(o.contacts, member.Address)
	}
	if len(o.founders) == 0 {
		return nil
	}
	self := slices.IndexFunc(o.founders, func(m bootstrap.Member) bool { return m.Name == o.name })
	switch count := len(o.founders); {
	case self < 0:
		return fmt.Errorf("--initial-cluster %s does not have this node, %s: add it, or give the right --name", o.initialCluster, o.name)
	case count != 1 && count != 3 && count != 5:
		return fmt.Errorf("--initial-cluster has %d members: give 1, 3 or 5, because an even number tolerates no more failures than one less", count)
	case count > 1 && o.clusterKey == "":
		return errors.New("--initial-cluster needs --cluster-key: make a key with 'lockd key > cluster.key' and give the same file to all nodes")
	}
	if o.peerAdvertise == "" {
		o.peerAdvertise = o.founders[self].Address
	}
	return nil
}

// parseMembers reads a list of NAME=HOST:PORT. It ignores empty items.
func parseMembers(flag string, list []string) ([]bootstrap.Member, error) {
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

// setPeerAddresses completes --peer-advertise and --peer-listen. known is the address that this
// member has announced before, if any.
func (o *options) setPeerAddresses(known string) error {
	if o.peerAdvertise == "" {
		host, port, _ := net.SplitHostPort(o.peerListen)
		switch {
		case o.peerListen != "" && !isUnspecified(host) && port != "0":
			o.peerAdvertise = o.peerListen
		case known != "":
			o.peerAdvertise = known
		case o.peerListen == "":
			o.peerAdvertise = "127.0.0.1:" + defaultPeerPort
		default:
			return fmt.Errorf("--peer-listen %s names no address that others can reach: give it with --peer-advertise", o.peerListen)
		}
	}
	if o.peerListen == "" {
		o.peerListen = o.peerAdvertise
		if _, port, _ := net.SplitHostPort(o.peerAdvertise); !isLoopback(o.peerAdvertise) {
			o.peerListen = ":" + port
		}
	}
	return nil
}

// checkHosts collects the names of --allow-host.
func (o *options) checkHosts() error {
	for _, name := range o.allowHosts.Value() {
		if name == "" || strings.ContainsAny(name, ":/ ") || strings.Contains(strings.TrimPrefix(name, "*."), "*") {
			return fmt.Errorf("--allow-host %q: a name without scheme and port is needed, such as locks.example.com", name)
		}
		o.hosts = append(o.hosts, strings.ToLower(name))
	}
	return nil
}

// checkProxies reads the networks of proxies. An address is a network of one.
func (o *options) checkProxies() error {
	for _, text := range o.proxies.Value() {
		network, err := netip.ParsePrefix(text)
		if address, addressErr := netip.ParseAddr(text); addressErr == nil {
			network, err = address.Prefix(address.BitLen())
		}
		if err != nil {
			return fmt.Errorf("--proxy %q: an IP address or a network such as 10.1.0.0/16 is needed", text)
		}
		o.proxyNetworks = append(o.proxyNetworks, network)
	}
	return nil
}

// speaksTLS reports whether the client port has TLS.
func (o *options) speaksTLS() bool {
	return o.tlsCert != "" || !o.insecure && !isLoopback(o.listen)
}

func isUnspecified(host string) bool {
	if host == "" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}

// isLoopback trusts no host name except localhost, because others may come to
// resolve to another address.
func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

func (o *options) checkTLS() error {
	if o.tlsCert == "" && o.tlsKey == "" {
		return nil
	}
	if o.tlsCert == "" || o.tlsKey == "" {
		return errors.New("--tls-cert and --tls-key go together: give both")
	}
	certificate, err := loadCertificate(o.tlsCert, o.tlsKey)
	if err != nil {
		return err
	}
	o.certificate = certificate
	return nil
}
