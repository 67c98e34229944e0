package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/render"
)

// markdown describes a command for docs/lockctl/commands.md. heading stands above its flags.
func markdown(c *cli.Command, heading string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "    %s\n\n", strings.TrimSpace(c.HelpName+" [flags] "+c.ArgsUsage))
	if examples := cmdline.CommonUse(c); examples != "" {
		fmt.Fprintf(&b, "    %s\n\n", strings.ReplaceAll(examples, "\n", "\n    "))
	}
	b.WriteString(markdownDescription(c) + "\n\n")
	if len(c.VisibleFlags()) > 0 {
		b.WriteString(heading + "\n\n")
	}
	for _, f := range c.VisibleFlags() {
		b.WriteString(markdownFlag(f))
	}
	return b.String()
}

// groupedMarkdown describes a command with groups of flags in the order of its help: the common use, each
// flag in its group, and then the long description.
func groupedMarkdown(c *cli.Command, groups []cmdline.FlagGroup) string {
	var b strings.Builder
	fmt.Fprintf(&b, "    %s %s\n\n", c.HelpName, c.ArgsUsage)
	for line := range strings.SplitSeq(cmdline.CommonUse(c), "\n") {
		fmt.Fprintf(&b, "    %s\n", line)
	}
	for _, f := range c.VisibleFlags() {
		if title := cmdline.TitleAbove(f, groups); title != "" {
			fmt.Fprintf(&b, "\n### %s\n\n", title)
		}
		if f != cli.HelpFlag {
			b.WriteString(markdownFlag(f))
		}
	}
	fmt.Fprintf(&b, "\n### DESCRIPTION\n\n%s\n", markdownDescription(c))
	return b.String()
}

func markdownDescription(c *cli.Command) string {
	return strings.ReplaceAll(indentExamples(c.Description), "<", "\\<")
}

// markdownFlag returns the line that describes f in a list.
func markdownFlag(f cli.Flag) string {
	documented, ok := f.(cli.DocGenerationFlag)
	if !ok {
		return ""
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
	return fmt.Sprintf("- %s%s: %s%s\n", names, value, usage, defaultText(documented))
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
