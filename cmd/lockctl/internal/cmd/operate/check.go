package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
)

type checkOptions struct {
	overdue cmdutil.Optional[[]string]
	serving bool
	limits  health.Thresholds
	// These are in milliseconds in limits.
	contact, read, fsync, roundTrip durations
}

// durations are the two thresholds of a time.
type durations struct{ warning, critical time.Duration }

// Check is "lockctl check".
func Check() *cmdutil.Command {
	o, d := new(checkOptions), health.DefaultThresholds
	return &cmdutil.Command{
		Name: "check", Usage: "say in one line whether the cluster is healthy, for monitoring",
		Description: `The exit codes are those of Nagios plugins: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.

CRITICAL: no node answers, there is no leader, no majority can acknowledge the next log
entry, a read that needs a quorum fails, no certificate is valid, or the cluster is restored
and not yet thawed.
WARNING: a node does not answer or cannot acknowledge the next log entry, for example because
its disk has stalled; a member has no vote, or is joining or leaving; the
nodes differ in version, timing, cluster keys or clock; clients cannot use a node; your
addresses are out of date; an upgrade is not finished; the last backup is too old; or the node
that was asked has not caught up since it started. Also a node that would not start again, has
stopped a task such as its audit log, or is contacted by members of another cluster, and an
API token that is in use and expires within a week.
A cluster of one member is OK, unless you ask for more with --voters.
Either, by thresholds: how far a node lags behind, how long ago it heard from the leader,
how much of its disk is free, and how long an fsync, a round trip and the read take. A slow
fsync is only a warning while a majority is faster than --fsync-critical.
UNKNOWN: lockctl has no access, or wrong flags.

With --overdue it checks the resources at and below REF in place of the nodes. CRITICAL: one has
had no success for longer than its "lockctl resource set --expect", or the cluster does not
answer. WARNING: one has failed three times in a row. UNKNOWN: none has an --expect.

  lockctl check
  lockctl check --overdue jobs
  lockctl check --disk-warning 30 --disk-critical 15 --timeout 8s`,
		Flags: slices.Concat([]cli.Flag{
			&cli.StringSliceFlag{Name: "overdue", Action: o.overdue.Set,
				Usage: "check that the jobs at and below `REF` succeed in time"},
			&cli.BoolFlag{Name: "serving", Destination: &o.serving, Usage: "for a container's health check: " +
				"exit with 0 if the node has caught up and a read that needs a quorum succeeds, else with 1"},
			&cli.DurationFlag{Name: "backup-age", Destination: &o.limits.Backup, DefaultText: "any",
				Usage: "the last backup is older than `DURATION`"},
			&cli.IntFlag{Name: "voters", Destination: &o.limits.Voters, DefaultText: "any",
				Usage: "fewer than `N` members vote"},
			&cli.DurationFlag{Name: "clock-warning", Destination: &o.limits.Clock, Value: d.Clock,
				Usage: "a node's clock is off by `DURATION`"},
			&cli.DurationFlag{Name: "expiry-warning", Destination: &o.limits.Certificate, Value: d.Certificate,
				Usage: "a node's certificate expires within `DURATION`"},
		},
			numberFlags("lag", &o.limits.Lag, d.Lag, "`N` log entries not applied"),
			o.contact.flags("contact", d.Contact, "a node heard nothing from the leader for `DURATION`"),
			o.read.flags("read", d.Read, "a read takes `DURATION`"),
			numberFlags("disk", &o.limits.Disk, d.Disk, "less than `PERCENT` of a node's disk is free"),
			o.fsync.flags("fsync", d.Fsync, "an fsync takes `DURATION`"),
			o.roundTrip.flags("round-trip", d.RoundTrip, "a round trip to another node takes `DURATION`"),
		),
		// A monitor reads each mistake from the report and its exit code, also a wrong number of arguments.
		OnUsageError: func(err error) error {
			return exit.With(health.ExitUnknown, fmt.Errorf("%w\nTry: lockctl check --help", err))
		},
		Most: cmdutil.Many, Reach: cmdutil.ByItself, JudgesCredentials: true,
		Run: o.run,
	}
}

func numberFlags(name string, t *health.Threshold, usual health.Threshold, usage string) []cli.Flag {
	return []cli.Flag{
		&cli.Int64Flag{Name: name + "-warning", Destination: &t.Warning, Value: usual.Warning, Usage: usage},
		&cli.Int64Flag{Name: name + "-critical", Destination: &t.Critical, Value: usual.Critical, Usage: usage},
	}
}

func (d *durations) flags(name string, usual health.Threshold, usage string) []cli.Flag {
	duration := func(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
	return []cli.Flag{
		&cli.DurationFlag{Name: name + "-warning", Destination: &d.warning, Value: duration(usual.Warning),
			Usage: usage},
		&cli.DurationFlag{Name: name + "-critical", Destination: &d.critical, Value: duration(usual.Critical),
			Usage: usage},
	}
}

func (d durations) threshold() health.Threshold {
	return health.Threshold{Warning: d.warning.Milliseconds(), Critical: d.critical.Milliseconds()}
}

func (o *checkOptions) thresholds() health.Thresholds {
	t := o.limits
	t.Contact, t.Read = o.contact.threshold(), o.read.threshold()
	t.Fsync, t.RoundTrip = o.fsync.threshold(), o.roundTrip.threshold()
	return t
}

func (o *checkOptions) run(ctx context.Context, c *cmdutil.Call) error {
	if o.overdue.IsSet {
		return o.checkOverdue(ctx, c)
	}
	report := health.NewReport(o.thresholds(), o.serving)
	return report.Finish(ctx, c.Out, ask(c, func(ctx context.Context, c *cmdutil.Call) error {
		return report.Check(ctx, c.Cluster, c.Link.Config)
	}))
}

func (o *checkOptions) checkOverdue(ctx context.Context, c *cmdutil.Call) error {
	var report health.OverdueReport
	err := ask(c, func(ctx context.Context, c *cmdutil.Call) error {
		if slices.Contains(o.overdue.Value, "") {
			return errors.New("--overdue needs a reference")
		}
		if o.serving || o.thresholds() != health.DefaultThresholds {
			return errors.New("--overdue checks only resources; give the flags for the cluster to another check")
		}
		return report.Check(ctx, c.Cluster, o.overdue.Value)
	})
	return report.Finish(ctx, c.Out, err)
}

// ask calls do with a client, and returns the error for the report.
func ask(c *cmdutil.Call, do cmdutil.Work) error {
	if err := c.Line.CheckCount(c.Args, 0, 0); err != nil {
		return err
	}
	return c.Link.ExplainUnreachable(c.Request(do))
}
