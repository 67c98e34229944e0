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
func (l *Line) WriteManual(root *cli.App, version, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, page := range DocumentedCommands(root) {
		path := filepath.Join(dir, PageName(page)+".1")
		text := manualPage(page, l.Groups(page), version)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// DocumentedCommands lists lockctl itself and the visible commands that do something.
func DocumentedCommands(root *cli.App) []*cli.Command {
	return commandsBelow(&cli.Command{
		HelpName: root.Name, Usage: root.Usage, UsageText: root.UsageText, Description: root.Description,
		Flags: root.Flags, Subcommands: root.Commands,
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
func manualPage(c *cli.Command, groups []FlagGroup, version string) string {
	header := fmt.Sprintf(".TH %s 1 \"\" \"lockd %s\"\n.nr HY 0\n.nh\n.SH NAME\n%s \\- %s\n",
		strings.ToUpper(PageName(c)), version, PageName(c), escapeRoff(c.Usage))
	if len(groups) > 0 {
		return header + synopsisSection(c) + optionsSection(c, groups) + descriptionSection(c)
	}
	return header + synopsisSection(c) + descriptionSection(c) + optionsSection(c, nil)
}

// CommonUse returns the examples that follow the synopsis in the UsageText of c, or "" if there are none.
func CommonUse(c *cli.Command) string {
	_, examples, _ := strings.Cut(c.UsageText, "\n\n")
	return examples
}

func synopsisSection(c *cli.Command) string {
	section := fmt.Sprintf(".SH SYNOPSIS\n\\fB%s\\fP [flags] %s\n", c.HelpName, escapeRoff(c.ArgsUsage))
	if examples := CommonUse(c); examples != "" {
		section += fmt.Sprintf(".PP\n.EX\n%s\n.EE\n", escapeRoff(examples))
	}
	return section
}

func descriptionSection(c *cli.Command) string {
	var b strings.Builder
	b.WriteString(".SH DESCRIPTION\n")
	for line := range strings.SplitSeq(escapeRoff(cmp.Or(c.Description, c.Usage)), "\n") {
		switch {
		case line == "":
			b.WriteString(".PP\n")
		case line[0] == ' ':
			fmt.Fprintf(&b, ".EX\n%s\n.EE\n", line)
		default:
			fmt.Fprintf(&b, "\\&%s\n", line)
		}
	}
	return b.String()
}

func optionsSection(c *cli.Command, groups []FlagGroup) string {
	var b strings.Builder
	b.WriteString(".SH OPTIONS\n")
	for _, f := range c.VisibleFlags() {
		if title := TitleAbove(f, groups); title != "" {
			fmt.Fprintf(&b, ".SS %s\n", escapeRoff(title))
		}
		names, usage, _ := strings.Cut(escapeRoff(f.String()), "\t")
		fmt.Fprintf(&b, ".TP\n\\fB%s\\fP\n\\&%s\n", names, usage)
	}
	return b.String()
}

func escapeRoff(text string) string {
	return strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`).Replace(text)
}
