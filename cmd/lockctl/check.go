package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
)

func (a *app) checkCommand() *cli.Command {
	return &cli.Command{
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
		Flags: append([]cli.Flag{
			&cli.StringSliceFlag{Name: "overdue", Usage: "check that the jobs at and below `REF` succeed in time"},
			&cli.BoolFlag{Name: "serving", Usage: "for a container's health check: " +
				"exit with 0 if the node has caught up and a read that needs a quorum succeeds, else with 1"},
			&cli.DurationFlag{Name: "backup-age", DefaultText: "any", Usage: "the last backup is older than `DURATION`"},
			&cli.IntFlag{Name: "voters", DefaultText: "any", Usage: "fewer than `N` members vote"},
			&cli.DurationFlag{
				Name: "clock-warning", Value: health.DefaultThresholds.Clock,
				Usage: "a node's clock is off by `DURATION`",
			},
			&cli.DurationFlag{
				Name: "expiry-warning", Value: health.DefaultThresholds.Certificate,
				Usage: "a node's certificate expires within `DURATION`",
			},
		}, thresholdFlags()...),
		OnUsageError: func(_ *cli.Context, err error, _ bool) error {
			return exit.With(health.ExitUnknown, fmt.Errorf("%w\nTry: lockctl check --help", err))
		},
		Action: a.check,
	}
}

func (a *app) check(c *cli.Context) error {
	if c.IsSet("overdue") {
		return a.checkOverdue(c)
	}
	report := health.NewReport(readThresholds(c), c.Bool("serving"))
	err := a.request(0, 0, func(ctx context.Context, r *request) error {
		return report.Check(ctx, r.cluster, a.config)
	})(c)
	return report.Finish(c.Context, a.out, a.explainUnreachable(err))
}

func (a *app) checkOverdue(c *cli.Context) error {
	var report health.OverdueReport
	err := a.request(0, 0, func(ctx context.Context, r *request) error {
		refs := c.StringSlice("overdue")
		if slices.Contains(refs, "") {
			return errors.New("--overdue needs a reference")
		}
		if c.Bool("serving") || readThresholds(c) != health.DefaultThresholds {
			return errors.New("--overdue checks only resources; give the flags for the cluster to another check")
		}
		return report.Check(ctx, r.cluster, refs)
	})(c)
	return report.Finish(c.Context, a.out, a.explainUnreachable(err))
}

func (a *app) explainUnreachable(err error) error {
	if a.isUnconfigured && errors.Is(err, client.ErrUnreachable) {
		if dir := a.stoppedNode(defaultSockets); dir != "" {
			return fmt.Errorf("%w; %s", err, startNode(dir))
		}
		return fmt.Errorf("%w; neither LOCKD_CREDENTIALS nor LOCKD_ADDR is set", err)
	}
	return err
}

func thresholdFlags() []cli.Flag {
	d := health.DefaultThresholds
	numbers := func(name string, t health.Threshold, usage string) []cli.Flag {
		return []cli.Flag{
			&cli.Int64Flag{Name: name + "-warning", Value: t.Warning, Usage: usage},
			&cli.Int64Flag{Name: name + "-critical", Value: t.Critical, Usage: usage},
		}
	}
	duration := func(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
	durations := func(name string, t health.Threshold, usage string) []cli.Flag {
		return []cli.Flag{
			&cli.DurationFlag{Name: name + "-warning", Value: duration(t.Warning), Usage: usage},
			&cli.DurationFlag{Name: name + "-critical", Value: duration(t.Critical), Usage: usage},
		}
	}
	return slices.Concat(
		numbers("lag", d.Lag, "`N` log entries not applied"),
		durations("contact", d.Contact, "a node heard nothing from the leader for `DURATION`"),
		durations("read", d.Read, "a read takes `DURATION`"),
		numbers("disk", d.Disk, "less than `PERCENT` of a node's disk is free"),
		durations("fsync", d.Fsync, "an fsync takes `DURATION`"),
		durations("round-trip", d.RoundTrip, "a round trip to another node takes `DURATION`"),
	)
}

func readThresholds(c *cli.Context) health.Thresholds {
	numbers := func(name string) health.Threshold {
		return health.Threshold{Warning: c.Int64(name + "-warning"), Critical: c.Int64(name + "-critical")}
	}
	durations := func(name string) health.Threshold {
		warning, critical := c.Duration(name+"-warning"), c.Duration(name+"-critical")
		return health.Threshold{Warning: warning.Milliseconds(), Critical: critical.Milliseconds()}
	}
	return health.Thresholds{
		Lag: numbers("lag"), Disk: numbers("disk"), Contact: durations("contact"), Read: durations("read"),
		Fsync: durations("fsync"), RoundTrip: durations("round-trip"), Backup: c.Duration("backup-age"),
		Clock: c.Duration("clock-warning"), Voters: c.Int("voters"), Certificate: c.Duration("expiry-warning"),
	}
}
