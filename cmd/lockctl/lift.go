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

// liftFlags are those with which a release lifts another user's hold.
func liftFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: "user", Usage: "release the kept or other persistent hold of user `NAME`; requires break permission",
		},
		&cli.StringFlag{Name: "reason", Usage: "with --user, `TEXT` for the history"},
	}
}

// lift is "release --user". It finds all holds before it releases one, and prints those that it has released.
func (a *app) lift(ctx context.Context, r *request, k locks.Kind) (err error) {
	names := r.args
	if k == locks.Reference {
		names = locks.Distinct(names)
	}
	holds := make([]api.Hold, len(names))
	for i, name := range names {
		if holds[i], err = findLiftable(ctx, r, k, name); err != nil {
			return err
		}
	}
	return a.sendLifts(ctx, r, k, names, holds)
}

// liftByToken follows a release by run that has ended with refusal. If --token names a persistent hold of that run
// id, the hold is another user's, and a caller with break permission lifts it. Otherwise the refusal stands.
func (a *app) liftByToken(ctx context.Context, r *request, k locks.Kind, run string, refusal error) error {
	if !errors.Is(refusal, client.ErrNotHeld) || !r.IsSet("token") {
		return refusal
	}
	n, err := k.Get(ctx, r.cluster, r.args[0])
	if err != nil {
		return refusal
	}
	i := slices.IndexFunc(n.Holders, func(h api.Hold) bool { return h.RunID == run && h.Token == r.Uint64("token") })
	if i < 0 || locks.IsAtWork(n.Holders[i]) {
		return refusal
	}
	h := k.Named(n.Name, n.Holders[i])
	why := "only that user can report a --" + outcomeFlag(r.Context)
	if outcomeFlag(r.Context) == "" { // it asks first, because the node would log a forbidden break as the user's fault
		permission, err := r.cluster.Can(ctx, "", "break", api.Name{Key: h.Key, Ref: h.Ref})
		if err != nil {
			return refusal
		}
		if permission.Allowed {
			return a.sendLifts(ctx, r, k, []string{n.Name}, []api.Hold{h.Hold})
		}
		why = "you have no break permission for it"
	}
	text := fmt.Sprintf("%s was not released: run %s belongs to user %s, and %s",
		render.Name(n.Name), run, cmp.Or(h.User, api.UserNobody), why)
	return advice.PartlyReleased(refusal, []string{text}, nil)
}

func (a *app) sendLifts(ctx context.Context, r *request, k locks.Kind, names []string, holds []api.Hold) (err error) {
	done := api.LockReleased{Result: api.Released}
	t := &render.Table{Columns: []string{"RESULT", "NAME", "RUN"}}
	for i, h := range holds {
		if _, err = breakName(ctx, r, k, api.LockBreak{Ref: names[i], Token: h.Token, Lift: true}); err != nil {
			break
		}
		done.Refs = append(done.Refs, names[i])
		t.Add(done.Result, names[i], h.RunID)
	}
	if len(done.Refs) == 0 {
		return err
	}
	if k == locks.Key { // a release has one key
		got := &api.KeyReleased{Result: done.Result, Key: names[0], RunID: holds[0].RunID, Token: holds[0].Token}
		return a.out.Print(got, keyReleasedTable(got))
	}
	return errors.Join(a.out.Print(done, t), err)
}

// findLiftable returns the one persistent hold on name that --user, --run-id and --token describe.
func findLiftable(ctx context.Context, r *request, k locks.Kind, name string) (api.Hold, error) {
	n, err := k.Get(ctx, r.cluster, name)
	if err != nil {
		return api.Hold{}, err
	}
	user := r.String("user")
	ofUser := slices.DeleteFunc(slices.Clone(n.Holders), func(h api.Hold) bool {
		isNamed := h.RunID == cmp.Or(r.String("run-id"), h.RunID) && h.Token == cmp.Or(r.Uint64("token"), h.Token)
		return locks.HasEnded(h) || !isNamed || cmp.Or(h.User, api.UserNobody) != user
	})
	persistent := slices.DeleteFunc(slices.Clone(ofUser), locks.IsAtWork)
	why := "no run holds it"
	switch {
	case len(persistent) == 1:
		return persistent[0], nil
	case len(persistent) > 1:
		run := func(h api.Hold) string { return "\n  --run-id " + render.Pasteable(h.RunID) }
		return api.Hold{}, exit.Usagef("%s has %d holds on %s: add one of these:%s",
			user, len(persistent), render.Name(n.Name), render.JoinFunc(render.Shown(persistent), "", run))
	case len(ofUser) > 0:
		why = fmt.Sprintf("run %s is working under it; see \"lockctl break --help\"", ofUser[0].RunID)
	case len(n.Holders) > 0:
		why = fmt.Sprintf("the user %s has no such hold, and %s", render.Name(user), render.Conflict("it", n.Holders))
	}
	return api.Hold{}, exit.With(exit.Refused,
		fmt.Errorf("%s: %s was not released: %s", api.CodeNotHeld, render.Name(n.Name), why))
}
