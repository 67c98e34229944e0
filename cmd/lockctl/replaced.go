package main

import (
	"context"
	"slices"

	"lockd/api"
)

// The cluster does not return what a command has replaced, so lockctl reads it just before.

// beforeChange returns the context of such a read, which leaves most of --timeout to the change.
func beforeChange(ctx context.Context, r *request) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, r.Duration("timeout")/3)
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
