package config

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
)

// With --dev, an empty directory becomes a new cluster. A member with that flag would therefore create a second
// cluster after it has lost its disk. So the flag is refused wherever a member could have it, even while the
// directory still has its data.

// DevFlag returns the flag --dev, which fills l. It is not a setting: no variable and no file can give it.
func (l *Loader) DevFlag() cli.Flag {
	return boolFlag{&cli.BoolFlag{Name: "dev", Destination: &l.config.Dev, DisableDefaultText: true,
		Usage: "run a throw-away node on loopback, which creates an open cluster of one if --data-dir is empty"}}
}

// checkDev refuses the settings of a member beside --dev.
func (l *Loader) checkDev() error {
	c := &l.config
	switch {
	case !c.Dev:
		return nil
	case c.Source.File != "":
		return refuse("config", "--dev is for a throw-away node, which reads no configuration file: "+
			"leave out --config, or create a lasting cluster with 'lockd init'")
	case len(c.Peer.Contacts) > 0:
		return errors.New("--dev is for a throw-away node, which has no other members: " +
			"leave out --dev, or else --initial-cluster and --peer")
	}
	if datadir.Exists(l.Installation.ConfigFile) { // lockctl takes the node at the installed socket for the member
		if dir, _ := filepath.Abs(c.DataDir); dir == l.Installation.DataDir {
			return refuse("data-dir", "--dev is for a throw-away node, and %s is for the installed one: "+
				"give another --data-dir", dir)
		}
		c.Source.Installation.Socket = filepath.Join(c.DataDir, datadir.SocketFile)
	}
	return nil
}

// CheckDev returns an error that wraps ErrUsage if other machines would reach a node with --dev. The addresses
// must be resolved.
func (c *Config) CheckDev() error {
	if !c.Dev || !c.IsExposed() {
		return nil
	}
	return fmt.Errorf("%w: --dev is for a throw-away node on loopback, and this node has %s for clients and %s for "+
		"other nodes: leave out --dev. To create a cluster that other machines use, run 'lockd init'",
		ErrUsage, c.Client.Listen, c.Peer.Advertise)
}
