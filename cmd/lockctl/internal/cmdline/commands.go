package cmdline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
)

// Section is a heading of "lockctl --help" with its commands.
type Section struct {
	Title    string
	Commands []*cli.Command
}

// Group returns a command that only has others below it.
func Group(name, usage string, commands ...*cli.Command) *cli.Command {
	return &cli.Command{Name: name, Usage: usage, Subcommands: commands, Action: needsCommand}
}

// Prepare gives root its commands, and gives each of them the flags that common returns, a help and the
// checks of l. A command without a completion of its own gets that of root.
func (l *Line) Prepare(root *cli.App, sections []Section, common func() []cli.Flag) {
	root.Flags, root.Action, root.OnUsageError = common(), needsCommand, badFlags
	addSections(root, sections)
	l.prepare(root.Name, root.Commands, common, root.BashComplete)
	root.Setup()
	for _, c := range root.Commands {
		c.HelpName = root.Name + " " + c.Name // Setup has put the root's name before it once more
	}
}

// addSections gives root its commands and a help that lists them by section. The categories of
// package cli would be sorted by name.
func addSections(root *cli.App, sections []Section) {
	var lists []string
	for _, s := range sections {
		list := "\n   " + s.Title + ":"
		for _, c := range s.Commands {
			if !c.Hidden {
				list += fmt.Sprintf("\n     %-12s%s", c.Name, c.Usage)
			}
		}
		lists, root.Commands = append(lists, list), append(root.Commands, s.Commands...)
	}
	root.CustomAppHelpTemplate = fmt.Sprintf(rootHelp, strings.Join(lists, "\n"))
}

// rootHelp puts the examples of the usage first, and the variables and exit codes of the description last.
const rootHelp = `NAME:
   {{template "helpNameTemplate" .}}

USAGE:
   {{wrap .UsageText 3}}

COMMANDS:%s

GLOBAL OPTIONS:{{template "visibleFlagTemplate" .}}

VERSION:
   {{.Version}}

DESCRIPTION:
   {{template "descriptionTemplate" .}}
`

// A FlagGroup is a part of a long list of flags. Names are their names, separated by spaces.
type FlagGroup struct{ Title, Names string }

// firstName returns the name of the flag above which the title of g stands.
func (g FlagGroup) firstName() string {
	first, _, _ := strings.Cut(g.Names, " ")
	return first
}

// TitleAbove returns the title of the group that begins with f, or "" if none does.
func TitleAbove(f cli.Flag, groups []FlagGroup) string {
	for _, g := range groups {
		if g.firstName() == f.Names()[0] {
			return g.Title
		}
	}
	return ""
}

// GroupedHelp returns the CustomHelpTemplate of a command whose flags are in the order of groups. It shows
// summary in place of the command's description, which is left to the manual.
func GroupedHelp(groups []FlagGroup, summary string) string {
	titles := ""
	for _, g := range groups {
		titles += fmt.Sprintf("{{if eq (index .Names 0) %q}}\n%s:\n{{end}}", g.firstName(), g.Title)
	}
	return `NAME:
   {{template "helpNameTemplate" .}}

USAGE:
   {{template "usageTemplate" .}}
{{range .VisibleFlags}}` + titles + `   {{.String}}
{{end}}
DESCRIPTION:
   ` + strings.ReplaceAll(summary, "\n", "\n   ") + "\n"
}

// globalOptionsHelp closes the help of each command.
const globalOptionsHelp = `
"lockctl --help" lists the flags of all commands, such as --credentials and -o, and the exit codes.
`

// prepare completes commands that stand below parent.
func (l *Line) prepare(parent string, commands []*cli.Command, flags func() []cli.Flag, complete cli.BashCompleteFunc) {
	var common []cli.Flag
	for _, f := range flags() {
		common = append(common, commonFlag{&namedFlag{describedFlag: f.(describedFlag)}})
	}
	for _, c := range commands {
		c.HelpName = parent + " " + c.Name
		addLiteralFlag(c)
		c.HideHelpCommand = true // else "help" could not be an argument
		c.CustomHelpTemplate = cmp.Or(c.CustomHelpTemplate, cli.SubcommandHelpTemplate) + globalOptionsHelp
		for i, f := range c.Flags {
			if _, isList := f.(*cli.StringSliceFlag); isList {
				continue // package cli would not tell a wrapped one to leave commas alone
			}
			named := &namedFlag{describedFlag: f.(describedFlag)}
			if c.Flags[i] = named; slices.Contains([]string{"false", "0", "0s"}, named.GetDefaultText()) {
				c.Flags[i] = optionalFlag{named}
			}
		}
		c.Flags = slices.Concat(c.Flags, []cli.Flag{cli.HelpFlag}, common)
		if c.OnUsageError == nil {
			c.OnUsageError = badFlags
		}
		c.Before = l.checkCommandLine
		if c.BashComplete == nil {
			c.BashComplete = complete
		}
		if len(c.Subcommands) > 0 {
			l.prepare(c.HelpName, c.Subcommands, flags, complete)
		}
	}
}

// describedFlag is implemented by all flags of package cli.
type describedFlag interface {
	cli.DocGenerationFlag
	cli.CategorizableFlag
}

// namedFlag remembers its names. Package cli asks all flags for them at each look at one, and uses a regexp to answer.
type namedFlag struct {
	describedFlag
	names []string
}

func (f *namedFlag) unwrap() cli.Flag { return f.describedFlag }

func (f *namedFlag) Names() []string {
	if f.names == nil {
		f.names = f.describedFlag.Names()
	}
	return f.names
}

// commonFlag is a flag of all commands. Only the help of lockctl itself lists it.
type commonFlag struct{ *namedFlag }

func (commonFlag) IsVisible() bool { return false }

// optionalFlag is a flag whose default is zero, which means that it is not given. The
// help does not mention that default.
type optionalFlag struct{ *namedFlag }

func (optionalFlag) GetDefaultText() string { return "" }
func (f optionalFlag) String() string       { return cli.FlagStringer(f) }

// needsCommand handles a command line that names no command, or an unknown one.
func needsCommand(c *cli.Context) error {
	if word := c.Args().First(); word != "" {
		var names []string
		for _, known := range c.Command.VisibleCommands() {
			names = append(names, known.Name)
		}
		var likely string
		_, _ = fmt.Sscanf(cli.SuggestCommand(c.Command.VisibleCommands(), word), cli.SuggestDidYouMeanTemplate, &likely) // "" if there is none
		return advice.UnknownCommand(c.Command.HelpName, word, likely, names)
	}
	c.App.Writer = c.App.ErrWriter
	show := cli.ShowSubcommandHelp
	if c.Command.Name == c.App.Name {
		show = cli.ShowAppHelp
	}
	if err := show(c); err != nil {
		return err
	}
	return exit.Usagef("%s: add a command", c.Command.HelpName)
}

// badFlags handles flags that cannot be parsed.
func badFlags(c *cli.Context, err error, _ bool) error {
	// The library has no error value for an unknown flag.
	text := explainValue(c.Command.Flags, err.Error())
	if name, unknown := strings.CutPrefix(text, "flag provided but not defined: -"); unknown {
		text = advice.UnknownFlag(name, cli.SuggestFlag(c.Command.Flags, name, false))
	} else if _, name, found := strings.Cut(text, "\" for -"); found && strings.HasPrefix(text, "invalid boolean value") {
		text = advice.UnwantedValue(strings.TrimSuffix(name, ": parse error"))
	}
	return exit.Usagef("%s: %s", c.Command.HelpName, strings.TrimRight(text, ". "))
}
