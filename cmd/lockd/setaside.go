package main

import (
	"github.com/urfave/cli/v2"

	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
)

func (p *program) setAsideCommand() *cli.Command {
	loader := &config.Loader{Installation: p.installation}
	return &cli.Command{
		Name: "set-aside",
		Usage: "move the data of this stopped node into a folder inside its data directory, " +
			"to join or create a cluster",
		Description: "set-aside deletes nothing, and you can repeat it. Files that lockd has not made stay where " +
			"they are, and so does the file of --cluster-key.",
		Flags: loader.Flags(), OnUsageError: onUsageError,
		Action: func(c *cli.Context) error {
			settings, err := loader.Load(c, p.env) // not p.load: a broken certificate is no obstacle
			if err != nil {
				return err
			}
			loader.LogWarnings(p.log)
			if installed := p.installedConfigOf(settings.DataDir); installed != nil && settings.ClusterKey == "" {
				settings = installed
			}
			return p.newNode(settings).dir.SetAside(c.Context)
		},
	}
}

// installedConfigOf returns the configuration of the installed node if dataDir is its directory, and
// otherwise nil. A flag such as --data-dir keeps lockd from reading the installed file, which may name
// a key in that directory.
func (p *program) installedConfigOf(dataDir string) *config.Config {
	if installed := p.installedConfig(); installed != nil && host.IsSameFile(dataDir, installed.DataDir) {
		return installed
	}
	return nil
}
