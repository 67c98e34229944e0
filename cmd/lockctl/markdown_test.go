package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/render"
)

// markdown describes a command for docs/lockctl/commands.md. heading stands above its flags.
func markdown(c *cli.Command, heading string) string {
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
