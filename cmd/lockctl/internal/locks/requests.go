package locks

import (
	"context"
	"slices"

	"lockd/api"
	"lockd/client"
)

// Several processes may wait with one run id. The cluster lists all but the first as duplicates (rule 32).

// RequestOf returns the first duplicate of run for which isOwn is true, or else its request in the queue, or nil.
func RequestOf(run *api.RunState, isOwn func(api.RunRequest) bool) *api.RunRequest {
	if i := slices.IndexFunc(run.Duplicates, isOwn); i >= 0 {
		return &run.Duplicates[i]
	}
	return run.Request
}

// RequestIn is RequestOf for an acquire in session. An empty session stands for a private one, as with --ttl.
func RequestIn(ctx context.Context, cluster *client.Client, run *api.RunState, session string) *api.RunRequest {
	return RequestOf(run, func(r api.RunRequest) bool {
		if session != "" {
			return r.Session == session
		}
		state, err := cluster.SessionGet(ctx, r.Session)
		return err == nil && state.Private
	})
}
