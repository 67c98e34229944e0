package cmdline

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"lockd/cmd/lockctl/internal/render"

	"github.com/cpuguy83/go-md2man/v2/md2man"
	"github.com/urfave/cli/v2"
)

// The manual pages and docs/lockctl/commands.md say what --help says. Both are made
// from the same Markdown.

// WriteManual writes a manual page for each of DocumentedCommands into dir, which it creates.
func WriteManual(root *cli.App, version, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, page := range DocumentedCommands(root) {
		name := PageName(page)
		text := fmt.Sprintf("%% %s 1 \"\" \"lockd %s\"\n\n# NAME\n\n%s - %s\n\n# SYNOPSIS\n\n%s",
			strings.ToUpper(name), version, name, page.Usage, Markdown(page, "# OPTIONS"))
		if err := os.WriteFile(filepath.Join(dir, name+".1"), md2man.Render([]byte(text)), 0o644); err != nil {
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

// Markdown describes a command. heading stands above its flags.
func Markdown(c *cli.Command, heading string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "    %s\n\n", strings.TrimSpace(c.HelpName+" [flags] "+c.ArgsUsage))
	b.WriteString(strings.ReplaceAll(indentExamples(c.Description), "<", "\\<") + "\n\n")
	if len(c.VisibleFlags()) > 0 {
		b.WriteString(heading + "\n\n")
	}
	for _, f := range c.VisibleFlags() {
		documented, ok := f.(cli.DocGenerationFlag)
		if !ok {
			continue
		}
		names := render.JoinFunc(f.Names(), ", ", func(n string) string {
			return "**" + strings.Repeat("-", min(2, len(n))) + n + "**"
		})
		usage, value := documented.GetUsage(), ""
		if _, rest, found := strings.Cut(usage, "`"); found {
			value, _, _ = strings.Cut(rest, "`")
			value = " *" + value + "*"
			usage = strings.ReplaceAll(usage, "`", "")
		}
		fmt.Fprintf(&b, "- %s%s: %s%s\n", names, value, usage, defaultText(documented))
	}
	return b.String()
}

func defaultText(f cli.DocGenerationFlag) string {
	text := strings.Trim(f.GetDefaultText(), `"`)
	if text == "" || !f.TakesValue() {
		return ""
	}
	return " (default: " + text + ")"
}

// indentExamples makes the lines that --help indents by two spaces a code block.
func indentExamples(text string) string { return strings.ReplaceAll("\n"+text, "\n  ", "\n    ")[1:] }
