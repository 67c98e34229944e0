package cmdline

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
)

// WriteManual writes a manual page for each of DocumentedCommands into dir, which it creates.
func WriteManual(root *cli.App, version, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, page := range DocumentedCommands(root) {
		path := filepath.Join(dir, PageName(page)+".1")
		if err := os.WriteFile(path, []byte(manualPage(page, version)), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// DocumentedCommands lists lockctl itself and the visible commands that do something.
func DocumentedCommands(root *cli.App) []*cli.Command {
	return commandsBelow(&cli.Command{
		HelpName: root.Name, Usage: root.Usage, Description: root.Description, Flags: root.Flags, Subcommands: root.Commands,
	})
}

// commandsBelow lists c itself and the visible commands below it that do something.
func commandsBelow(c *cli.Command) []*cli.Command {
	all := []*cli.Command{c}
	for _, sub := range c.VisibleCommands() {
		below := commandsBelow(sub)
		if len(below) > 1 {
			below = below[1:] // a group does nothing itself
		}
		all = append(all, below...)
	}
	return all
}

// PageName returns the name of the manual page of c, such as lockctl-lock-get.
func PageName(c *cli.Command) string { return strings.ReplaceAll(c.HelpName, " ", "-") }

// manualPage says in roff what --help says. The library that urfave/cli has for this compiles regular
// expressions at every start, a twentieth of "lockctl run". The tag urfave_cli_no_docs leaves it out.
func manualPage(c *cli.Command, version string) string {
	escape := strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace
	var b strings.Builder
	fmt.Fprintf(&b, ".TH %s 1 \"\" \"lockd %s\"\n.nr HY 0\n.nh\n.SH NAME\n%s \\- %s\n.SH SYNOPSIS\n\\fB%s\\fP [flags] %s\n.SH DESCRIPTION\n",
		strings.ToUpper(PageName(c)), version, PageName(c), escape(c.Usage), c.HelpName, escape(c.ArgsUsage))
	for line := range strings.SplitSeq(escape(cmp.Or(c.Description, c.Usage)), "\n") {
		switch {
		case line == "":
			b.WriteString(".PP\n")
		case line[0] == ' ':
			fmt.Fprintf(&b, ".EX\n%s\n.EE\n", line)
		default:
			fmt.Fprintf(&b, "\\&%s\n", line)
		}
	}
	b.WriteString(".SH OPTIONS\n")
	for _, f := range c.VisibleFlags() {
		names, usage, _ := strings.Cut(escape(f.String()), "\t")
		fmt.Fprintf(&b, ".TP\n\\fB%s\\fP\n\\&%s\n", names, usage)
	}
	return b.String()
}
