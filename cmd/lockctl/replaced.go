package main

import (
	"context"
	"slices"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
)

// The cluster does not return what a command has replaced, so lockctl reads it just before.

// beforeChange returns the context of such a read, which leaves most of --timeout to the change.
func beforeChange(ctx context.Context, r *request) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, r.Duration("timeout")/3)
}

// readFreeze returns the freeze that r is about to replace. It returns nil if there is none, or if the read fails.
func readFreeze(ctx context.Context, r *request) *api.Freeze {
	ref, id := locks.Clean(r.args[0]), r.String("id")
	if id == "" {
		return nil
	}
	ctx, cancel := beforeChange(ctx, r)
	defer cancel()
	list, err := r.cluster.FreezeList(ctx, ref)
	if err != nil {
		return nil
	}
	for _, f := range list.Freezes {
		if f.Ref == ref && f.ID == id {
			return &f
		}
	}
	return nil
}

// readUser returns the user whom r is about to change, or nil. The change itself reports any failure.
func readUser(ctx context.Context, r *request) *api.User {
	ctx, cancel := beforeChange(ctx, r)
	defer cancel()
	if own, err := r.cluster.Access(ctx); err != nil || !slices.Contains(own.Allow, "admin") {
		return nil // the node would log a forbidden read
	}
	user, err := r.cluster.UserGet(ctx, r.args[0])
	if err != nil {
		return nil
	}
	return user
}
