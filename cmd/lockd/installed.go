package main

import (
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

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
	app := &cli.App{
		Flags: append(loader.Flags(), loader.DevFlag()), Writer: io.Discard, HideHelp: true,
		Action: func(c *cli.Context) (err error) {
			loaded, err = loader.Load(c, env)
			return err
		},
	}
	err = app.Run(append([]string{"lockd"}, flags...))
	return loaded, err
}

// loadToServe is load for a command that runs a node. A flag keeps lockd from reading the installed file. On
// a member, the node could then found a second cluster that takes the member's place, and grants its locks.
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
	case !datadir.Exists(file) || !hasMember(member):
	case !c.IsSet("data-dir"):
		return nil, fmt.Errorf("%w: this machine is a member, with its data in %s, and this command would run another "+
			"node in %s. To run the member with flags, add --config %s. For another node, give --data-dir",
			config.ErrUsage, member, n.config.DataDir, file)
	case !host.IsSameFile(member, n.config.DataDir): // lockctl takes the node at the installed socket for the member
		n.config.Source.Installation.Socket = filepath.Join(n.config.DataDir, datadir.SocketFile)
	}
	return n, nil
}

// followInstalledFile deals with the flags and variables of a set-up command that starts the service. The
// service gets neither, unless the operator has added them to its unit. So it would refuse the new
// directory, use another one, or advertise another address than the command has checked and printed.
func (p *program) followInstalledFile(c *config.Config) error {
	installed, file := p.installedConfig(), p.installation.ConfigFile
	if installed == nil {
		return nil
	}
	if slices.Contains(c.Source.Flags, "name") && installed.NameGiven && installed.Name != c.Name {
		return fmt.Errorf("%w: --name is %s, but the service reads the name %s in %s: correct one of them",
			config.ErrUsage, c.Name, installed.Name, file)
	}
	if hasMember(installed.DataDir) && !hasMember(c.DataDir) {
		return fmt.Errorf("%w: this command would write to %s, and then start the service, which has its data in %s. "+
			"For a separate node, give the flag --data-dir, without the installed configuration file",
			config.ErrUsage, c.DataDir, installed.DataDir)
	}
	if unknown := unknownToService(c, installed); len(unknown) > 0 {
		fmt.Fprintf(p.stdout, "Warning: the service does not get %s from this command. Unless its unit sets the same, "+
			"write that into %s.\n", strings.Join(unknown, ", "), file)
	}
	given, hasAddress := c.Peer.Advertise, slices.Contains(c.Source.Flags, "peer-advertise")
	if hasAddress && installed.ResolveAddresses(given) == nil && installed.Peer.Advertise != given {
		fmt.Fprintf(p.stdout, "Warning: the service takes the address %s from %s, so --peer-advertise has no effect. "+
			"To use %s, set peer-advertise in that file.\n", installed.Peer.Advertise, file, given)
		c.Peer.Advertise = installed.Peer.Advertise
	}
	return nil
}

// unknownToService returns the flags and variables of c that the service would not follow. The data directory
// stores the name and the peer address, but the installed file overrides it.
func unknownToService(c, installed *config.Config) (unknown []string) {
	isKnown := map[string]bool{
		"config": true, "data-dir": c.DataDir == installed.DataDir,
		"name":           !installed.NameGiven || installed.Name == c.Name,
		"peer-advertise": !installed.Peer.HasAddress() || installed.Peer.Advertise == c.Peer.Advertise,
	}
	for _, name := range c.Source.Flags {
		if !isKnown[name] && name != "peer-advertise" { // that flag has a warning of its own
			unknown = append(unknown, "--"+name)
		}
	}
	for _, name := range c.Source.Variables {
		if !isKnown[name] {
			unknown = append(unknown, config.Variable(name))
		}
	}
	return unknown
}

func hasMember(dataDir string) bool {
	return datadir.Exists(filepath.Join(dataDir, datadir.IdentityFile))
}
