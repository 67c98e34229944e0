package main

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
)

// A script reports the outcome of its work when it releases its lock (rule 29).

// unfinished is the outcome of work that never began.
var unfinished = api.Failed{Unfinished: true}

func failureFlag() cli.Flag {
	return &cli.StringFlag{Name: "failure", Usage: "record a failure, with `TEXT` for the history and the next holder"}
}

// outcomeOf reads failureFlag. An empty text is still a failure, so that an unset variable cannot report a success.
func outcomeOf(c *cli.Context) api.Failed {
	if !c.IsSet("failure") {
		return api.Failed{}
	}
	return api.Failed{Failure: cmp.Or(oneLine(c.String("failure"), api.MaxFailureBytes), "failed")}
}

// checkOutcome must be called before a release. Afterwards, say explains an effect that the script does not expect.
func (a *app) checkOutcome(ctx context.Context, r *request, release advice.Release) (say func(isKept bool)) {
	release.IsFailure = r.IsSet("failure")
	notes := release.Notes(ctx, r.cluster)
	return func(isKept bool) {
		for _, note := range notes {
			a.out.Say("%s", note)
		}
		if isKept {
			steps, _ := advice.Kept(ctx, r.cluster, release.Run, release.Names)
			a.out.Say("the lock stays kept%s", steps)
		}
	}
}

// sayNoOutcome is for the other commands that release the locks of a job.
func (a *app) sayNoOutcome(what string) {
	a.out.Say("%s", advice.NoSuccess(what, `only "lock release" and "key release" report one`))
}
