package config

import (
	"github.com/urfave/cli/v2"

	"lockd/cluster"
)

// Flags returns the one list of settings, as flags that fill l. The names of the variables and the keys
// of the configuration file follow from the names of the flags. Call it once, before Load.
func (l *Loader) Flags() []cli.Flag {
	flags := WithBooleanWords(append(l.nodeFlags(), l.tuningFlags()...))
	for _, flag := range flags {
		l.settings = append(l.settings, flag.Names()[0])
	}
	return flags
}

// nodeFlags say who the node is, where it keeps its files and how it is reached.
func (l *Loader) nodeFlags() []cli.Flag {
	c := &l.config
	return []cli.Flag{
		&cli.StringFlag{Name: "config", Destination: &l.file, Usage: "read settings from the YAML `FILE`"},
		&cli.StringFlag{Name: "name", Destination: &c.Name, Value: "n1",
			Usage: "the `NAME` of a new member: a to z, 0 to 9 and -, a letter first"},
		&cli.StringFlag{Name: "data-dir", Destination: &c.DataDir, Value: "lockd-data",
			Usage: "keep the log and the snapshots in `DIR`"},
		&cli.StringFlag{Name: "listen", Destination: &c.Client.Listen,
			Usage: "serve clients on `HOST:PORT` " +
				"(default: 127.0.0.1:7410; port 7410 of all addresses if --peer-advertise is not loopback)"},
		&cli.StringFlag{Name: "socket", Destination: &c.Socket,
			Usage: "serve root and the user of lockd on the Unix socket `PATH` " +
				"(default: /run/lockd/lockd.sock if lockd may write there, else lockd.sock in --data-dir)"},
		&cli.StringFlag{Name: "advertise", Destination: &c.Client.Advertise,
			Usage: "the `URL` at which clients reach this node " +
				"(default: that of --listen, with the host of --peer-advertise if it names none)"},
		&cli.StringSliceFlag{Name: "proxy", Destination: &l.proxies,
			Usage: "`ADDRESS` or network of a proxy or gateway with many clients behind it, " +
				"which may use more than one client's share of the limits; repeatable"},
		&cli.StringSliceFlag{Name: "allow-host", Destination: &l.allowHosts,
			Usage: "also serve requests whose Host header is `NAME`, such as a load balancer's, or *.example.com; " +
				"repeatable (IP addresses, names without a dot, the name in --advertise, " +
				"and all names over TLS are always served); " +
				"a name or IP address given here is also in the certificate that the node makes"},
		&cli.StringFlag{Name: "peer-listen", Destination: &c.Peer.Listen,
			Usage: "serve the other nodes on `HOST:PORT` " +
				"(default: the port of --peer-advertise, on all addresses if that is not loopback)"},
		&cli.StringFlag{Name: "peer-advertise", Destination: &c.Peer.Advertise,
			Usage: "the `HOST:PORT` at which the other nodes reach this one " +
				"(default: that in --initial-cluster or --peer-listen, else as before, at first 127.0.0.1:7411)"},
		&cli.StringSliceFlag{Name: "peer", Destination: &l.peers,
			Usage: "where another member is now, as `NAME=HOST:PORT`, if all have moved at once; repeatable"},
		&cli.StringFlag{Name: "initial-cluster", Destination: &l.initialCluster,
			Usage: "create a cluster with the 1, 3 or 5 members of `LIST`, the same on each: " +
				"n1=host:port,n2=host:port,n3=host:port"},
		&cli.StringFlag{Name: "cluster-key", Destination: &c.ClusterKey,
			Usage: "the `FILE` with the secret that all members share (default: cluster.key in --data-dir)"},
		&cli.BoolFlag{Name: "insecure", Destination: &c.Client.Insecure, DisableDefaultText: true,
			Usage: "speak plain HTTP beyond loopback, too, for a proxy that terminates TLS"},
		&cli.StringFlag{Name: "tls-cert", Destination: &c.Client.TLSCert,
			Usage: "certificate `FILE` (PEM) for the clients that use one of its names; give them its CA first " +
				"(default: none on loopback; beyond it, one of the cluster's own authority, which 'lockctl ca' prints)"},
		&cli.StringFlag{Name: "tls-key", Destination: &c.Client.TLSKey, Usage: "key `FILE` (PEM) of the client port"},
		&cli.StringFlag{Name: "audit-log", Destination: &c.AuditLog,
			Usage: "append every change of locks, sessions, users and members to `FILE`, as JSON lines; " +
				"SIGHUP reopens it"},
	}
}

// tuningFlags have defaults that suit most clusters.
func (l *Loader) tuningFlags() []cli.Flag {
	snapshots, defaults := &l.config.Snapshots, cluster.DefaultConfig()
	return []cli.Flag{
		&cli.StringFlag{Name: "log-level", Destination: &l.logLevel, Value: "info",
			Usage: "`LEVEL`: trace, debug, info, warn, error or off"},
		&cli.StringFlag{Name: "log-format", Destination: &l.logFormat, Value: "text", Usage: "`FORMAT`: text or json"},
		&cli.Float64Flag{Name: "timing-multiplier", Destination: &l.config.TimingMultiplier, Value: 1,
			Usage: "stretch all timeouts by `X`, the same on every node; slow disks and links rarely need it"},
		&cli.Uint64Flag{Name: "snapshot-entries", Destination: &snapshots.Entries, Value: defaults.SnapshotEntries,
			Usage: "take a snapshot after `N` log entries"},
		sizeFlag{&cli.Uint64Flag{Name: "snapshot-bytes", Destination: &snapshots.Bytes, Value: defaults.SnapshotBytes,
			Usage: "take a snapshot after `SIZE` of log entries, if that comes first: " +
				"bytes, or 64MB (powers of 1000), or 64MiB (powers of 1024)"}},
		&cli.Uint64Flag{Name: "trailing-logs", Destination: &snapshots.TrailingLogs, Value: defaults.TrailingLogs,
			Usage: "keep `N` log entries behind a snapshot for nodes that lag, but no more than --snapshot-bytes"},
		durationFlag{&cli.DurationFlag{Name: "snapshot-interval", Destination: &snapshots.Interval,
			Value: defaults.Timing.SnapshotCheck, Usage: "check every `DURATION` whether a snapshot is due"}},
	}
}
