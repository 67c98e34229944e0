package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// former adapts a command that has not moved below internal/cmd yet. It does what cmdutil does for the others.
func (a *app) former(command *cli.Command) *cmdutil.Command {
	usage := command.ArgsUsage
	takesNames := strings.Contains(usage, "REF") || strings.Contains(usage, "KEY") || usage == "[PREFIX]" ||
		usage == "[TEXT]" ||
		slices.Contains([]string{"why", "break", "promote", "history"}, command.Name)
	takesNames = takesNames && !slices.Contains([]string{"remove", "reset-build-number", "set"}, command.Name)
	if takesNames || slices.Contains([]string{"add", "set", "apply"}, command.Name) {
		at := len(command.Flags)
		if tree := slices.IndexFunc(command.Flags, func(f cli.Flag) bool { return f.Names()[0] == "tree" }); tree >= 0 {
			at = tree + 1
		}
		command.Flags = slices.Insert(command.Flags, at, cmdutil.LiteralFlag(new(bool)))
	}
	if command.Name == "list" && usage == "[REF]" {
		a.line.Declare(command, cmdline.Grammar{Formats: append(slices.Clip(render.Formats), render.FormatCSV)})
	}
	if command.BashComplete == nil {
		command.BashComplete = a.complete(nil)
	}
	action := command.Action
	command.Action = func(c *cli.Context) error {
		a.isFormer = true
		err := checkFlags(c)
		for _, name := range []string{"limit", "any"} {
			if c.IsSet(name) && c.Uint(name) == 0 {
				err = fmt.Errorf("--%s 0: choose at least 1", name)
			}
		}
		if err != nil {
			return c.Command.OnUsageError(c, err, false)
		}
		names := append(c.Args().Slice(), a.line.AfterDashes...)
		if err := advice.CheckNames(locks.RuleForAll, names...); err != nil && takesNames && !c.Bool("literal") {
			return err
		}
		return action(c)
	}
	return &cmdutil.Command{Former: command}
}
