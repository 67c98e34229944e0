package main

import (
	"cmp"
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/internal/tooold"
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

// withOutcome calls release with outcome, and without it if the cluster is too old for that. Such a cluster does not
// record successes either.
func withOutcome[T any](outcome api.Failed, release func(api.Failed) (T, error)) (T, error) {
	got, err := release(outcome)
	if isTooOldFor(err, "failure") || isTooOldFor(err, "unfinished") {
		return release(api.Failed{})
	}
	return got, err
}

// isTooOldFor reports whether err is the refusal of a cluster that does not support field yet.
func isTooOldFor(err error, field string) bool {
	refused, ok := errors.AsType[*client.Error](err)
	return ok && tooold.Lacks(&refused.Problem, field)
}

// sendRelease releases references with the outcome in ask.
func sendRelease(ctx context.Context, cluster *client.Client, ask api.LockRelease) (*api.LockReleased, error) {
	return withOutcome(ask.Failed, func(outcome api.Failed) (*api.LockReleased, error) {
		ask.Failed = outcome
		return cluster.LockRelease(ctx, ask)
	})
}

// sendKeyRelease is sendRelease for a key.
func sendKeyRelease(ctx context.Context, cluster *client.Client, ask api.KeyRelease) (*api.KeyReleased, error) {
	return withOutcome(ask.Failed, func(outcome api.Failed) (*api.KeyReleased, error) {
		ask.Failed = outcome
		return cluster.KeyRelease(ctx, ask)
	})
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
