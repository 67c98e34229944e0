package main

import (
	"context"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/internal/chans"
)

// An acquire with a TTL shares the hold of any other with its run id (rule 3). So an export with --run-id opens a
// session of its own, for which a second shell with that id must wait (rule 32).

// giveOwnSession replaces the TTL of ask with a session, and renews that until the caller reports the result.
func (a *app) giveOwnSession(ctx context.Context, r *request, ask *api.LockAcquire) (report func(error), err error) {
	ttl := ask.TTL
	ask.TTL = 0
	if a.reentersExport(ctx, r.cluster, ask) {
		ask.Session = a.env.Get(lockenv.Session)
		return func(error) {}, nil
	}
	opened, err := r.cluster.SessionOpen(ctx, api.SessionOpen{TTL: ttl})
	if err != nil {
		return nil, err
	}
	ask.Session = opened.ID
	waiting, stop := context.WithCancel(context.WithoutCancel(ctx))
	pause := time.Duration(ttl) / 4
	go func() {
		for chans.Sleep(waiting, pause) {
			attempt, cancel := context.WithTimeout(waiting, pause)
			_, _ = r.cluster.SessionKeepalive(attempt, opened.ID) // the acquire reports a session that is gone
			cancel()
		}
	}()
	return func(result error) {
		stop()
		if result != nil {
			closeSession(ctx, r, opened.ID)
		}
	}, nil
}

// reentersExport reports whether ask overlaps a hold that an earlier --export of this script has for the same run.
func (a *app) reentersExport(ctx context.Context, cluster *client.Client, ask *api.LockAcquire) bool {
	if ask.RunID != a.env.Get(lockenv.Run) || a.env.Get(lockenv.Renewer) == "" {
		return false
	}
	state, err := cluster.RunGet(ctx, ask.RunID, client.Most(locks.MaxRead))
	if err != nil {
		return false // the acquire reports an outage
	}
	wants := append([]api.LockWant{{Ref: ask.Ref}}, ask.Refs...)
	return slices.ContainsFunc(state.Holds, func(h api.NamedHold) bool {
		overlaps := func(w api.LockWant) bool {
			return w.Ref != "" && (locks.Covers(h.Ref, w.Ref) || locks.Covers(w.Ref, h.Ref))
		}
		return h.Ref != "" && h.Session == a.env.Get(lockenv.Session) && slices.ContainsFunc(wants, overlaps)
	})
}

// closeIfUnused closes the session of an export after the release of its last lock, so that its renewer exits.
func (a *app) closeIfUnused(ctx context.Context, r *request, session string) {
	if session == "" || session != a.env.Get(lockenv.Session) || a.env.Get(lockenv.Renewer) == "" {
		return
	}
	if state, err := r.cluster.SessionGet(ctx, session); err == nil && state.Holds+state.Requests == 0 {
		closeSession(ctx, r, session)
	}
}

func closeSession(ctx context.Context, r *request, session string) {
	ctx, cancel := withTimeout(context.WithoutCancel(ctx), r.Context, 0)
	defer cancel()
	_, _ = r.cluster.SessionClose(ctx, session) // otherwise it expires
}
