package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"lockd/test/manual"
)

func TestReferenceOfCommands(t *testing.T) {
	app := new(program).app()
	var page strings.Builder
	for _, command := range app.VisibleCommands() {
		usage := "lockd " + command.Name
		if len(command.Flags) > 0 {
			usage += " [flags] " + command.ArgsUsage
		}
		fmt.Fprintf(&page, "\n## lockd %s\n\n```text\n%s\n```\n", command.Name, strings.TrimSpace(usage))
		fmt.Fprintf(&page, "\n%s%s.\n", strings.ToUpper(command.Usage[:1]), command.Usage[1:])
		if command.Description != "" {
			fmt.Fprintf(&page, "\n%s\n", command.Description)
		}
		page.WriteString(tableOfOwnFlags(command, app.Flags))
	}
	manual.Check(t, "lockd.md", page.String())
}

// tableOfOwnFlags describes the flags of command that are not among settings. It returns "" if there are none.
func tableOfOwnFlags(command *cli.Command, settings []cli.Flag) string {
	rows := [][]string{{"flag", "default", "meaning"}}
	for _, flag := range command.VisibleFlags() {
		name := flag.Names()[0]
		if slices.ContainsFunc(settings, func(setting cli.Flag) bool { return setting.Names()[0] == name }) {
			continue
		}
		described := flag.(cli.DocGenerationFlag)
		rows = append(rows, []string{"`--" + name + "`", described.GetDefaultText(), described.GetUsage()})
	}
	if len(rows) == 1 {
		return ""
	}
	return manual.Table(rows)
}
