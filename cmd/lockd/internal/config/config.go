package config

import (
	"cmp"
	"errors"
	"net/netip"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cluster/datadir"
	"lockd/transport/peer/bootstrap"
)

// ErrUsage marks a mistake in the arguments, flags, variables or configuration file.
var ErrUsage = errors.New("usage")

// Config is the configuration of a node. It is plain data, and its methods do no I/O. A field without
// a comment has the value of the flag with the same name.
//
// Some addresses depend on the data directory. They may be empty until ResolveAddresses has returned.
type Config struct {
	Name string
	// NameGiven is false if Name is the default.
	NameGiven  bool
	DataDir    string
	ClusterKey string
	Socket     string
	AuditLog   string
	LogLevel   hclog.Level
	// LogJSON is true with --log-format json.
	LogJSON          bool
	TimingMultiplier float64
	Dev              bool

	Client    ClientPort
	Peer      PeerPort
	Snapshots Snapshots
	Source    Source
	// Warnings describe parts of the configuration file that probably do not do what the operator meant.
	Warnings []string
	// Doubts are warnings about settings that may be intended, so check-config accepts them.
	Doubts []string
}

// ClientPort configures the port on which the node serves clients.
type ClientPort struct {
	Listen, Advertise string
	// URL is the scheme and the host of Advertise. It is empty until the addresses are resolved.
	URL string
	// Hosts are the names by which clients may call this node, in their canonical form.
	Hosts           []string
	Proxies         []netip.Prefix
	Insecure        bool
	TLSCert, TLSKey string
}

// PeerPort configures the port on which the node serves the other members.
type PeerPort struct {
	Listen, Advertise string
	// Founders are the members in --initial-cluster.
	Founders []bootstrap.Member
	// Contacts are the addresses in --peer and --initial-cluster.
	Contacts []string
}

// Snapshots says when the node takes a snapshot, and how much of the log it keeps.
type Snapshots struct {
	Entries, Bytes uint64
	TrailingLogs   uint64
	Interval       time.Duration
}

// Source says where a configuration came from.
type Source struct {
	Installation Installation
	// File is the path of the configuration file, if there is one.
	File string
	// Installed is true if the configuration file is that of Installation.
	Installed bool
	// WithoutFlags is true if lockd has read that file because it was started without flags.
	WithoutFlags bool
	// Args are the flags with which lockd loads the same configuration again.
	Args []string
	// Flags and Variables name the settings that the command line and the environment have given.
	Flags, Variables []string
	// origins has the settings that came from a variable or from the file.
	origins map[string]origin
}

// Given returns the settings that the command line or the environment has given.
func (s *Source) Given() []string { return slices.Concat(s.Flags, s.Variables) }

// Installation says where the packages of lockd keep its files.
type Installation struct {
	ConfigFile, DataDir, Socket string
}

// DefaultInstallation returns the paths that the packages use.
func DefaultInstallation() Installation {
	return Installation{ConfigFile: "/etc/lockd/lockd.yaml", DataDir: "/var/lib/lockd", Socket: "/run/lockd/lockd.sock"}
}

// KeyPath returns the path of the file with the cluster key.
func (c *Config) KeyPath() string {
	return cmp.Or(c.ClusterKey, filepath.Join(c.DataDir, datadir.KeyFile))
}

// SocketPaths returns the possible paths of the Unix socket, the best one first.
func (c *Config) SocketPaths() []string {
	if c.Socket != "" {
		return []string{c.Socket}
	}
	return []string{c.Source.Installation.Socket, filepath.Join(c.DataDir, datadir.SocketFile)}
}
