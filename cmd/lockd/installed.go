package main

import (
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockd/internal/config"
)

// installedConfig returns the configuration that the service loads, without the flags and variables of
// this process. It returns nil if the installed file is missing or wrong.
func (p *program) installedConfig() (installed *config.Config) {
	loader := &config.Loader{Installation: p.installation}
	app := &cli.App{Flags: loader.Flags(), Writer: io.Discard, Action: func(c *cli.Context) (err error) {
		installed, err = loader.Load(c, nil)
		return err
	}}
	if err := app.Run([]string{"lockd"}); err != nil || !installed.Source.Installed {
		return nil
	}
	return installed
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
