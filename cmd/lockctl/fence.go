package main

import (
	"cmp"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/fence"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/supervise"
)

const fenceExample = `lockctl run prod/shop -- sh -c 'exec lockctl fence "$LOCKD_REF" "$LOCKD_FENCE" -- ./write.sh'`

func (a *app) fenceCommand() *cli.Command {
	return &cli.Command{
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
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "slot", Usage: "the holder's slot `N`, if the lock has a limit"},
			&cli.StringFlag{
				Name: "dir", DefaultText: "~/.local/state/lockd/fence",
				Usage: "keep the tokens in `DIR` (LOCKD_FENCE_DIR)",
			},
			&cli.DurationFlag{Name: "wait", Aliases: []string{"w"}, DefaultText: "no limit",
				Usage: "exit with 75 if an older command has not stopped after `DURATION`"},
			waitAllFlag(), signalFlag(), killAfterFlag(supervise.DefaultKillAfter.String()), killModeFlag(),
			&cli.BoolFlag{Name: "reset", Usage: "forget the tokens of NAME, and run nothing"},
		},
		Action: func(c *cli.Context) error {
			if c.Bool("reset") {
				return a.withArguments(1, 1, a.resetFence)(c)
			}
			return a.executeFenced(c)
		},
	}
}

func (a *app) resetFence(c *cli.Context, args []string) error {
	if c.IsSet("slot") {
		return exit.Usagef("lockctl fence: --reset forgets the tokens of all slots: leave out --slot")
	}
	f, err := a.fenceOf(c, args[0])
	if err != nil {
		return err
	}
	return f.Reset(c.Context)
}

func (a *app) executeFenced(c *cli.Context) error {
	command := a.line.AfterDashes
	if len(command) == 0 {
		return exit.Usagef("lockctl fence: name what to run: lockctl fence NAME TOKEN -- CMD [ARG...]")
	}
	name, claim, err := claimOf(c)
	if err != nil {
		return fmt.Errorf("lockctl fence: %w", err)
	}
	variables := []string{
		lockenv.Ref + "=" + name, fmt.Sprint(lockenv.Token, "=", claim.Token),
		a.env.LocksVariable(lockenv.Lock{Name: name, Token: claim.Token, Slot: claim.Slot}),
	}
	if claim.Slot != nil {
		variables = append(variables, fmt.Sprint(lockenv.Slot, "=", *claim.Slot))
	}
	config := supervise.Config{
		Args: command, Env: a.env.With(variables), Say: a.out.Say, Holds: "the fence", Verbose: a.out.ErrScreen.Width > 0,
	}
	if config.Policy, err = policyOf(c, supervise.DefaultKillAfter); err != nil {
		return err
	}
	if config.Path, err = exec.LookPath(command[0]); err != nil {
		return advice.NotInPath(err, command)
	}
	f, err := a.fenceOf(c, name)
	if err != nil {
		return err
	}
	return f.Execute(c.Context, claim, config, supervise.Files(a.stdin, a.out.Stdout, a.out.Stderr))
}

func claimOf(c *cli.Context) (name string, claim fence.Claim, err error) {
	if c.IsSet("slot") { // it comes first, because an empty one swallows NAME
		slot, err := strconv.Atoi(c.String("slot"))
		if err != nil || slot < 0 || slot > fence.MaxSlot {
			return "", claim, exit.Usagef("--slot %q: write the value of $LOCKD_SLOT, a number from 0 to %d",
				c.String("slot"), fence.MaxSlot)
		}
		claim.Slot = &slot
	}
	name, token := c.Args().Get(0), c.Args().Get(1)
	switch {
	case name == "" || token == "": // ssh drops an empty argument
		return "", claim, exit.Usagef("NAME or TOKEN is empty. A shell may have expanded $LOCKD_FENCE before "+
			"\"lockctl run\" had set it. Use single quotes:\n  %s\nOver ssh, use:\n  %s",
			fenceExample, sshExample)
	case c.NArg() > 2:
		return "", claim,
			exit.Usagef("expected NAME and TOKEN, got %q. Over ssh, use \"lockctl ssh\", which quotes them",
				c.Args().Slice())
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

func (a *app) fenceOf(c *cli.Context, name string) (*fence.Fence, error) {
	if c.IsSet("dir") && c.String("dir") == "" {
		return nil, exit.Usagef("lockctl fence: --dir is empty")
	}
	f := &fence.Fence{Dir: cmp.Or(c.String("dir"), a.env.Get("LOCKD_FENCE_DIR")), Name: name, Out: a.out}
	if strings.HasPrefix(f.Dir, "~") || strings.HasPrefix(f.Dir, "$") {
		return nil, exit.Usagef("lockctl fence: lockctl expands neither ~ nor variables, so each working directory "+
			"would have its own %s, and its own tokens. Give an absolute path", f.Dir)
	}
	if c.IsSet("wait") {
		f.WaitUntil = time.Now().Add(c.Duration("wait"))
	}
	if f.Dir == "" {
		var err error
		if f.Dir, err = fence.DefaultDir(a.env.Get("HOME")); err != nil {
			return nil, fmt.Errorf("lockctl fence: %w. Use --dir to choose where the tokens are kept", err)
		}
	}
	return f, nil
}
