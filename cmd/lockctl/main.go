package main

import (
	"context"
	"errors"
	"os"
	"syscall"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmd/job"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/run"
	"lockd/cmd/lockctl/internal/supervise"
	"lockd/internal/buildinfo"
)

// version is set by the linker in a release.
var version = buildinfo.Version

func main() {
	host := cmdutil.NewHost(os.Stdin, os.Stdout, os.Stderr, os.Environ())
	code, gotInterrupt := execute(context.Background(), host, os.Args)
	if gotInterrupt && code == exit.Signal+int(syscall.SIGINT) {
		exit.ByInterrupt()
	}
	os.Exit(code)
}

// execute does what args ask. It returns the exit code, and whether lockctl has got SIGINT.
func execute(ctx context.Context, h *cmdutil.Host, args []string) (code int, gotInterrupt bool) {
	if len(args) > 1 && args[1] == supervise.SupervisorCommand { // it needs no tree of commands, which is slow to build
		will, err := supervise.RunSupervisor(args[2:])
		if will != nil {
			err = run.ExecuteWill(ctx, will)
		}
		if text := advice.Explain(err); text != "" {
			h.Out.Say("%s", text)
		}
		return exit.Code(ctx, err), false
	}
	if len(args) < 2 || args[1] != "ssh" { // a signal that is caught just before an exec would be lost
		var stop func()
		ctx, stop = exit.Interruptible(ctx)
		defer stop()
	}
	code = h.Finish(ctx, h.Line.Run(ctx, newRoot(h, args...), args))
	return code, errors.Is(context.Cause(ctx), exit.Interrupted{Signal: syscall.SIGINT})
}

// newRoot returns the tree of commands. --help, completion, the manual pages and docs/lockctl/commands.md are made
// from it. If args are those of "run", it leaves the other commands out, which saves each job that time.
func newRoot(h *cmdutil.Host, args ...string) *cli.App {
	root := &cli.App{
		Name:        "lockctl",
		Usage:       "take locks in a lockd cluster, and see who holds them",
		UsageText:   usage,
		Description: description + "\n\nExit codes:\n\n" + exit.List(),
		Version:     buildinfo.Describe(version),
	}
	if len(args) > 1 && args[1] == "run" {
		h.Prepare(root, []cmdutil.Section{{Commands: []*cmdutil.Command{job.Run()}}})
	} else {
		h.Prepare(root, sections(root))
	}
	return root
}
