package main

import (
	"fmt"
	"io"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
)

// installedConfig returns the configuration that the service loads, without the flags and variables of
// this process. It returns nil if the installed file is missing or wrong.
func (p *program) installedConfig() *config.Config {
	installed, err := p.loadConfig(nil, nil)
	if err != nil || !installed.Source.Installed {
		return nil
	}
	return installed
}

// loadConfig returns the configuration of a lockd that starts now with these flags and variables.
func (p *program) loadConfig(flags, env []string) (loaded *config.Config, err error) {
	loader := &config.Loader{Installation: p.installation}
	app := &cli.App{Flags: loader.Flags(), Writer: io.Discard, HideHelp: true, Action: func(c *cli.Context) (err error) {
		loaded, err = loader.Load(c, env)
		return err
	}}
	err = app.Run(append([]string{"lockd"}, flags...))
	return loaded, err
}

// loadToServe is load for a command that runs a node. A flag keeps lockd from reading the installed file. On
// a member, the node would then found a second cluster that takes the member's place, and grants its locks.
func (p *program) loadToServe(c *cli.Context, loader *config.Loader) (*node, error) {
	n, err := p.load(c, loader)
	if err != nil || n.config.Source.Installed {
		return n, err
	}
	member, file := p.installation.DataDir, p.installation.ConfigFile
	if installed := p.installedConfig(); installed != nil {
		member = installed.DataDir
	}
	switch {
	case !datadir.Exists(file) || !datadir.Exists(filepath.Join(member, datadir.IdentityFile)):
	case !c.IsSet("data-dir"):
		return nil, fmt.Errorf("%w: this machine is a member, with its data in %s, and this command would run another "+
			"node in %s. To run the member with flags, add --config %s. For another node, give --data-dir",
			config.ErrUsage, member, n.config.DataDir, file)
	case !host.IsSameFile(member, n.config.DataDir): // lockctl takes the node at the installed socket for the member
		n.config.Source.Installation.Socket = filepath.Join(n.config.DataDir, datadir.SocketFile)
	}
	return n, nil
}

// followInstalledFile deals with the flags --name and --peer-advertise of a set-up command, if the
// installed file contradicts them. The service gets no flags, so it would refuse the new directory, or
// advertise another address than the command has checked and printed.
func (p *program) followInstalledFile(c *config.Config, hasName, hasAddress bool) error {
	installed, file := p.installedConfig(), p.installation.ConfigFile
	if installed == nil {
		return nil
	}
	if hasName && installed.NameGiven && installed.Name != c.Name {
		return fmt.Errorf("%w: --name is %s, but the service reads the name %s in %s: correct one of them",
			config.ErrUsage, c.Name, installed.Name, file)
	}
	given := c.Peer.Advertise
	if hasAddress && installed.ResolveAddresses(given) == nil && installed.Peer.Advertise != given {
		fmt.Fprintf(p.stdout, "Warning: the service takes the address %s from %s, so --peer-advertise has no effect. "+
			"To use %s, set peer-advertise in that file.\n", installed.Peer.Advertise, file, given)
		c.Peer.Advertise = installed.Peer.Advertise
	}
	return nil
}
