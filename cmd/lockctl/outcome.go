package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

// A script reports the outcome of its work when it releases its lock (rule 29). The cluster takes a release from
// lockctl for a success unless it reports another outcome, so lockctl itself decides what a plain release means.

// unfinished is the outcome of work that has neither succeeded nor failed.
var unfinished = api.Failed{Unfinished: true}

// unclaimed is the outcome of a job that needs one, and has not reported any.
var unclaimed = api.Failed{Failure: "released without a claim of success"}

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

// A verdict is what a release tells the cluster, and afterwards the user.
type verdict struct {
	outcome api.Failed
	// tokens has the token of each hold, by name, if the outcome is right only for these holds.
	tokens  map[string]uint64
	release advice.Release
	notes   []string
}

// decide returns the verdict of a release. It must be called before that release.
func decide(ctx context.Context, r *request, release advice.Release) (*verdict, error) {
	v := &verdict{release: release}
	switch outcomeFlag(r.Context) {
	case "failure": // even with an empty text, so that an unset variable cannot hide it
		v.outcome.Failure = cmp.Or(oneLine(r.String("failure"), api.MaxFailureBytes), "failed")
		release.IsFailure = true
		fallthrough
	case "success":
		v.notes = release.Notes(ctx, r.cluster)
		return v, nil
	}
	state, err := r.cluster.RunGet(ctx, release.Run, client.Most(math.MaxInt))
	if err != nil {
		if ctx.Err() != nil {
			return nil, err
		}
		v.outcome = unfinished
		v.notes = []string{advice.NoSuccess("run "+release.Run, "lockctl could not read its holds")}
		return v, nil
	}
	holds := release.Among(state.Holds)
	if !r.IsSet("token") {
		if err := refuseKeptFailure(holds); err != nil {
			return nil, err
		}
	}
	if err := v.decidePlain(holds); err != nil {
		return nil, err
	}
	v.notes = release.PlainNotes(ctx, r.cluster, holds, v.outcome.Failure)
	return v, nil
}

// refuseKeptFailure keeps a script's clean-up, which names no token, from lifting a failure (rule 29).
func refuseKeptFailure(holds []api.NamedHold) error {
	i := slices.IndexFunc(holds, func(h api.NamedHold) bool { return h.Kept && h.Failure != "" })
	if i < 0 {
		return nil
	}
	return exit.With(exit.Refused, fmt.Errorf("%s: nothing was released, because %s is kept after a failure%s",
		api.CodeNotHeld, render.Name(holds[i].Key+holds[i].Ref),
		advice.Indented(advice.InTheWay{Holds: holds[i : i+1]}.Lines())))
}

// decidePlain sets the outcome of a release of holds that has neither --success nor --failure.
func (v *verdict) decidePlain(holds []api.NamedHold) error {
	isJob := func(h api.NamedHold) bool { return h.Session != "" }
	needsOutcome := func(h api.NamedHold) bool { return isJob(h) && (h.UntilSuccess || h.KeepOnFailure > 0) }
	hasJob := slices.ContainsFunc(holds, isJob)
	kept := slices.IndexFunc(holds, func(h api.NamedHold) bool { return h.Kept })
	switch {
	case hasJob && kept >= 0: // a release has one outcome, and that of the job would keep the other hold again
		return exit.Usagef("%s is kept after an earlier job, and the other locks are in use: release it separately",
			render.Name(holds[kept].Key+holds[kept].Ref))
	case slices.ContainsFunc(holds, needsOutcome):
		v.outcome = unclaimed
	case hasJob:
		v.outcome = unfinished
	case len(holds) == 0: // a waiting request may be granted before the release arrives
		v.outcome = unfinished
	default: // a retry may take a hold over before the release arrives, and must not succeed by it
		v.tokens = make(map[string]uint64)
		for _, h := range holds {
			v.tokens[h.Key+h.Ref] = h.Token
		}
	}
	return nil
}

// sayVerdict explains an effect of a release that the script may not expect.
func (a *app) sayVerdict(ctx context.Context, r *request, v *verdict, isKept bool) {
	for _, note := range v.notes {
		a.out.Say("%s", note)
	}
	if isKept {
		a.out.Say("the lock stays kept%s", advice.Kept(ctx, r.cluster, v.release.Run, v.release.Names).Steps)
	}
}

// sayNoOutcome is for the other commands that release the locks of a job.
func (a *app) sayNoOutcome(what string) {
	a.out.Say("%s", advice.NoSuccess(what, `only "lock release --success" and "key release --success" report one`))
}
