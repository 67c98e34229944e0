package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmd/job"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/run"
	"lockd/cmd/lockctl/internal/supervise"
	"lockd/internal/buildinfo"
	"lockd/internal/patience"
)

// version is set by the linker in a release.
var version = buildinfo.Version

func main() {
	a := newApp(os.Stdin, os.Stdout, os.Stderr, os.Environ())
	code := a.run(context.Background(), os.Args)
	if a.gotInterrupt && code == exit.Signal+int(syscall.SIGINT) {
		exit.ByInterrupt()
	}
	os.Exit(code)
}

// app is one execution of lockctl.
type app struct {
	host *cmdutil.Host
	// isFormer says that a command of this package has run.
	isFormer bool
	stdin    io.Reader
	out      *render.Printer
	env      lockenv.Env
	line     *cmdline.Line

	// socketDenied says that lockctl would have used the Unix socket of a node, if it were root.
	socketDenied bool
	// isUnconfigured says that lockctl has fallen back to the default addresses.
	isUnconfigured bool
	// gotInterrupt says that lockctl has got SIGINT.
	gotInterrupt bool
	// config is that of the last client that connect has made.
	config client.Config
}

func newApp(stdin io.Reader, stdout, stderr io.Writer, env lockenv.Env) *app {
	h := cmdutil.NewHost(stdin, stdout, stderr, env)
	return &app{host: h, stdin: stdin, out: h.Out, env: env, line: h.Line}
}

// run does what args ask and returns the exit code.
func (a *app) run(ctx context.Context, args []string) int {
	if len(args) > 1 && args[1] == supervise.SupervisorCommand { // it needs no tree of commands, which is slow to build
		will, err := supervise.RunSupervisor(args[2:])
		if will != nil {
			err = run.ExecuteWill(ctx, will)
		}
		if text := advice.Explain(err); text != "" {
			a.out.Say("%s", text)
		}
		return exit.Code(ctx, err)
	}
	if len(args) < 2 || args[1] != "ssh" { // a signal that is caught just before an exec would be lost
		var stop func()
		ctx, stop = exit.Interruptible(ctx)
		defer stop()
	}
	err := a.line.Run(ctx, a.root(args...), args)
	a.gotInterrupt = errors.Is(context.Cause(ctx), exit.Interrupted{Signal: syscall.SIGINT})
	if !a.isFormer {
		return a.host.Finish(ctx, err)
	}
	code := exit.Code(ctx, err)
	stopped := a.explainStoppedNode(err)
	if text := cmp.Or(stopped, advice.ExplainIn(a.line.Command(), err)); text != "" {
		a.out.Say("%s", text)
	}
	access := advice.Access{SocketDenied: a.socketDenied, FromCredentials: health.FromCredentials(a.config)}
	access.Unconfigured = a.isUnconfigured && stopped == ""
	access.SayRemedies(a.out, a.line.String(), err, code)
	return code
}

// root is the tree of commands. --help, completion, the manual pages and
// docs/lockctl/commands.md are made from it.
func (a *app) root(args ...string) *cli.App {
	root := &cli.App{
		Name:        "lockctl",
		Usage:       "take locks in a lockd cluster, and see who holds them",
		UsageText:   usage,
		Description: description + "\n\nExit codes:\n\n" + exit.List(),
		Version:     buildinfo.Describe(version),
	}
	if len(args) > 1 && args[1] == "run" {
		a.host.Prepare(root, []cmdutil.Section{{Commands: []*cmdutil.Command{job.Run()}}})
	} else {
		a.host.Prepare(root, a.sections(root))
	}
	return root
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
	return a.withArguments(least, most, func(c *cli.Context, args []string) error {
		cluster, err := connect(c)
		if err != nil {
			return err
		}
		ctx, cancel := withTimeout(c.Context, c, c.Duration("wait"))
		defer cancel()
		defer func() { _ = cluster.Close(ctx) }() // it has no session that could fail to end
		err = do(ctx, &request{c, args, cluster})
		err = advice.Refusal(a.out, advice.Occupied(c.Context, cluster, err))
		if name := c.Command.Name; name != "status" && name != "check" { // these two report it themselves
			health.NoteOldCredentials(ctx, a.out, cluster, a.config, err)
		}
		return err
	})
}

// maxCommandTime is how long lockctl waits while a node is working on its command, beyond --wait. "run"
// needs two commands to take a lock, and a node may work on each for 25 s.
const maxCommandTime = time.Minute

// withTimeout returns a context that is done after wait and --timeout. Without that flag, it lasts
// longer while a node is working on a command.
func withTimeout(ctx context.Context, c *cli.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	if c.IsSet("timeout") {
		return patience.WithFixedTimeout(ctx, wait+c.Duration("timeout"))
	}
	return patience.WithTimeout(ctx, wait+run.DefaultTimeout, run.DefaultTimeout, wait+maxCommandTime)
}
