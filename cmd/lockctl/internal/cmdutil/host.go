package cmdutil

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A Host is one execution of lockctl.
type Host struct {
	Stdin io.Reader
	Out   *render.Printer
	Env   lockenv.Env
	Line  *cmdline.Line
	Link  *Link
}

// NewHost returns a Host with those streams and that environment.
func NewHost(stdin io.Reader, stdout, stderr io.Writer, env lockenv.Env) *Host {
	out := &render.Printer{
		Stdout: stdout, Screen: render.ScreenOf(stdout, env.Get),
		Stderr: stderr, ErrScreen: render.ScreenOf(stderr, env.Get),
	}
	line := &cmdline.Line{Stdin: stdin, Out: out}
	return &Host{Stdin: stdin, Out: out, Env: env, Line: line, Link: &Link{env: env, line: line}}
}

// Prepare gives root the commands in sections. Line.Run then runs one of them.
func (h *Host) Prepare(root *cli.App, sections []Section) {
	root.Writer, root.ErrWriter = h.Out.Stdout, h.Out.Stderr
	root.HideHelpCommand, root.ExitErrHandler = true, func(*cli.Context, error) {}
	root.EnableBashCompletion, root.BashComplete = true, h.complete(new(Command))
	root.DisableSliceFlagSeparator = true // a name may have a comma
	var built []cmdline.Section
	for _, s := range sections {
		built = append(built, cmdline.Section{Title: s.Title, Commands: h.build(s.Commands...)})
	}
	h.Line.Prepare(root, built, h.commonFlags)
}

// Finish says what has gone wrong, if err is not nil, and returns the exit code.
func (h *Host) Finish(ctx context.Context, err error) int {
	code, l := exit.Code(ctx, err), h.Link
	stopped := l.explainStoppedNode(err)
	if text := cmp.Or(stopped, advice.ExplainIn(h.Line.Command(), err)); text != "" {
		h.Out.Say("%s", text)
	}
	access := advice.Access{SocketDenied: l.socketDenied, FromCredentials: health.FromCredentials(l.Config)}
	access.Unconfigured = l.isUnconfigured && stopped == ""
	access.SayRemedies(h.Out, h.Line.String(), err, code)
	return code
}

// build translates declarations for package cli.
func (h *Host) build(declared ...*Command) (built []*cli.Command) {
	for _, d := range declared {
		call := &Call{Host: h, command: d}
		command := &cli.Command{
			Name: d.Name, Usage: d.Usage, ArgsUsage: d.ArgsUsage, Description: d.Description, Hidden: d.Hidden,
			Flags: call.flags(), Subcommands: h.build(d.Subcommands...), BashComplete: h.complete(d),
			Action: call.action,
		}
		if d.OnUsageError != nil {
			command.OnUsageError = func(_ *cli.Context, err error, _ bool) error { return d.OnUsageError(err) }
		}
		h.Line.Declare(command, cmdline.Grammar{
			Tail: d.Tail, TakesNames: d.TakesNames, Formats: d.Formats, Layout: d.Layout,
		})
		built = append(built, command)
	}
	return built
}

// flags returns the command's own flags, and those that follow from its declaration.
func (c *Call) flags() []cli.Flag {
	flags := c.command.Flags
	if c.command.TakesNames {
		at := len(flags)
		if tree := slices.IndexFunc(flags, isTreeFlag); tree >= 0 {
			at = tree + 1 // in the same group of the help
		}
		flags = slices.Insert(flags, at, LiteralFlag(&c.Literal))
	}
	if c.command.hasSocketFlag() {
		flags = append(flags, &cli.StringFlag{
			Name: "socket", Destination: &c.Link.Socket,
			Usage: "the Unix socket `PATH` of a node on this machine (default: " +
				strings.Join(defaultSockets, ", else ") + ")",
		})
	}
	return flags
}

func isTreeFlag(f cli.Flag) bool {
	boolean, ok := f.(*cli.BoolFlag)
	return ok && boolean.Name == "tree"
}

// action is where the parser ends: it checks what the declaration says, and calls Run.
func (c *Call) action(parsed *cli.Context) error {
	d := c.command
	if err := checkCommonFlags(parsed, d.unused()); err != nil {
		return parsed.Command.OnUsageError(parsed, err, false)
	}
	if d.Run == nil {
		return cmdline.NeedsCommand(parsed)
	}
	c.Name, c.Args, c.Untimed = parsed.Command.HelpName, parsed.Args().Slice(), parsed.Context
	c.Link.command, c.Link.HasOwnTimeout = d, parsed.IsSet("timeout")
	if d.Tail == cmdline.Arguments {
		c.Args = append(c.Args, c.Line.AfterDashes...)
		if err := c.Line.CheckCount(c.Args, d.Least, d.Most); err != nil {
			return err
		}
	}
	if d.TakesNames && !c.Literal {
		if err := advice.CheckNames(locks.RuleForAll, c.Args...); err != nil {
			return err
		}
	}
	switch d.Reach {
	case Connected:
		return c.Request(d.Run)
	case BySocket:
		return c.RequestBySocket(d.Run)
	}
	return d.Run(c.Untimed, c)
}
