package job

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"syscall"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/ssh"
	"lockd/cmd/lockctl/internal/supervise"
)

const sshExample = `lockctl run prod/shop -- lockctl ssh web1 'cd app && ./deploy.sh'`

type sshOptions struct {
	policyOptions
	dir cmdutil.Optional[string]
}

// SSH is "lockctl ssh".
func SSH() *cmdutil.Command {
	o := new(sshOptions)
	return &cmdutil.Command{
		Name: "ssh", Usage: "run a command on another machine, under the lock of this job",
		ArgsUsage: "[SSH-OPTION...] HOST CMD [ARG...]",
		Description: `Use it in place of ssh inside "lockctl run". The whole remote line runs in the account's shell
under "lockctl fence", so HOST needs lockctl. The line is stopped when the job is cancelled, and
before the next holder's line starts on HOST. So are the daemons that it has started: leave those
to a service manager.

It runs the system's ssh, on a connection of its own. Input, output and exit code are those of
ssh, or 79 if HOST has seen a newer holder. Every lock around the job is fenced, including those
of outer runs, except --shared ones. Outside a lock it runs nothing.

The flags below are for the fence on HOST, and go before ssh's arguments.

  ` + sshExample + `
  lockctl run prod/shop -- rsync -a -e 'lockctl ssh' build/ web1:app/
  lockctl ssh --dir /var/lib/lockd-fence -p 2222 ci@web1 ./deploy.sh  # in a script under a lock`,
		Flags: []cli.Flag{ // the one-letter flags belong to ssh
			&cli.StringFlag{Name: "dir", DefaultText: "~/.local/state/lockd/fence", Action: o.dir.Set,
				Usage: "keep the tokens in `DIR`"},
			o.waitAllFlag(),
			&cli.DurationFlag{Name: "kill-after", Value: supervise.DefaultKillAfter, Destination: &o.killAfter.Value,
				Action: o.killAfter.Set, Usage: "when the fence stops CMD, send KILL `DURATION` after TERM"},
		},
		Tail: cmdline.Foreign, Reach: cmdutil.ByItself, Unused: []cmdutil.Unused{cmdutil.OneFormat()},
		Run: func(_ context.Context, c *cmdutil.Call) error { return fmt.Errorf("%s: %w", c.Name, o.exec(c)) },
	}
}

// exec replaces this process with ssh, so it returns only an error.
func (o *sshOptions) exec(c *cmdutil.Call) error {
	call, err := ssh.Parse(c.Line.AfterDashes)
	if err != nil {
		return err
	}
	flags, err := o.fenceFlags(c.Env)
	if err != nil {
		return err
	}
	ctx, cancel := c.WithTimeout(c.Untimed, 0)
	defer cancel()
	connect := sync.OnceValues(func() (*client.Client, error) { return c.Link.Connect(c.Untimed, nil) })
	held, err := c.Env.EnclosingLocks(ctx, connect)
	if err != nil {
		return err
	}
	if len(held) == 0 {
		return exit.Usagef("nothing was run, because this command is not under a lock. Start it like this:\n  %s",
			sshExample)
	}
	args, err := call.Fenced(held, flags)
	if err != nil {
		return err
	}
	path, err := exec.LookPath("ssh")
	if err != nil {
		return advice.CannotStart(err)
	}
	if err := context.Cause(c.Untimed); err != nil {
		return err
	}
	return advice.CannotStart(syscall.Exec(path, append([]string{"ssh"}, args...), c.Env))
}

// fenceFlags returns the flags of the "lockctl fence" on the other machine.
func (o *sshOptions) fenceFlags(env lockenv.Env) (flags []string, err error) {
	switch {
	case o.dir.IsSet: // sshd starts the command in the home directory
		flags = append(flags, "--dir="+strings.TrimPrefix(o.dir.Value, "~/"))
	case env.Get("LOCKD_FENCE_DIR") != "":
		return nil, exit.Usagef("LOCKD_FENCE_DIR applies only to this machine. " +
			"Name the directory on the target with --dir, or unset the variable")
	}
	if o.waitAll.IsSet {
		flags = append(flags, fmt.Sprint("--wait-all=", o.waitAll.Value))
	}
	if o.killAfter.IsSet {
		flags = append(flags, fmt.Sprint("--kill-after=", o.killAfter.Value))
	}
	return flags, nil
}
