package main

import (
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/supervise"
)

// These flags say when the job of a command is over, and how it is stopped.

func waitAllFlag() cli.Flag {
	return &cli.BoolFlag{
		Name: "wait-all", Usage: "keep the lock until every process that CMD started has exited, even daemons",
	}
}

func signalFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "signal", Aliases: []string{"s"}, Value: "TERM", Usage: "stop CMD with `SIGNAL` before KILL",
	}
}

func killAfterFlag(defaultText string) cli.Flag {
	return &cli.DurationFlag{Name: "kill-after", Aliases: []string{"k"}, DefaultText: defaultText,
		Usage: "send KILL `DURATION` after that signal"}
}

func killModeFlag() cli.Flag {
	return &cli.StringFlag{Name: "kill-mode", Value: "all",
		Usage: "`WHO` gets signals: all, or with mixed CMD alone"}
}

// policyOf reads the flags above. killAfter is the default of --kill-after.
func policyOf(c *cli.Context, killAfter time.Duration) (supervise.Policy, error) {
	if c.IsSet("kill-after") {
		killAfter = c.Duration("kill-after")
	}
	command, mode := c.Command.HelpName, c.String("kill-mode")
	policy := supervise.Policy{
		StopSignal: parseSignal(c.String("signal")), KillAfter: killAfter,
		Mixed: mode == "mixed", WaitAll: c.Bool("wait-all"),
	}
	switch {
	case policy.StopSignal == 0:
		hint := ""
		if c.Command.Name == "run" { // -s means that to flock(1)
			hint = ". To share the lock, write --shared"
		}
		return policy, exit.Usagef("%s: --signal %q: choose a name such as TERM, or a number%s", command,
			c.String("signal"), hint)
	case killAfter > supervise.MaxKillAfter:
		return policy, exit.Usagef("%s: --kill-after %v: choose at most %v", command, killAfter, supervise.MaxKillAfter)
	case !policy.Mixed && mode != "all" && mode != "control-group":
		return policy, exit.Usagef("%s: --kill-mode %q: choose all or mixed", command, mode)
	}
	return policy, nil
}

// parseSignal returns the signal with that name or number, or 0.
func parseSignal(text string) syscall.Signal {
	if n, err := strconv.Atoi(text); err == nil && n > 0 && n <= int(supervise.MaxSignal) {
		return syscall.Signal(n)
	}
	return unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(text), "SIG"))
}
