package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/buildinfo"
)

// version is set by the linker in a release.
var version = "0.1.0-dev"

func main() {
	a := &app{stdin: os.Stdin, out: &render.Printer{Stdout: os.Stdout, Stderr: os.Stderr}, env: os.Environ()}
	os.Exit(a.run(context.Background(), os.Args))
}

// app is one execution of lockctl.
type app struct {
	stdin io.Reader
	out   *render.Printer
	env   lockenv.Env

	// args are all arguments, afterDashes those that follow "--".
	args, afterDashes []string
	// socketDenied says that lockctl would have used the Unix socket of a node, if it were root.
	socketDenied bool
	// config is that of the last client that connect has made.
	config client.Config
	// mistake is what looks wrong in args, until the user has been told.
	mistake *mistake
	// exports says that a shell evaluates stdout.
	exports bool
}

// run does what args ask and returns the exit code.
func (a *app) run(ctx context.Context, args []string) int {
	ctx, stop := exit.Interruptible(ctx)
	defer stop()
	a.out.Screen, a.out.ErrScreen = render.ScreenOf(a.out.Stdout, a.env.Get), render.ScreenOf(a.out.Stderr, a.env.Get)
	err := a.dispatch(ctx, a.root(), args)
	if text := advice.Explain(err); text != "" {
		a.out.Say("%s", text)
	}
	code := exit.Code(ctx, err)
	if a.mistake != nil && code == exit.Usage {
		a.out.Say("%v", a.mistake)
	}
	if a.exports && err != nil {
		// The shell ignores the exit code of the lockctl in eval "$(lockctl ...)".
		fmt.Fprintf(a.out.Stdout, "(exit %d)\n", code)
	}
	access := advice.Access{SocketDenied: a.socketDenied, FromCredentials: health.FromCredentials(a.config)}
	access.SayRemedies(a.out, a.commandLine(), err, code)
	return code
}

// dispatch runs the command that args name, or completes args.
func (a *app) dispatch(ctx context.Context, root *cli.App, args []string) error {
	a.args = args
	if last := len(args) - 1; last > 1 && args[last] == completionFlag {
		if strings.HasPrefix(args[last-1], "-") {
			last-- // a flag that may be unfinished
		}
		if slices.Contains(args[:last], "--") {
			return nil
		}
		command, others := arrange(root, args[:last], true)
		return root.RunContext(ctx, slices.Concat(command, others, []string{"--generate-bash-completion"}))
	}
	if at := slices.Index(args, "--"); at >= 0 {
		args, a.afterDashes = args[:at], args[at+1:]
	}
	command, others := arrange(root, usualWords(args), a.afterDashes != nil)
	if named := findCommand(root.Commands, command[1:]); named != nil {
		a.mistake = findMistake(named, a.args)
		a.exports = named.HelpName == "lockctl lock acquire" &&
			(slices.Contains(command, "--export") || slices.Contains(command, "--export=true"))
	}
	for _, word := range args {
		if !utf8.ValidString(word) {
			return exit.Usagef("%q is not UTF-8", word)
		}
	}
	if len(others) > 0 {
		command = append(command, "--")
	}
	return root.RunContext(ctx, append(command, others...))
}

// root is the tree of commands. --help, completion, the manual pages and
// docs/lockctl/commands.md are made from it.
func (a *app) root() *cli.App {
	root := &cli.App{
		Name:        "lockctl",
		Usage:       "take locks of a lockd cluster, and see who holds them",
		UsageText:   "lockctl COMMAND [flags] [arguments]",
		Description: description + "\n\nExit codes:\n\n" + exit.List(),
		Version:     buildinfo.Describe(version),
		Writer:      a.out.Stdout, ErrWriter: a.out.Stderr,
		HideHelpCommand:      true,
		ExitErrHandler:       func(*cli.Context, error) {},
		Flags:                a.commonFlags(),
		Action:               needsCommand,
		OnUsageError:         badFlags,
		EnableBashCompletion: true,
		BashComplete:         a.complete(nil),
	}
	addSections(root, a.sections())
	a.prepare(root.Name, root.Commands)
	root.Setup()
	for _, c := range root.Commands {
		c.HelpName = root.Name + " " + c.Name // Setup has put the root's name before it once more
	}
	return root
}

const description = `LOCKD_CREDENTIALS names the file that "lockctl user add" has written, or has its content.
LOCKD_ADDR names the client URLs of the nodes, separated by commas. Without both, lockctl
uses the Unix socket of a node on this machine, or else a local cluster on ports 7410, 7420
and 7430.

Flags may stand anywhere before "--". A DURATION is 90s, 10m, 2h30m, 1d or 1w; a number
alone is in seconds.`

func group(name, usage string, commands ...*cli.Command) *cli.Command {
	return &cli.Command{Name: name, Usage: usage, Subcommands: commands, Action: needsCommand}
}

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

// commonFlags are those of every command.
func (a *app) commonFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "credentials", Usage: "`FILE` with the addresses of the nodes, their authority and your token (LOCKD_CREDENTIALS)"},
		&cli.StringFlag{Name: "addr", Usage: "client `URLS` of the nodes, separated by commas, or unix:PATH for the Unix socket of one (LOCKD_ADDR)"},
		&cli.StringFlag{Name: "token-file", Usage: "`FILE` with the bearer token (LOCKD_TOKEN_FILE)"},
		&cli.StringFlag{Name: "cacert", Usage: "`FILE` with the authorities that sign the nodes' certificates (LOCKD_CACERT)"},
		&cli.StringFlag{Name: "client-cert", Usage: "`FILE` with your certificate, for a proxy that asks for one (LOCKD_CLIENT_CERT)"},
		&cli.StringFlag{Name: "client-key", Usage: "`FILE` with the key of your certificate (LOCKD_CLIENT_KEY)"},
		&cli.DurationFlag{
			Name: "timeout", Value: defaultTimeout, Usage: "give up after `DURATION` without an answer",
			DefaultText: "5s, or up to 1m while a node is working on the command",
		},
		&cli.StringFlag{
			Name: "output", Aliases: []string{"o"}, Value: render.FormatTable, Destination: &a.out.Format,
			Usage: "answer in `FORMAT`: table, json, or plain (tabs and no header, for cut and awk)",
		},
	}
}

// checkCommandLine runs before every command, and before the groups above it.
func (a *app) checkCommandLine(c *cli.Context) error {
	err := checkValues(c)
	if !slices.Contains(render.Formats, a.out.Format) {
		err = fmt.Errorf("--output %q: choose %s", a.out.Format, strings.Join(render.Formats, ", "))
	}
	if err != nil {
		return c.Command.OnUsageError(c, err, false)
	}
	a.notePatterns(c)
	return a.confirmNames(c)
}

// connect returns a client as the flags and the environment say. change may adapt its
// configuration.
func (a *app) connect(c *cli.Context, change func(*client.Config)) (*client.Client, error) {
	if c.Duration("timeout") <= 0 {
		return nil, exit.Usagef("--timeout %v: choose a positive duration", c.Duration("timeout"))
	}
	config := client.ConfigFromEnv()
	config.Logger = slog.New(slog.DiscardHandler)
	config.PlainHTTP = true // a WebSocket does not pay for a few requests
	config.Addrs = client.SplitAddrs(cmp.Or(c.String("addr"), os.Getenv("LOCKD_ADDR")))
	for flag, field := range map[string]*string{
		"credentials": &config.Credentials, "token-file": &config.TokenFile, "cacert": &config.CACert,
		"client-cert": &config.ClientCert, "client-key": &config.ClientKey,
	} {
		if c.IsSet(flag) {
			*field = c.String(flag)
		}
	}
	if change != nil {
		change(&config)
	}
	if len(config.Addrs) == 0 && config.Credentials == "" && config.TokenFile == "" {
		switch path, err := a.findSocket(c); {
		case err == nil:
			config.Addrs = []string{"unix:" + path}
		case exit.Code(c.Context, err) == exit.Denied:
			a.socketDenied = true
		}
	}
	a.config = config
	return client.New(config)
}

// request is what a command that asks the cluster needs: its flags, its arguments and
// a client.
type request struct {
	*cli.Context
	args    []string
	cluster *client.Client
}

// request returns the action of a command that takes from least to most arguments; a
// negative most means any number. The cluster has --timeout to answer, beyond --wait.
func (a *app) request(least, most int, do func(context.Context, *request) error) cli.ActionFunc {
	return a.requestOver(func(c *cli.Context) (*client.Client, error) { return a.connect(c, nil) }, least, most, do)
}

// requestOver is request with a client that connect returns.
func (a *app) requestOver(connect func(*cli.Context) (*client.Client, error), least, most int, do func(context.Context, *request) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		args, err := a.arguments(c, least, most)
		if err != nil {
			return err
		}
		cluster, err := connect(c)
		if err != nil {
			return err
		}
		ctx, cancel := withTimeout(c.Context, c, c.Duration("wait"))
		defer cancel()
		defer func() { _ = cluster.Close(ctx) }() // it has no session that could fail to end
		err = do(ctx, &request{c, args, cluster})
		err = advice.Refusal(a.out, advice.LocateConflicts(c.Context, cluster, err, c.Bool("tree")))
		if name := c.Command.Name; name != "status" && name != "check" { // these two report it themselves
			health.NoteOldCredentials(ctx, a.out, cluster, a.config, err)
		}
		return err
	}
}

// arguments returns the command's arguments and checks their number.
func (a *app) arguments(c *cli.Context, least, most int) ([]string, error) {
	args := slices.Concat(c.Args().Slice(), a.afterDashes)
	if len(args) < least || most >= 0 && len(args) > most {
		want := fmt.Sprintf("%d to %d", least, most)
		switch most {
		case least:
			want = fmt.Sprint(least)
		case -1:
			want = fmt.Sprintf("at least %d", least)
		}
		return nil, exit.Usagef("%s: expected %s, got %d arguments", c.Command.HelpName, want, len(args))
	}
	return args, nil
}
