package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/run"
	"lockd/internal/joblease"
)

const runUsage = `lockctl run [flags] REF... -- CMD [ARG...]

lockctl run prod/db -- ./migrate.sh    # wait for the lock, run the command, release the lock
lockctl run -n jobs/backup -- backup   # do not wait: exit with 75 if the lock is taken`

var runFlagGroups = []cmdline.FlagGroup{
	{Title: "COMMON OPTIONS", Names: "nonblock wait once reason conflict-exit-code"},
	{Title: "WHAT TO LOCK", Names: "shared exclusive tree limit any where select key flock inside"},
	{Title: "THE QUEUE", Names: "latest build-number first through"},
	{Title: "HOW LONG THE LOCK LASTS", Names: "ttl min-hold until-success keep-on-failure keep-on run-id wait-all"},
	{Title: "STOPPING CMD", Names: "max-hold with-parent on-lost signal kill-after kill-mode"},
	{Title: "OUTPUT", Names: "status-file verbose"},
}

// runSummary is the description in the help, which must fit two screens. The manual has runDescription.
const runSummary = `CMD finds LOCKD_REF, LOCKD_FENCE (the fencing token) and LOCKD_LABEL_* in its environment.
If the lock is lost, lockctl stops CMD and what it has started, and exits with 79.
Your shell handles >, | and && outside the lock: put them inside sh -c '...'.
For a cron job that one of several machines must run, let cron try more than once a night:
  lockctl run --once 12h jobs/backup -- backup
To let a script lock itself, begin it with this line, in sh, bash or zsh:
  [ "${LOCKED-}" != "$0" ] && exec env LOCKED="$0" \
    lockctl run --inside prod/db -- "${BASH:-${ZSH_NAME:-sh}}" "-${-%[cs]*}" "$0" "$@"; unset LOCKED
"man lockctl-run", or docs/lockctl/commands.md, has the details and more examples.`

const runDescription = `lockctl waits for the lock, runs CMD and releases the lock when CMD and its background
processes have ended. If CMD fails, lockctl stops them. Daemons, as under setsid -f or nohup, keep
running in both cases. --wait-all instead keeps the lock until everything has exited.

lockctl locks several references together or none of them. CMD finds
LOCKD_REF, LOCKD_RUN_ID and LOCKD_FENCE (the token) in its environment. With several
references, each has a line of its own, sorted by name. Pass the token to the resource
that the lock protects. With --limit or --key, LOCKD_SLOT has a number from 0 that no other
holder has. LOCKD_OUTER_RUNS and LOCKD_OUTER_FENCES tell a nested lockctl what is held around it.
A nested run inherits --through, and passes a freeze above the running job.

Your shell handles >, | and && outside the lock, even if CMD is skipped. Put them inside it with
sh -c '...', or in a script.

With --any N the references are a pool. lockctl locks N of them, and LOCKD_REF has only
those. With --where or --select the pool is the resources below REF ("lockctl resource"). A
condition is LABEL=VALUE, LABEL!=VALUE, or LABEL~=WORD for one word of a value. CMD finds their
labels in variables such as LOCKD_LABEL_SERIAL. "lockctl freeze" takes a reference out of service.

If CMD fails, "lockctl history" and the next holder are told: its CMD finds the text in
LOCKD_PREVIOUS_FAILURE. With --keep-on-failure the lock stays held instead, until a retry
with the same --run-id succeeds, a person releases it, or it expires. A CMD that cannot start is a
failure that keeps and blocks nothing. lockctl records it only if the lock is free.

CMD succeeds if it exits with 0 and was not cancelled. With --until-success, only a success
blocks the name for --min-hold, so CMD must be safe to repeat. With -E 0, a job that is skipped
because another run is doing it or has done it prints nothing, unless stderr is a terminal.
Behind a freeze, a hold or a failure, lockctl prints the refusal and exits with 75.

If the cluster cannot be reached, or a node has no room for another session, lockctl exits with
69 and does not start CMD. "lockctl --help" lists all exit codes.

If the lock is lost, CMD and everything it started, on Linux even daemons, get TERM and then
KILL, and lockctl exits with 79. If the lease cannot be renewed, they have ended before another
run can get the lock, even if lockctl itself is stopped. If an operator breaks the lock, the next
run waits until they have ended, for 10s at most. If lockctl is killed, they are stopped, too, and
the lock is then released as a failure.

Signals to lockctl reach CMD and what it has started, once. With --kill-mode mixed they reach
CMD alone, which suits a program that stops its own workers. After TERM, Ctrl-C or a hang-up,
or if a signal kills CMD, lockctl stops CMD's remaining processes before it releases the
lock. That can take up to --kill-after. If the lock is lost, the default --kill-after applies
unless --ttl is more than twice your value. With --ttl, that default is a quarter of it, at most 5s.
--with-parent suits a lockctl that the shell of a CI job, or sshd, has started.

lockctl takes the lock of --flock first, and CMD does not inherit it. With --run-id, lockctl waits
while another process with that ID has the lock. The default --wait begins once a leader has answered.
--through also passes a tree lock, a kept hold or your own booking. It needs no break permission if the
tree lock or the booking is yours.

lockctl cannot stop processes of another user: for a job that needs root, run "sudo lockctl
run", not "lockctl run REF -- sudo". Nor can it stop what a service does for CMD, as with
docker exec, systemd-run or ssh. For work on another machine, use "lockctl ssh".

If a REF looks like a program, a pattern, a variable or the rest of a --reason without quotes,
lockctl refuses the line. docs/lockctl/mistakes.md has the rules.

CMD survives an outage of 90s with the default --ttl. The lock of a dead machine stays for the
whole --ttl. If CMD ends during an outage, lockctl tries to release the lock while the lease
lasts, for at most 5m. A signal or --timeout ends that.

Ctrl-Z stops CMD and lockctl, which then does not renew its lease. That counts like an outage, so
give an interactive program a --ttl of twice as long as you may be away.

  lockctl run prod/db -- ./migrate.sh
  lockctl run -n --reason nightly jobs/backup -- backup --full || exit
  lockctl run --once 12h jobs/backup -- sh -c 'dump >db.new && mv db.new db.sql'
  lockctl run --keep-on-failure 4h prod/db -- ./migrate.sh
  lockctl run --through prod --reason INC-7 prod/shop -- ./hotfix.sh
  lockctl run --limit 3 build-slots -- make all
  adb start-server  # outside the lock, because all jobs share it
  lockctl run --any 1 --where os=android lab -- sh -c 'adb -s "$LOCKD_LABEL_SERIAL" reboot'`

func (a *app) runCommand() *cli.Command {
	return &cli.Command{
		Name: "run", Usage: "hold a lock while a command runs", ArgsUsage: "REF... -- CMD [ARG...]",
		Description: runDescription,
		UsageText:   runUsage, CustomHelpTemplate: cmdline.GroupedHelp(runFlagGroups, runSummary),
		Flags: flagsOf(inRun, render.JoinFunc(runFlagGroups, " ", func(g cmdline.FlagGroup) string { return g.Names }),
			&cli.StringFlag{Name: "keep-on", DefaultText: "all but 0",
				Usage: "keep the lock only after these exit `CODES`, such as 3,4"},
			&cli.BoolFlag{Name: "exclusive", Aliases: []string{"x", "e"}, Hidden: true}, // the default, which users of flock(1) write out
			&cli.BoolFlag{Name: "key", Usage: "lock a concurrency key instead of references"},
			&cli.StringFlag{Name: "flock",
				Usage: "also lock `FILE` with flock(2), against programs that do not know lockd"},
			&cli.BoolFlag{Name: "inside", Usage: "run CMD under the lock of an outer \"lockctl run\", if that has what CMD needs"},
			&cli.BoolFlag{Name: "nonblock", Aliases: []string{"n"}, Usage: "do not wait if the lock is occupied"},
			&cli.DurationFlag{Name: "once", Usage: "for cron: short for -n -E 0 --min-hold `DURATION` --until-success"},
			&cli.IntFlag{Name: "conflict-exit-code", Aliases: []string{"E"}, Value: exit.Occupied,
				Usage: "exit with `N` if another run is doing the job or has done it"},
			&cli.DurationFlag{Name: "max-hold", DefaultText: "never",
				Usage: "stop CMD after `DURATION`, and exit with 124"},
			&cli.BoolFlag{Name: "with-parent",
				Usage: "stop CMD when the process that started lockctl exits"},
			&cli.StringFlag{Name: "on-lost", Value: "stop", Usage: "`WHAT` CMD does after a loss: stop or continue"},
			waitAllFlag(), signalFlag(), killModeFlag(),
			killAfterFlag("3.75s, or by --ttl"),
			&cli.StringFlag{Name: "status-file", Usage: "write what happens to `FILE`, as JSON"},
			&cli.BoolFlag{Name: "verbose", Usage: "say on stderr when the lock is granted and when CMD ends"},
		),
		BashComplete: a.complete(completeKind),
		Action:       a.execute,
	}
}

func (a *app) execute(c *cli.Context) error {
	o, err := a.runOptions(c)
	if err != nil {
		return err
	}
	cluster, err := a.clusterToInherit(c)
	if err != nil {
		return err
	}
	inherited, err := a.env.ClusterVariables(cluster)
	if err != nil {
		return err
	}
	return run.Execute(c.Context, run.Host{
		Stdin: a.stdin, Out: a.out, Env: a.env.With(inherited),
		Connect: func(change func(*client.Config)) (*client.Client, lockenv.Cluster, error) {
			connected, err := a.connect(c, change)
			cluster.Addrs = a.config.Addrs // they may be a socket that connect has found
			return connected, cluster, err
		},
		WithTimeout: func(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
			return withTimeout(ctx, c, wait)
		},
		AfterRelease: func(ctx context.Context, cluster *client.Client) {
			health.NoteOldCredentials(ctx, a.out, cluster, a.config, nil)
		},
	}, o)
}

func (a *app) runOptions(c *cli.Context) (*run.Options, error) {
	if err := expandOnce(c); err != nil {
		return nil, fmt.Errorf("lockctl run: %w", err)
	}
	o := &run.Options{
		Kind: kindOf(c), Names: c.Args().Slice(), Command: a.line.AfterDashes,
		Want: wantedStrength(c), Limit: limitOf(c), AnyOf: attributesOf(c).Any,
		RunID: c.String("run-id"), Reason: reasonOf(c), TTL: c.Duration("ttl"), Timeout: c.Duration("timeout"),
		Wait: c.Duration("wait"), WaitForever: !c.IsSet("wait") && !c.Bool("nonblock"),
		Inside: c.Bool("inside"), Flock: c.String("flock"), ExitCodeIfOccupied: c.Int("conflict-exit-code"),
		MaxHold: c.Duration("max-hold"), WithParent: c.Bool("with-parent"),
		ContinueWhenLost: c.String("on-lost") == "continue",
		StatusFile:       c.String("status-file"), Verbose: c.Bool("verbose"),
		KeepOnFailure: c.Duration("keep-on-failure"), KeepOn: parseExitCodes(c.String("keep-on")),
		Where: whereOf(c), IsHotfix: c.IsSet("through"), HasOwnTimeout: c.IsSet("timeout"),
	}
	killAfter := joblease.RunKillAfter
	if c.IsSet("ttl") {
		killAfter = joblease.DefaultKillAfter(o.TTL)
	}
	var err error
	if o.Policy, err = policyOf(c, killAfter); err != nil {
		return nil, err
	}
	if o.RunID == "" {
		o.RunID = "lockctl-" + strings.ToLower(rand.Text()[:12])
	}
	if err := checkRunFlags(c, o); err != nil {
		return nil, fmt.Errorf("lockctl run: %w", err)
	}
	o.NameOptions = append(nameOptions(c), client.TTL(o.TTL), client.WithRun(o.RunID))
	o.JobOptions = jobOptions(c)
	o.BlocksAfterFailure = c.Duration("min-hold") > 0 && !c.Bool("until-success")
	return o, nil
}

// expandOnce sets the four flags for which --once is short. It refuses a flag that contradicts them.
func expandOnce(c *cli.Context) error {
	if !c.IsSet("once") {
		return nil
	}
	const meaning = "--once is short for -n -E 0 --min-hold DURATION --until-success"
	once := c.Duration("once")
	if once == 0 || once > maxMinHold {
		return exit.Usagef("--once %v: choose how long a success counts, up to 24h", once)
	}
	for _, name := range []string{"wait", "latest", "shared", "inside"} {
		if c.IsSet(name) {
			return exit.Usagef("%s: leave out --%s", meaning, name)
		}
	}
	for _, flag := range [][2]string{
		{"nonblock", "true"}, {"conflict-exit-code", "0"}, {"min-hold", once.String()}, {"until-success", "true"},
	} {
		name, value := flag[0], flag[1]
		if c.IsSet(name) && c.String(name) != value {
			return exit.Usagef("%s: leave out --%s", meaning, name)
		}
		if err := c.Set(name, value); err != nil {
			return err
		}
	}
	return nil
}

func checkRunFlags(c *cli.Context, o *run.Options) error {
	isKey, shared, minHold := c.Bool("key"), c.Bool("shared"), c.Duration("min-hold")
	switch {
	case len(o.Names) == 0 || len(o.Command) == 0:
		return exit.Usagef("name what to lock and what to run: lockctl run REF... -- CMD [ARG...]")
	case isKey && len(o.Names) > 1:
		return exit.Usagef("only one --key at a time")
	case isKey && (shared || c.Bool("tree")):
		return exit.Usagef("--shared and --tree are for references, not for a --key")
	case isKey && c.IsSet("any"):
		return exit.Usagef("--any is for references, not for a --key")
	case o.Inside && (o.Flock != "" || o.StatusFile != "" || minHold > 0 || o.MaxHold > 0 || o.WithParent):
		return exit.Usagef("--inside cannot be combined with --flock, --status-file, --min-hold, --max-hold " +
			"or --with-parent: " +
			"add them to the outer lockctl run, or leave out --inside")
	case o.Inside && o.WaitAll:
		return exit.Usagef("--inside takes no lock that it could keep: " +
			"add --wait-all to the outer lockctl run, or leave out --inside")
	case o.Inside && o.KeepOnFailure > 0:
		return exit.Usagef("--inside takes no lock that it could keep: " +
			"add --keep-on-failure to the outer lockctl run, or leave out --inside")
	case c.IsSet("keep-on") && !c.IsSet("keep-on-failure"):
		return exit.Usagef("--keep-on needs --keep-on-failure DURATION")
	case c.IsSet("keep-on") && o.KeepOn == nil:
		return exit.Usagef("--keep-on %q: write exit codes from 1 to 255, such as 3,4", c.String("keep-on"))
	case shared && c.Bool("exclusive"):
		return exit.Usagef("choose --exclusive or --shared, not both")
	case c.Bool("nonblock") && c.IsSet("wait"):
		return exit.Usagef("choose --nonblock or --wait, not both")
	case o.TTL < time.Second:
		return exit.Usagef("--ttl %v: choose at least 1s", o.TTL)
	case c.IsSet("max-hold") && o.MaxHold == 0:
		return exit.Usagef("--max-hold must be longer than 0")
	case c.Bool("until-success") && minHold == 0:
		return exit.Usagef("--until-success needs --min-hold DURATION, the time for which a success blocks the name")
	case shared && minHold > 0:
		return exit.Usagef("--min-hold applies only to exclusive locks: leave out --shared")
	case c.Bool("latest") && !o.WaitForever && o.Wait == 0:
		return exit.Usagef("--latest is for a run that waits: leave out --nonblock, or give --wait a time")
	case c.Bool("latest") && o.ExitCodeIfOccupied == exit.OK:
		return exit.Usagef("a job that gives up for a newer one has not succeeded: with --latest, leave out -E 0")
	case o.ExitCodeIfOccupied < 0 || o.ExitCodeIfOccupied > 255:
		return exit.Usagef("-E %d: an exit code is 0 to 255", o.ExitCodeIfOccupied)
	case !o.ContinueWhenLost && c.String("on-lost") != "stop":
		return exit.Usagef("--on-lost %q: choose stop or continue", c.String("on-lost"))
	}
	return checkAcquireFlags(c, o.Names)
}

// parseExitCodes returns the codes in a list with commas, or nil if one is not the code of a failure.
func parseExitCodes(text string) (codes []int) {
	for word := range strings.SplitSeq(text, ",") {
		code, err := strconv.Atoi(strings.TrimSpace(word))
		if err != nil || code < 1 || code > 255 {
			return nil
		}
		codes = append(codes, code)
	}
	return codes
}
