package job

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/request"
	"lockd/cmd/lockctl/internal/run"
	"lockd/internal/joblease"
)

type runOptions struct {
	request.Acquire
	policyOptions

	nonblock         cmdutil.Optional[bool]
	once, maxHold    cmdutil.Optional[time.Duration]
	conflictExitCode cmdutil.Optional[int]
	keepOn           cmdutil.Optional[string]

	flock, onLost, statusFile      string
	exclusive, withParent, verbose bool
}

// Run is "lockctl run".
func Run() *cmdutil.Command {
	o := new(runOptions)
	return &cmdutil.Command{
		Name: "run", Usage: "hold a lock while a command runs", ArgsUsage: "REF... -- CMD [ARG...]",
		Description: runDescription,
		Layout: &cmdline.Layout{UsageText: runUsage, Summary: runSummary, Groups: []cmdline.FlagGroup{
			{Title: "COMMON OPTIONS", First: "nonblock"}, {Title: "WHAT TO LOCK", First: "shared"},
			{Title: "THE QUEUE", First: "latest"}, {Title: "HOW LONG THE LOCK LASTS", First: "ttl"},
			{Title: "STOPPING CMD", First: "max-hold"}, {Title: "OUTPUT", First: "status-file"},
		}},
		Flags:    slices.Concat(o.lockFlags(), o.jobFlags()),
		Complete: cmdutil.CompleteKind,
		Tail:     cmdline.Program, TakesNames: true, Reach: cmdutil.ByItself,
		Unused: []cmdutil.Unused{cmdutil.OneFormat()},
		Run:    o.run,
	}
}

// lockFlags say what to lock, and for how long.
func (o *runOptions) lockFlags() []cli.Flag {
	common, key := o.Flags(), cmdutil.KeyFlag(&o.Kind)
	key.Usage = "lock a concurrency key instead of references"
	return []cli.Flag{
		&cli.BoolFlag{Name: "nonblock", Aliases: []string{"n"}, Action: o.nonblock.Set,
			Usage: "do not wait if the lock is occupied"},
		&cli.DurationFlag{Name: "wait", Aliases: []string{"w"}, DefaultText: "as long as it takes", Action: o.Wait.Set,
			Usage: "wait at most `DURATION`"},
		&cli.DurationFlag{Name: "once", Action: o.once.Set,
			Usage: "for cron: short for -n -E 0 --min-hold `DURATION` --until-success"},
		common.Reason,
		&cli.IntFlag{Name: "conflict-exit-code", Aliases: []string{"E"}, Value: exit.Occupied,
			Destination: &o.conflictExitCode.Value, Action: o.conflictExitCode.Set,
			Usage: "exit with `N` if another run is doing the job or has done it"},

		common.Shared,
		// This is the default, which users of flock(1) write out.
		&cli.BoolFlag{Name: "exclusive", Aliases: []string{"x", "e"}, Hidden: true, Destination: &o.exclusive},
		&cli.BoolFlag{Name: "tree", Destination: &o.Tree, Usage: "lock everything below the reference, too"},
		common.Limit, common.Any,
		&cli.GenericFlag{Name: "where", Value: &o.Where,
			Usage: "select among the resources below REF that meet `CONDITION`, such as os=ios; repeatable"},
		common.Select,
		key,
		&cli.StringFlag{Name: "flock", Destination: &o.flock,
			Usage: "also lock `FILE` with flock(2), against programs that do not know lockd"},
		&cli.BoolFlag{Name: "inside", Destination: &o.Inside,
			Usage: "run CMD under the lock of an outer \"lockctl run\", if that has what CMD needs"},

		&cli.BoolFlag{Name: "latest", Destination: &o.Latest,
			Usage: "stop waiting when a newer --latest job of this user asks for the lock"},
		common.BuildNumber, common.First,
		&cli.StringSliceFlag{Name: "through", KeepSpace: true, Action: o.Through.Set,
			Usage: "pass the freezes on `REF`; requires --reason and break permission"},

		&cli.DurationFlag{Name: "ttl", Value: joblease.RunTTL, Destination: &o.TTL.Value, Action: o.TTL.Set,
			Usage: "free the lock `DURATION` after lockctl was last heard"},
		common.MinHold,
		&cli.BoolFlag{Name: "until-success", Action: o.UntilSuccess.Set,
			Usage: "apply --min-hold only if CMD succeeds, so that a failed job runs again"},
		&cli.DurationFlag{Name: "keep-on-failure", Action: o.KeepOnFailure.Set,
			Usage: "keep the lock for `DURATION` if CMD fails or the lock expires"},
		&cli.StringFlag{Name: "keep-on", DefaultText: "all but 0", Action: o.keepOn.Set,
			Usage: "keep the lock only after these exit `CODES`, such as 3,4"},
		&cli.StringFlag{Name: "run-id", DefaultText: "a new one", Action: o.RunID.Set,
			Usage: "hold the lock as run `ID`, as for a retry"},
		o.waitAllFlag(),
	}
}

// jobFlags say how CMD is stopped, and what lockctl reports.
func (o *runOptions) jobFlags() []cli.Flag {
	return slices.Concat([]cli.Flag{
		&cli.DurationFlag{Name: "max-hold", DefaultText: "never", Action: o.maxHold.Set,
			Usage: "stop CMD after `DURATION`, and exit with 124"},
		&cli.BoolFlag{Name: "with-parent", Destination: &o.withParent,
			Usage: "stop CMD when the process that started lockctl exits"},
		&cli.StringFlag{Name: "on-lost", Value: "stop", Destination: &o.onLost,
			Usage: "`WHAT` CMD does after a loss: stop or continue"},
	}, o.stopFlags("3.75s, or by --ttl"), []cli.Flag{
		&cli.StringFlag{Name: "status-file", Destination: &o.statusFile,
			Usage: "write what happens to `FILE`, as JSON"},
		&cli.BoolFlag{Name: "verbose", Destination: &o.verbose,
			Usage: "say on stderr when the lock is granted and when CMD ends"},
	})
}

func (o *runOptions) run(ctx context.Context, c *cmdutil.Call) error {
	options, err := o.resolve(c)
	if err != nil {
		return fmt.Errorf("%s: %w", c.Name, err)
	}
	if err := o.Check(c); err != nil {
		return err
	}
	cluster, err := c.Link.ToInherit(ctx)
	if err != nil {
		return err
	}
	inherited, err := c.Env.ClusterVariables(cluster)
	if err != nil {
		return err
	}
	return run.Execute(ctx, run.Host{
		Stdin: c.Stdin, Out: c.Out, Env: c.Env.With(inherited),
		Connect: func(change func(*client.Config)) (*client.Client, lockenv.Cluster, error) {
			connected, err := c.Link.Connect(ctx, change)
			cluster.Addrs = c.Link.Config.Addrs // they may be a socket that Connect has found
			return connected, cluster, err
		},
		WithTimeout: c.WithTimeout,
		AfterRelease: func(ctx context.Context, cluster *client.Client) {
			health.NoteOldCredentials(ctx, c.Out, cluster, c.Link.Config, nil)
		},
	}, options)
}

// resolve applies the defaults, and checks the options that only "run" has.
func (o *runOptions) resolve(c *cmdutil.Call) (*run.Options, error) {
	if err := o.expandOnce(); err != nil {
		return nil, err
	}
	killAfter := joblease.RunKillAfter
	if o.TTL.IsSet {
		killAfter = joblease.DefaultKillAfter(o.TTL.Value)
	}
	policy, err := o.policy(killAfter, ". To share the lock, write --shared") // -s means that to flock(1)
	if err := cmp.Or(err, o.checkWhatToLock(c.Args, c.Line.AfterDashes), o.checkJob()); err != nil {
		return nil, err
	}
	runID := cmp.Or(o.RunID.Value, "lockctl-"+strings.ToLower(rand.Text()[:12]))
	return &run.Options{
		Kind: o.Kind, Names: c.Args, Command: c.Line.AfterDashes,
		Want: o.Strength(), Limit: request.Count(o.Limit), AnyOf: request.Count(o.Any), Where: o.Conditions(),
		RunID: runID, Reason: o.Reason, TTL: o.TTL.Value, Timeout: c.Link.Timeout, HasOwnTimeout: c.Link.HasOwnTimeout,
		Wait: o.Wait.Value, WaitForever: o.waitsForever(), ExitCodeIfOccupied: o.conflictExitCode.Value,
		Inside: o.Inside, Flock: o.flock, IsHotfix: o.Through.IsSet,
		Policy: policy, MaxHold: o.maxHold.Value, WithParent: o.withParent, ContinueWhenLost: o.onLost == "continue",
		StatusFile: o.statusFile, Verbose: o.verbose,
		KeepOnFailure: o.KeepOnFailure.Value, KeepOn: parseExitCodes(o.keepOn.Value),
		BlocksAfterFailure: o.MinHold.Value > 0 && !o.UntilSuccess.Value,

		NameOptions: append(o.NameOptions(), client.TTL(o.TTL.Value), client.WithRun(runID)),
		JobOptions:  o.JobOptions(),
	}, nil
}

func (o *runOptions) waitsForever() bool { return !o.Wait.IsSet && !o.nonblock.Value }
