package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A script says how its work has ended when it releases its lock. The cluster decides what that means (rule 29).

// unfinished is the outcome of work that has neither succeeded nor failed.
var unfinished = api.Failed{Unfinished: true}

// releasingName is the ClientName of the commands that may send a release without an outcome. Until the cluster has
// level 7, it takes that for a success if the program's name begins with "lockctl".
const releasingName = "lockd-release"

func (o *releaseOptions) outcomeFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "success", Destination: &o.success, Usage: "record that the work has succeeded"},
		&cli.StringFlag{Name: "failure", Action: o.failure.Set,
			Usage: "record a failure, with `TEXT` for the history and the next holder"},
	}
}

// outcomeFlag returns the name of the flag that reports an outcome, or "" for a plain release.
func (o *releaseOptions) outcomeFlag() string {
	switch {
	case o.failure.IsSet:
		return "failure"
	case o.success:
		return "success"
	}
	return ""
}

func (o *releaseOptions) checkOutcomeFlags(c *cmdutil.Call) error {
	switch {
	case o.success && o.failure.IsSet:
		return exit.Usagef("%s: choose --success or --failure, not both", c.Name)
	case o.user.IsSet && o.outcomeFlag() != "":
		return exit.Usagef("%s: choose --user or --%s, not both", c.Name, o.outcomeFlag())
	}
	return nil
}

// failureOf returns what --failure reports. An empty text counts, so that an unset variable cannot hide a failure.
func (o *releaseOptions) failureOf() api.Failed {
	if !o.failure.IsSet {
		return api.Failed{}
	}
	return api.Failed{Failure: cmp.Or(cmdutil.OneLine(o.failure.Value, api.MaxFailureBytes), "failed")}
}

// sayVerdict explains an effect of the release of names that the script may not expect.
func (o *releaseOptions) sayVerdict(ctx context.Context, c *cmdutil.Call, k locks.Kind, run string, names []string,
	verdict api.Verdict, isKept bool) {
	if note := advice.Verdict(ctx, c.Cluster, k, names, o.outcomeFlag(), verdict); note != "" {
		c.Out.Say("%s", note)
	}
	sayKept(ctx, c, run, names, isKept)
}

func sayKept(ctx context.Context, c *cmdutil.Call, run string, names []string, isKept bool) {
	if isKept {
		c.Out.Say("the lock stays kept%s", advice.Kept(ctx, c.Cluster, run, names).Steps)
	}
}

// explainSpared returns the error of a release of names, with the cause if it has spared a kept failure.
func (o *releaseOptions) explainSpared(
	ctx context.Context, c *cmdutil.Call, run string, names []string, err error,
) error {
	if !errors.Is(err, client.ErrNotHeld) || o.token != 0 || o.outcomeFlag() != "" {
		return err
	}
	isOther := func(h api.NamedHold) bool { return !slices.Contains(names, h.Key+h.Ref) }
	return cmp.Or(refuseKeptFailure(slices.DeleteFunc(knownHolds(ctx, c.Cluster, run), isOther)), err)
}

// refuseKeptFailure is the refusal of a script's clean-up that would lift a failure among holds, or nil.
func refuseKeptFailure(holds []api.NamedHold) error {
	i := slices.IndexFunc(holds, func(h api.NamedHold) bool { return h.Kept && h.Failure != "" })
	if i < 0 {
		return nil
	}
	return exit.With(exit.Refused, fmt.Errorf("%s: nothing was released, because %s is kept after a failure%s",
		api.CodeNotHeld, render.Name(holds[i].Key+holds[i].Ref),
		advice.Indented(advice.InTheWay{Holds: holds[i : i+1]}.Lines())))
}

// sayNoOutcome is for the other commands that release the locks of a job.
func sayNoOutcome(c *cmdutil.Call, what string) {
	c.Out.Say("%s", advice.NoSuccess(what, `only "lock release --success" and "key release --success" report one`))
}
