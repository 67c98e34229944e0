package advice

import (
	"context"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// MaxOutcomeCheck is how long a release may wait for the reads that only explain its outcome.
const MaxOutcomeCheck = 2 * time.Second

// NoSuccess explains an exit code of 0 that "check --overdue" and --until-success do not count (rule 29).
func NoSuccess(what, because string) string {
	return "no success is recorded for " + what + ", because " + because
}

// Verdict returns a note if the cluster has recorded something else for names than their release has stated, or "".
// stated is "success", "failure" or "". A missing verdict is only worth a note where a success is expected.
func Verdict(ctx context.Context, cluster *client.Client, k locks.Kind, names []string, stated string,
	verdict api.Verdict,
) string {
	const plain = "the release has no --success"
	const noJob = "it was not a job: that needs --ttl or --session, and is neither a reader nor a hotfix of a kept failure"
	what := render.Name(strings.Join(names, ", "))
	switch {
	case stated == "" && verdict == api.VerdictFailure:
		return "a failure is recorded for " + what + ", because " + plain
	case verdict != api.VerdictNeither || k == locks.Key || !expectsSuccess(ctx, cluster, names):
		return ""
	case stated == "":
		return NoSuccess(what, plain)
	case stated == "failure":
		return "the failure of " + what + " is only noted in the history, because " + noJob
	}
	return NoSuccess(what, noJob)
}

func expectsSuccess(ctx context.Context, cluster *client.Client, names []string) bool {
	ctx, cancel := context.WithTimeout(ctx, MaxOutcomeCheck)
	defer cancel()
	return slices.ContainsFunc(names, func(ref string) bool {
		list, err := cluster.ResourceList(ctx, ref, nil, client.Most(1))
		expects := func(r api.Resource) bool { return r.Ref == ref && r.Expect != 0 }
		return err == nil && slices.ContainsFunc(list.Resources, expects)
	})
}

// AfterHotfix returns a note for each of refs on which a hotfix has succeeded, but has left a failure kept.
func AfterHotfix(ctx context.Context, cluster *client.Client, refs []string) (notes []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), MaxOutcomeCheck)
	defer cancel()
	isKeptFailure := func(h api.Hold) bool { return h.Kept && h.Failure != "" && h.Limit == 0 }
	for _, ref := range refs {
		state, err := cluster.LockGet(ctx, ref, client.Most(locks.MaxRead))
		if err == nil && slices.ContainsFunc(state.Holders, isKeptFailure) {
			notes = append(notes,
				NoSuccess(render.Name(ref), "this job ran with --through, and the earlier failure is still kept"))
		}
	}
	return notes
}
