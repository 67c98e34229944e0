package job

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/fence"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/supervise"
)

const fenceExample = `lockctl run prod/shop -- sh -c 'exec lockctl fence "$LOCKD_REF" "$LOCKD_FENCE" -- ./write.sh'`

type fenceOptions struct {
	policyOptions
	slot, dir cmdutil.Optional[string]
	wait      cmdutil.Optional[time.Duration]
	reset     bool
}

// Fence is "lockctl fence".
func Fence() *cmdutil.Command {
	o := new(fenceOptions)
	return &cmdutil.Command{
		Name: "fence", Usage: "on the target of a job, let only the newest holder work",
		ArgsUsage: "NAME TOKEN -- CMD [ARG...]",
		Description: `"lockctl run" cannot stop a command on another machine. Start it there with "lockctl fence",
which needs no credentials and no network. It keeps the highest fencing token of each NAME on
disk. CMD finds NAME and TOKEN in LOCKD_REF and LOCKD_FENCE. Over ssh, use "lockctl ssh",
which calls this command for you.

A lower TOKEN exits with 79. A higher one stops the older commands, waits until they are gone,
and then starts CMD. The older ones exit with 79. Commands with the same TOKEN run together.
Holders of a lock with --limit add --slot "$LOCKD_SLOT", and then leave other slots alone.

CMD is also stopped when the caller goes away: when the parent of lockctl exits, or its stdout
or stderr loses its reader. The exit code is then 129. Behind a redirection or a pipe of your
own, lockctl may miss that, and CMD keeps running until the next TOKEN.

Each account has its own tokens. To share them, give the accounts a --dir that only their group
can write to.

  ` + fenceExample + `
  lockctl fence --reset prod/shop  # after a cluster was recreated`,
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "slot", Action: o.slot.Set, Usage: "the holder's slot `N`, if the lock has a limit"},
			&cli.StringFlag{Name: "dir", DefaultText: "~/.local/state/lockd/fence", Action: o.dir.Set,
				Usage: "keep the tokens in `DIR` (LOCKD_FENCE_DIR)"},
			&cli.DurationFlag{Name: "wait", Aliases: []string{"w"}, DefaultText: "no limit", Action: o.wait.Set,
				Usage: "exit with 75 if an older command has not stopped after `DURATION`"},
			o.waitAllFlag(),
		}, o.stopFlags(supervise.DefaultKillAfter.String()), []cli.Flag{
			&cli.BoolFlag{Name: "reset", Destination: &o.reset, Usage: "forget the tokens of NAME, and run nothing"},
		}),
		Tail: cmdline.Program, Reach: cmdutil.Offline, Unused: []cmdutil.Unused{cmdutil.OneFormat()},
		Run: o.run,
	}
}

func (o *fenceOptions) run(_ context.Context, c *cmdutil.Call) error {
	if o.reset {
		return o.resetFence(c, slices.Concat(c.Args, c.Line.AfterDashes))
	}
	return o.executeFenced(c)
}

func (o *fenceOptions) resetFence(c *cmdutil.Call, args []string) error {
	if flag := cmp.Or(cmdutil.NameIf(o.waitAll.IsSet, "wait-all"), cmdutil.NameIf(o.signal.IsSet, "signal"),
		cmdutil.NameIf(o.killAfter.IsSet, "kill-after"), cmdutil.NameIf(o.killMode.IsSet, "kill-mode")); flag != "" {
		return c.NoEffect(flag, "--reset runs nothing")
	}
	if err := c.Line.CheckCount(args, 1, 1); err != nil {
		return err
	}
	if o.slot.IsSet {
		return exit.Usagef("lockctl fence: --reset forgets the tokens of all slots: leave out --slot")
	}
	f, err := o.fenceOf(c, args[0])
	if err != nil {
		return err
	}
	return f.Reset(c.Untimed)
}

func (o *fenceOptions) executeFenced(c *cmdutil.Call) error {
	command := c.Line.AfterDashes
	if len(command) == 0 {
		return exit.Usagef("lockctl fence: name what to run: lockctl fence NAME TOKEN -- CMD [ARG...]")
	}
	name, claim, err := o.claimOf(c.Args)
	if err != nil {
		return fmt.Errorf("lockctl fence: %w", err)
	}
	variables := []string{
		lockenv.Ref + "=" + name, fmt.Sprint(lockenv.Token, "=", claim.Token),
		c.Env.LocksVariable(lockenv.Lock{Name: name, Token: claim.Token, Slot: claim.Slot}),
	}
	if claim.Slot != nil {
		variables = append(variables, fmt.Sprint(lockenv.Slot, "=", *claim.Slot))
	}
	config := supervise.Config{
		Args: command, Env: c.Env.With(variables), Say: c.Out.Say, Holds: "the fence",
		Verbose: c.Out.ErrScreen.Width > 0,
	}
	if config.Policy, err = o.policy(supervise.DefaultKillAfter, ""); err != nil {
		return fmt.Errorf("lockctl fence: %w", err)
	}
	if config.Path, err = exec.LookPath(command[0]); err != nil {
		return advice.NotInPath(err, command)
	}
	f, err := o.fenceOf(c, name)
	if err != nil {
		return err
	}
	return f.Execute(c.Untimed, claim, config, supervise.Files(c.Stdin, c.Out.Stdout, c.Out.Stderr))
}

func (o *fenceOptions) claimOf(args []string) (name string, claim fence.Claim, err error) {
	if o.slot.IsSet { // it comes first, because an empty one swallows NAME
		slot, err := strconv.Atoi(o.slot.Value)
		if err != nil || slot < 0 || slot > fence.MaxSlot {
			return "", claim, exit.Usagef("--slot %q: write the value of $LOCKD_SLOT, a number from 0 to %d",
				o.slot.Value, fence.MaxSlot)
		}
		claim.Slot = &slot
	}
	var token string
	if len(args) > 1 {
		name, token = args[0], args[1]
	}
	switch {
	case name == "" || token == "": // ssh drops an empty argument
		return "", claim, exit.Usagef("NAME or TOKEN is empty. A shell may have expanded $LOCKD_FENCE before "+
			"\"lockctl run\" had set it. Use single quotes:\n  %s\nOver ssh, use:\n  %s",
			fenceExample, sshExample)
	case len(args) > 2:
		return "", claim,
			exit.Usagef("expected NAME and TOKEN, got %q. Over ssh, use \"lockctl ssh\", which quotes them",
				args)
	case strings.Contains(name+token, "\n"):
		return "", claim, exit.Usagef("NAME or TOKEN has several lines, because the run holds several references. " +
			"Pass one line of each")
	}
	claim.Token, err = strconv.ParseUint(token, 10, 64)
	if err != nil || claim.Token == 0 || claim.Token > fence.MaxToken {
		return "", claim, exit.Usagef("TOKEN %q: write the value of $LOCKD_FENCE, a number from 1 to %d", token,
			uint64(fence.MaxToken))
	}
	return name, claim, nil
}

func (o *fenceOptions) fenceOf(c *cmdutil.Call, name string) (*fence.Fence, error) {
	if o.dir.IsSet && o.dir.Value == "" {
		return nil, exit.Usagef("lockctl fence: --dir is empty")
	}
	f := &fence.Fence{Dir: cmp.Or(o.dir.Value, c.Env.Get("LOCKD_FENCE_DIR")), Name: name, Out: c.Out}
	if strings.HasPrefix(f.Dir, "~") || strings.HasPrefix(f.Dir, "$") {
		return nil, exit.Usagef("lockctl fence: lockctl expands neither ~ nor variables, so each working directory "+
			"would have its own %s, and its own tokens. Give an absolute path", f.Dir)
	}
	if o.wait.IsSet {
		f.WaitUntil = time.Now().Add(o.wait.Value)
	}
	if f.Dir == "" {
		var err error
		if f.Dir, err = fence.DefaultDir(c.Env.Get("HOME")); err != nil {
			return nil, fmt.Errorf("lockctl fence: %w. Use --dir to choose where the tokens are kept", err)
		}
	}
	return f, nil
}
