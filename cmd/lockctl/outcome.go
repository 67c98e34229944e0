package main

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
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A script says how its work has ended when it releases its lock. The cluster decides what that means (rule 29).

// unfinished is the outcome of work that has neither succeeded nor failed.
var unfinished = api.Failed{Unfinished: true}

func outcomeFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "success", Usage: "record that the work has succeeded"},
		&cli.StringFlag{Name: "failure", Usage: "record a failure, with `TEXT` for the history and the next holder"},
	}
}

// outcomeFlag returns the name of the flag that reports an outcome, or "" for a plain release.
func outcomeFlag(c *cli.Context) string {
	switch {
	case c.IsSet("failure"):
		return "failure"
	case c.Bool("success"):
		return "success"
	}
	return ""
}

func checkOutcomeFlags(c *cli.Context) error {
	switch {
	case c.Bool("success") && c.IsSet("failure"):
		return exit.Usagef("%s: choose --success or --failure, not both", c.Command.HelpName)
	case c.IsSet("user") && outcomeFlag(c) != "":
		return exit.Usagef("%s: choose --user or --%s, not both", c.Command.HelpName, outcomeFlag(c))
	}
	return nil
}

// releasing is request for a command that may send a release without an outcome. Until the cluster has level 7, it
// takes that for a success if the program's name begins with "lockctl".
func (a *app) releasing(least, most int, do func(context.Context, *request) error) cli.ActionFunc {
	rename := func(config *client.Config) { config.Name = "lockd-release" }
	return a.requestOver(func(c *cli.Context) (*client.Client, error) { return a.connect(c, rename) }, least, most, do)
}

// failureOf returns what --failure reports. An empty text counts, so that an unset variable cannot hide a failure.
func failureOf(c *cli.Context) api.Failed {
	if !c.IsSet("failure") {
		return api.Failed{}
	}
	return api.Failed{Failure: cmp.Or(oneLine(c.String("failure"), api.MaxFailureBytes), "failed")}
}

// sayVerdict explains an effect of the release of names that the script may not expect.
func (a *app) sayVerdict(ctx context.Context, r *request, k locks.Kind, run string, names []string,
	verdict api.Verdict, isKept bool,
) {
	if note := advice.Verdict(ctx, r.cluster, k, names, outcomeFlag(r.Context), verdict); note != "" {
		a.out.Say("%s", note)
	}
	a.sayKept(ctx, r, run, names, isKept)
}

func (a *app) sayKept(ctx context.Context, r *request, run string, names []string, isKept bool) {
	if isKept {
		a.out.Say("the lock stays kept%s", advice.Kept(ctx, r.cluster, run, names).Steps)
	}
}

// explainSpared returns the error of a release of names, with the cause if it has spared a kept failure.
func explainSpared(ctx context.Context, r *request, run string, names []string, err error) error {
	if !errors.Is(err, client.ErrNotHeld) || r.IsSet("token") || outcomeFlag(r.Context) != "" {
		return err
	}
	isOther := func(h api.NamedHold) bool { return !slices.Contains(names, h.Key+h.Ref) }
	return cmp.Or(refuseKeptFailure(slices.DeleteFunc(knownHolds(ctx, r.cluster, run), isOther)), err)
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
func (a *app) sayNoOutcome(what string) {
	a.out.Say("%s", advice.NoSuccess(what, `only "lock release --success" and "key release --success" report one`))
}
