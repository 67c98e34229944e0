package cmdline

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
)

// A Grammar is what a command declares about its line, beyond what package cli knows.
type Grammar struct {
	Tail Tail
	// TakesNames says that the arguments are keys or references.
	TakesNames bool
	// Formats are the values of --output, or nil for render.Formats.
	Formats []string
	Layout  *Layout
}

// A Tail says what the end of a line is.
type Tail int

const (
	// Arguments says that the words after "--" are further arguments.
	Arguments Tail = iota
	// Program says that they are a command to run.
	Program
	// Foreign says that all words after the command's long flags belong to another program.
	Foreign
)

// A Layout is a help with several groups of flags, which must be in that order.
type Layout struct {
	// UsageText has the synopsis, and after an empty line the common uses.
	UsageText string
	Groups    []FlagGroup
	// Summary takes the place of the command's description, which is left to the manual.
	Summary string
}

// A FlagGroup is a part of a long list of flags. First is the name of the flag above which its title stands.
type FlagGroup struct{ Title, First string }

// Declare gives command a grammar. Call it before Prepare.
func (l *Line) Declare(command *cli.Command, g Grammar) {
	if l.grammars == nil {
		l.grammars = make(map[*cli.Command]Grammar)
	}
	l.grammars[command] = g
	if g.Layout != nil {
		command.UsageText, command.CustomHelpTemplate = g.Layout.UsageText, g.Layout.template()
	}
}

// Groups returns the groups of the flags of command, or nil if it has no Layout.
func (l *Line) Groups(command *cli.Command) []FlagGroup {
	if layout := l.grammars[command].Layout; layout != nil {
		return layout.Groups
	}
	return nil
}

// TitleAbove returns the title of the group that begins with f, or "" if none does.
func TitleAbove(f cli.Flag, groups []FlagGroup) string {
	for _, g := range groups {
		if g.First == f.Names()[0] {
			return g.Title
		}
	}
	return ""
}

func (h *Layout) template() string {
	titles := ""
	for _, g := range h.Groups {
		titles += fmt.Sprintf("{{if eq (index .Names 0) %q}}\n%s:\n{{end}}", g.First, g.Title)
	}
	return `NAME:
   {{template "helpNameTemplate" .}}

USAGE:
   {{template "usageTemplate" .}}
{{range .VisibleFlags}}` + titles + `   {{.String}}
{{end}}
DESCRIPTION:
   ` + strings.ReplaceAll(h.Summary, "\n", "\n   ") + "\n"
}
