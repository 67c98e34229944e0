package job

import (
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/supervise"
)

// policyOptions say when the job of a command is over, and how it is stopped.
type policyOptions struct {
	waitAll          cmdutil.Optional[bool]
	signal, killMode cmdutil.Optional[string]
	killAfter        cmdutil.Optional[time.Duration]
}

func (o *policyOptions) waitAllFlag() cli.Flag {
	return &cli.BoolFlag{Name: "wait-all", Action: o.waitAll.Set,
		Usage: "keep the lock until every process that CMD started has exited, even daemons"}
}

// stopFlags returns --signal, --kill-after and --kill-mode.
func (o *policyOptions) stopFlags(defaultKillAfter string) []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "signal", Aliases: []string{"s"}, Value: "TERM",
			Destination: &o.signal.Value, Action: o.signal.Set, Usage: "stop CMD with `SIGNAL` before KILL"},
		&cli.DurationFlag{Name: "kill-after", Aliases: []string{"k"}, DefaultText: defaultKillAfter,
			Action: o.killAfter.Set, Usage: "send KILL `DURATION` after that signal"},
		&cli.StringFlag{Name: "kill-mode", Value: "all", Destination: &o.killMode.Value, Action: o.killMode.Set,
			Usage: "`WHO` gets signals: all, or with mixed CMD alone"},
	}
}

// policy checks the options. killAfter is the default of --kill-after, and signalHint ends the refusal of a --signal.
func (o *policyOptions) policy(killAfter time.Duration, signalHint string) (supervise.Policy, error) {
	if o.killAfter.IsSet {
		killAfter = o.killAfter.Value
	}
	mode := o.killMode.Value
	policy := supervise.Policy{
		StopSignal: parseSignal(o.signal.Value), KillAfter: killAfter, Mixed: mode == "mixed", WaitAll: o.waitAll.Value,
	}
	switch {
	case policy.StopSignal == 0:
		return policy, exit.Usagef("--signal %q: choose a name such as TERM, or a number%s", o.signal.Value, signalHint)
	case killAfter > supervise.MaxKillAfter:
		return policy, exit.Usagef("--kill-after %v: choose at most %v", killAfter, supervise.MaxKillAfter)
	case !policy.Mixed && mode != "all" && mode != "control-group":
		return policy, exit.Usagef("--kill-mode %q: choose all or mixed", mode)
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
