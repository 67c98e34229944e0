package main

import (
	"github.com/urfave/cli/v2"

	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
)

func (p *program) setAsideCommand() *cli.Command {
	loader := &config.Loader{Installation: p.installation}
	return &cli.Command{
		Name:  "set-aside",
		Usage: "move the data of this stopped node into a folder inside its data directory, to join or found anew",
		Description: "set-aside deletes nothing, and you can repeat it. Files that lockd has not made stay where " +
			"they are, and so does the file of --cluster-key.",
		Flags: loader.Flags(), OnUsageError: onUsageError,
		Action: func(c *cli.Context) error {
			settings, err := loader.Load(c, p.env) // not p.load: a broken certificate is no obstacle
			if err != nil {
				return err
			}
			loader.LogWarnings(p.log)
			// A flag such as --data-dir keeps lockd from reading the installed file, which may name a key
			// in that directory.
			installed := p.installedConfig()
			if installed != nil && host.IsSameFile(settings.DataDir, installed.DataDir) && settings.ClusterKey == "" {
				settings = installed
			}
			return p.newNode(settings).dir.SetAside()
		},
	}
}
