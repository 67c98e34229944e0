package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"lockd/internal/buildinfo"
	"lockd/internal/sdnotify"
)

// version is set by the linker in a release.
var version = "0.1.0-dev"

// Exit codes. Those above 1 come from sysexits.h.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 64
	exitLater  = 75
)

func main() {
	relaxTimers()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	// The node keeps running when the program that reads its log goes away.
	signal.Ignore(syscall.SIGPIPE)
	env := os.Environ()
	sdnotify.HideEnvironment()
	os.Exit(run(ctx, os.Args, env, os.Stdout, os.Stderr))
}

// errUsage marks a mistake in the flags, variables or configuration file.
var errUsage = errors.New("usage")

// run is the whole command. It serves until ctx ends and returns the exit code.
func run(ctx context.Context, args, env []string, stdout, stderr io.Writer) int {
	log := newLogWriter(stderr)
	defer log.close()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP) // for good: SIGHUP must not end a node that stops, either
	p := &program{env: env, stdin: os.Stdin, stdout: stdout, log: log, hangups: hangups, manager: sdnotify.New(env, os.Getpid())}
	p.path, _ = exec.LookPath(args[0]) // without one, the node cannot restart itself
	switch err := p.app().RunContext(ctx, args); {
	case err == nil, errors.Is(err, errOnlyPlan):
		return exitOK
	case errors.Is(err, errNotRestarted):
		fmt.Fprintf(log, "lockd: %v\n", err)
		return exitLater
	case errors.Is(err, errUsage):
		fmt.Fprintf(log, "lockd: %v\nTry: lockd --help\n", err)
		return exitUsage
	default:
		fmt.Fprintf(log, "lockd: %v\n", err)
		return exitFailed
	}
}

// program is one execution of lockd.
type program struct {
	// options are those of the command that runs.
	*options
	// dataDirLock is nil until lockDataDir has found the directory.
	dataDirLock io.Closer
	// path is that of the program file, which an upgrade replaces.
	path        string
	env         []string
	stdin       io.Reader
	stdout, log io.Writer
	hangups     <-chan os.Signal
	manager     *sdnotify.Notifier
}

// app describes the command line. Each command has options of its own, which its flags fill.
func (p *program) app() *cli.App {
	node, founder, newcomer, survivor, restarted := newOptions(), newOptions(), newOptions(), newOptions(), newOptions()
	return &cli.App{
		Name:            "lockd",
		Usage:           "one node of a replicated lock service",
		UsageText:       "lockd [flags]\nlockd init [flags]\nlockd join [flags] ADDRESS [TOKEN]\nlockd restart [flags]\nlockd recover [flags]\nlockd key",
		Description:     description,
		Version:         buildinfo.Describe(version),
		Flags:           node.flags(),
		HideHelpCommand: true,
		Writer:          p.stdout,
		ErrWriter:       p.log,
		ExitErrHandler:  func(*cli.Context, error) {},
		OnUsageError:    onUsageError,
		Action:          func(c *cli.Context) error { return p.serve(c, node) },
		Commands: []*cli.Command{
			{
				Name: "init", Usage: "found a cluster with this node and print how others join it",
				Flags: append(founder.flags(), &cli.StringFlag{Name: "from", Usage: "begin with the backup in `FILE`"}, founder.jumpsFlag()), OnUsageError: onUsageError,
				Action: func(c *cli.Context) error {
					if c.IsSet("from") {
						return p.enroll(c, founder, func() error { return p.restore(c.String("from")) })
					}
					return p.enroll(c, founder, p.initialize)
				},
			},
			{
				Name: "join", Usage: "join a cluster with the line that 'lockd init' or 'lockctl member invite' has printed", ArgsUsage: "ADDRESS [TOKEN]",
				Description: "Without TOKEN, lockd reads it from the variable " + tokenVariable + ", else from standard input.",
				Flags:       newcomer.flags(), OnUsageError: onUsageError,
				Action: func(c *cli.Context) error {
					return p.enroll(c, newcomer, func() error { return p.join(c.Context, c.Args()) })
				},
			},
			{
				Name: "restart",
				Usage: "restart the running node once the others can go on without it; " +
					"exit code 75 if they cannot within a minute, or up to four on slow disks",
				Flags: restarted.flags(), OnUsageError: onUsageError,
				Action: func(c *cli.Context) error {
					if err := p.configure(c, restarted); err != nil {
						return err
					}
					return p.restartInTurn(c.Context, c.IsSet("data-dir") && !restarted.installed)
				},
			},
			{
				Name: "recover", Usage: "go on with this stopped node alone, after most members have lost their data",
				Flags: append(survivor.flags(), &cli.BoolFlag{Name: "apply", Usage: "carry the plan out"}, survivor.jumpsFlag()), OnUsageError: onUsageError,
				Action: func(c *cli.Context) error {
					return p.enroll(c, survivor, func() error { return p.recoverCluster(c.Context, c.Bool("apply")) })
				},
			},
			{
				Name: "key", Usage: "print a new cluster key, for --cluster-key", OnUsageError: onUsageError,
				Action: func(*cli.Context) error { return printKey(p.stdout) },
			},
			{Name: "man", Hidden: true, Action: printManual},
		},
	}
}

// printManual prints the manual page, for the packages.
func printManual(c *cli.Context) error {
	c.App.Description = strings.ReplaceAll(description, "\n  ", "\n    ") // a block of code in Markdown
	page, err := c.App.ToManWithSection(8)
	if err == nil {
		_, err = io.WriteString(c.App.Writer, page)
	}
	return err
}

func onUsageError(_ *cli.Context, err error, _ bool) error {
	return fmt.Errorf("%w: %w", errUsage, err)
}

// configure completes o and makes it the options of the program.
func (p *program) configure(c *cli.Context, o *options) error {
	p.options = o
	if err := o.complete(c, p.env); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return nil
}

// serve runs the node that the data directory describes.
func (p *program) serve(c *cli.Context, o *options) error {
	again := nodeArguments(c)
	if err := p.configure(c, o); err != nil {
		return err
	}
	return p.serveRestartably(c.Context, again)
}

// enroll calls write to create the data directory of a new member. Then it runs that node: as the
// installed service if there is one, else in this process.
func (p *program) enroll(c *cli.Context, o *options, write func() error) error {
	again := nodeArguments(c)
	if err := p.configure(c, o); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if o.hasService() {
		return p.startService()
	}
	return p.serveRestartably(c.Context, again)
}
