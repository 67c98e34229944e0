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

// Prepare gives root its commands, and gives each of them the flags that common returns, a help and the
// checks of l.
func (l *Line) Prepare(root *cli.App, sections []Section, common func() []cli.Flag) {
	root.Flags, root.Action, root.OnUsageError = common(), NeedsCommand, badFlags
	addSections(root, sections)
	l.prepare(root.Name, root.Commands, common)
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

// globalOptionsHelp closes the help of each command.
const globalOptionsHelp = `
"lockctl --help" lists the flags of all commands, such as --credentials and -o, and the exit codes.
`

// prepare completes commands that stand below parent.
func (l *Line) prepare(parent string, commands []*cli.Command, flags func() []cli.Flag) {
	var common []cli.Flag
	for _, f := range flags() {
		common = append(common, commonFlag{&namedFlag{describedFlag: f.(describedFlag)}})
	}
	for _, c := range commands {
		c.HelpName = parent + " " + c.Name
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
		if len(c.Subcommands) > 0 {
			l.prepare(c.HelpName, c.Subcommands, flags)
		}
	}
}

// describedFlag is implemented by all flags of package cli.
type describedFlag interface {
	cli.DocGenerationFlag
	cli.CategorizableFlag
	cli.ActionableFlag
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

// NeedsCommand handles a command line that names no command, or an unknown one.
func NeedsCommand(c *cli.Context) error {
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
