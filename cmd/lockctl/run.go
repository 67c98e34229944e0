package main

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/supervise"
)

func (a *app) runCommand() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "hold a lock while a command runs", ArgsUsage: "REF... -- CMD [ARG...]",
		Description: `lockctl waits for the lock, runs CMD and releases the lock when CMD ends, even if CMD left
a daemon running. It locks several references together or none of them. CMD finds
LOCKD_REF, LOCKD_RUN_ID and LOCKD_FENCE (the token) in its environment. With several
references, each has a line of its own, sorted by name. Pass the token to the resource
that the lock protects. With --limit or --key, LOCKD_SLOT has a number from 0 that no other
holder has. LOCKD_OUTER_RUNS and LOCKD_OUTER_FENCES tell a nested lockctl what is held around it.

With --any N the references are a pool. lockctl locks N of them, and LOCKD_REF has only
those. "lockctl hold" takes a reference out of service.

If the lock is lost, CMD and all that it has started, on Linux even daemons, get TERM and then
KILL, and lockctl exits with 79. If the lease cannot be renewed, they have ended before another
run can get the lock, even if lockctl itself is stopped or killed. If somebody breaks the
lock, the next run gets it at once, while CMD is still ending: only the token protects you
then.

Signals to lockctl reach CMD and what it has started. If lockctl gets TERM, or if a signal
ends CMD, lockctl also ends what CMD has left before it releases the lock. It cannot end
processes of another user: for a job that needs root, run "sudo lockctl run", not "lockctl
run REF -- sudo". Nor can it end what a service does for CMD, as with docker exec,
systemd-run or ssh.

If a REF looks like a program, or like the rest of a --reason without quotes, lockctl says on
stderr what it locks. At a terminal it asks first.

Ctrl-Z stops CMD and lockctl, which then does not renew its lease: if you continue it after
--ttl, CMD is ended. Give an interactive program a --ttl as long as you may be away.

  lockctl run prod/db -- ./migrate.sh
  lockctl run -n --reason nightly jobs/backup -- backup --full || exit
  lockctl run -n --min-hold 5m jobs/report -- ./report.sh  # from cron, on every machine
  lockctl run --limit 3 build-slots -- make all
  lockctl run --any 1 lab/pixel lab/galaxy lab/iphone -- sh -c 'test-on "$LOCKD_REF"'`,
		Flags: flagsOf(inRun,
			"shared exclusive tree limit any key flock inside nonblock wait latest conflict-exit-code reason run-id ttl",
			&cli.BoolFlag{Name: "exclusive", Aliases: []string{"x", "e"}, Hidden: true}, // the default, which users of flock(1) write out
			&cli.BoolFlag{Name: "key", Usage: "lock a concurrency key instead of references"},
			&cli.StringFlag{Name: "flock", Usage: "lock `FILE` with flock(2) first, against programs that do not know lockd; CMD does not inherit this lock"},
			&cli.BoolFlag{Name: "inside", Usage: "run CMD under the lock of an outer \"lockctl run\", if that has what CMD needs"},
			&cli.BoolFlag{Name: "nonblock", Aliases: []string{"n"}, Usage: "do not wait if the lock is occupied"},
			&cli.IntFlag{Name: "conflict-exit-code", Aliases: []string{"E"}, Value: exit.Occupied, Usage: "exit with `N` if the lock is occupied, or --latest gives up"},
			&cli.DurationFlag{Name: "max-hold", DefaultText: "as long as CMD runs", Usage: "end CMD after `DURATION`, and exit with 124"},
			&cli.BoolFlag{Name: "with-parent", Usage: "end CMD when the process that started lockctl ends, such as the shell of a CI job, or sshd"},
			&cli.StringFlag{Name: "on-lost", Value: "stop", Usage: "`WHAT` happens to CMD when the lock is lost: stop or continue"},
			&cli.StringFlag{Name: "signal", Aliases: []string{"s"}, Value: "TERM", Usage: "end CMD with `SIGNAL` before KILL"},
			&cli.DurationFlag{Name: "kill-after", Aliases: []string{"k"}, DefaultText: "5s, or a quarter of a shorter ttl", Usage: "when lockctl ends CMD, send KILL `DURATION` after the first signal"},
			&cli.StringFlag{Name: "status-file", Usage: "write what happens to `FILE`, as JSON"},
			&cli.BoolFlag{Name: "verbose", Usage: "say on stderr when the lock is granted and when CMD ends"},
		),
		BashComplete: a.complete(completeKind),
		Action: func(c *cli.Context) error {
			o, err := a.runOptions(c)
			if err != nil {
				return err
			}
			return a.execute(c.Context, c, o)
		},
	}
}

// supervisorCommand is the second process of "run".
func supervisorCommand() *cli.Command {
	return &cli.Command{
		Name: supervise.SupervisorCommand, Hidden: true,
		Action: func(c *cli.Context) error { return supervise.RunSupervisor(c.Args().Slice()) },
	}
}

const (
	// defaultKillAfter is the time between the first signal and KILL.
	defaultKillAfter = 5 * time.Second
	// minKillMargin is how long before the end of the lease KILL is sent, at least.
	minKillMargin = 200 * time.Millisecond
)

// runOptions is what "run" was asked to do.
type runOptions struct {
	names         []string
	isKey, shared bool
	// want is how references are locked.
	want api.LockWant
	// limit and anyOf are --limit and --any, or zero.
	limit, anyOf       uint32
	inside             bool
	runID, reason      string
	path               string
	command            []string
	clientOptions      []client.Option
	flock              string
	waitForever        bool
	wait, ttl          time.Duration
	minHold, maxHold   time.Duration
	continueWhenLost   bool
	stopSignal         syscall.Signal
	killAfter          time.Duration
	exitCodeIfOccupied int
	statusFile         string
	verbose            bool
	withParent         bool
}

// killMargin is how long before the end of the lease KILL is sent.
func (o *runOptions) killMargin() time.Duration { return max(minKillMargin, o.ttl/20) }

// hasSlots reports whether CMD gets LOCKD_SLOT.
func (o *runOptions) hasSlots() bool { return o.isKey || o.limit > 0 }

func (a *app) runOptions(c *cli.Context) (*runOptions, error) {
	o := &runOptions{
		names: c.Args().Slice(), isKey: c.Bool("key"), shared: c.Bool("shared"), want: wantedStrength(c), inside: c.Bool("inside"), runID: c.String("run-id"), reason: c.String("reason"),
		command: a.afterDashes, flock: c.String("flock"), waitForever: !c.IsSet("wait") && !c.Bool("nonblock"),
		wait: c.Duration("wait"), ttl: c.Duration("ttl"), minHold: c.Duration("min-hold"), maxHold: c.Duration("max-hold"),
		continueWhenLost: c.String("on-lost") == "continue", stopSignal: parseSignal(c.String("signal")), killAfter: c.Duration("kill-after"),
		exitCodeIfOccupied: c.Int("conflict-exit-code"), statusFile: c.String("status-file"), verbose: c.Bool("verbose"),
		withParent: c.Bool("with-parent"), limit: limitOf(c), anyOf: attributesOf(c).Any,
	}
	if !c.IsSet("kill-after") {
		o.killAfter = min(defaultKillAfter, o.ttl/4)
	}
	if o.runID == "" {
		o.runID = "lockctl-" + strings.ToLower(rand.Text()[:12])
	}
	if len(o.names) > 1 && o.command == nil {
		at := len(a.args) - len(o.names) + 1
		return nil, advice.MissingDashes(a.args[1:at], a.args[at:])
	}
	if err := o.validate(c); err != nil {
		return nil, fmt.Errorf("lockctl run: %w", err)
	}
	o.clientOptions = append(clientOptions(c), client.TTL(o.ttl), client.WithRun(o.runID))
	var err error
	if o.path, err = exec.LookPath(o.command[0]); err != nil {
		return nil, advice.NotInPath(err, o.command)
	}
	return o, nil
}

func (o *runOptions) validate(c *cli.Context) error {
	switch {
	case o.stopSignal == 0:
		return exit.Usagef("--signal %q: choose a name such as TERM, or a number. To share the lock, write --shared", c.String("signal"))
	case len(o.names) == 0 || len(o.command) == 0:
		return exit.Usagef("name what to lock and what to run: lockctl run REF... -- CMD [ARG...]")
	case o.isKey && len(o.names) > 1:
		return exit.Usagef("only one --key at a time")
	case o.isKey && (o.shared || c.Bool("tree")):
		return exit.Usagef("--shared and --tree are for references, not for a --key")
	case o.isKey && c.IsSet("any"):
		return exit.Usagef("--any is for references, not for a --key")
	case o.inside && (o.flock != "" || o.statusFile != "" || o.minHold > 0 || o.maxHold > 0 || o.withParent):
		return exit.Usagef("--inside cannot be combined with --flock, --status-file, --min-hold, --max-hold or --with-parent: add them to the outer lockctl run")
	case o.shared && c.Bool("exclusive"):
		return exit.Usagef("choose --exclusive or --shared, not both")
	case c.Bool("nonblock") && c.IsSet("wait"):
		return exit.Usagef("choose --nonblock or --wait, not both")
	case o.ttl < time.Second:
		return exit.Usagef("--ttl %v: choose at least 1s", o.ttl)
	case c.IsSet("max-hold") && o.maxHold == 0:
		return exit.Usagef("--max-hold must be longer than 0")
	case o.shared && o.minHold > 0:
		return exit.Usagef("--min-hold keeps only exclusive locks closed: leave out --shared")
	case c.Bool("latest") && !o.waitForever && o.wait == 0:
		return exit.Usagef("--latest is for a run that waits: leave out --nonblock, or give --wait a time")
	case o.killAfter+minKillMargin > o.ttl/2:
		return exit.Usagef("--kill-after %v needs a --ttl of at least %v", o.killAfter, 2*(o.killAfter+minKillMargin))
	case o.exitCodeIfOccupied < 0 || o.exitCodeIfOccupied > 255:
		return exit.Usagef("-E %d: an exit code is 0 to 255", o.exitCodeIfOccupied)
	case !o.continueWhenLost && c.String("on-lost") != "stop":
		return exit.Usagef("--on-lost %q: choose stop or continue", c.String("on-lost"))
	}
	return checkAcquireFlags(c, o.names)
}

// parseSignal returns the signal with that name or number, or 0.
func parseSignal(text string) syscall.Signal {
	if n, err := strconv.Atoi(text); err == nil && n > 0 && n <= int(supervise.MaxSignal) {
		return syscall.Signal(n)
	}
	return unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(text), "SIG"))
}
