package main

import (
	"context"
	"embed"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
)

// The scripts are our own, because those of package cli run the command line that they
// complete through eval, and break names at colons.
//
//go:embed completion
var completionScripts embed.FS

func completionCommand() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "completion", Usage: "print a script that lets your shell complete commands, flags and names",
		ArgsUsage: "bash|zsh|fish",
		Description: `The shell asks the cluster that LOCKD_ADDR names for keys, references, runs, sessions and
nodes. If the cluster does not answer within half a second, it offers no names.

  lockctl completion bash > /etc/bash_completion.d/lockctl
  lockctl completion zsh > "${fpath[1]}/_lockctl"
  lockctl completion fish > ~/.config/fish/completions/lockctl.fish`,
		Complete: cmdutil.CompleteWords("bash", "zsh", "fish"),
		Least:    1, Most: 1, Reach: cmdutil.Offline, Unused: []cmdutil.Unused{cmdutil.OneFormat()},
		Run: printCompletion,
	}
}

func printCompletion(_ context.Context, c *cmdutil.Call) error {
	script, err := completionScripts.ReadFile("completion/lockctl." + c.Args[0])
	if err != nil {
		return exit.Usagef("%s: %q: choose bash, zsh or fish", c.Name, c.Args[0])
	}
	_, err = c.Out.Stdout.Write(script)
	return err
}

func manCommand(root *cli.App) *cmdutil.Command {
	return &cmdutil.Command{
		Name: "man", Usage: "write the manual pages", ArgsUsage: "DIR", Hidden: true,
		Description: "  lockctl man build/man/man1",
		Least:       1, Most: 1, Reach: cmdutil.Offline, Unused: []cmdutil.Unused{cmdutil.OneFormat()},
		Run: func(_ context.Context, c *cmdutil.Call) error { return c.Line.WriteManual(root, version, c.Args[0]) },
	}
}
