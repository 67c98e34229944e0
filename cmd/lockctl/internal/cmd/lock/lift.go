package lock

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
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// liftFlags are those with which a release lifts another user's hold.
func (o *releaseOptions) liftFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: "user", Action: o.user.Set,
			Usage: "release the kept or other persistent hold of user `NAME`; requires break permission",
		},
		cmdutil.ReasonFlag(&o.reason, "with --user, `TEXT` for the history"),
	}
}

// lift is "release --user". It finds all holds before it releases one, and prints those that it has released.
func (o *releaseOptions) lift(ctx context.Context, c *cmdutil.Call, k locks.Kind) (err error) {
	names := c.Args
	if k == locks.Reference {
		names = locks.Distinct(names)
	}
	holds := make([]api.Hold, len(names))
	for i, name := range names {
		if holds[i], err = o.findLiftable(ctx, c, k, name); err != nil {
			return err
		}
	}
	return o.sendLifts(ctx, c, k, names, holds)
}

// liftByToken follows a release by run that has ended with refusal. If --token names a persistent hold of that run
// id, the hold is another user's, and a caller with break permission lifts it. Otherwise the refusal stands.
func (o *releaseOptions) liftByToken(
	ctx context.Context, c *cmdutil.Call, k locks.Kind, run string, refusal error,
) error {
	if !errors.Is(refusal, client.ErrNotHeld) || o.token == 0 {
		return refusal
	}
	n, err := k.Get(ctx, c.Cluster, c.Args[0])
	if err != nil {
		return refusal
	}
	i := slices.IndexFunc(n.Holders, func(h api.Hold) bool { return h.RunID == run && h.Token == o.token })
	if i < 0 || locks.IsAtWork(n.Holders[i]) {
		return refusal
	}
	h := k.Named(n.Name, n.Holders[i])
	why := "only that user can report a --" + o.outcomeFlag()
	if o.outcomeFlag() == "" { // it asks first, because the node would log a forbidden break as the user's fault
		permission, err := c.Cluster.Can(ctx, "", "break", api.Name{Key: h.Key, Ref: h.Ref})
		if err != nil {
			return refusal
		}
		if permission.Allowed {
			return o.sendLifts(ctx, c, k, []string{n.Name}, []api.Hold{h.Hold})
		}
		why = "you have no break permission for it"
	}
	text := fmt.Sprintf("%s was not released: run %s belongs to user %s, and %s",
		render.Name(n.Name), run, cmp.Or(h.User, api.UserNobody), why)
	return advice.PartlyReleased(refusal, []string{text}, nil)
}

func (o *releaseOptions) sendLifts(
	ctx context.Context, c *cmdutil.Call, k locks.Kind, names []string, holds []api.Hold,
) (err error) {
	done := api.LockReleased{Result: api.Released}
	t := &render.Table{Columns: []string{"RESULT", "NAME", "RUN"}}
	for i, h := range holds {
		ask := api.LockBreak{Ref: names[i], Token: h.Token, Lift: true, Reason: o.reason, Client: cmdutil.ThisClient()}
		if _, err = k.TakeAway(ctx, c.Cluster, ask); err != nil {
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
		return c.Out.Print(got, keyReleasedTable(got))
	}
	return errors.Join(c.Out.Print(done, t), err)
}

// findLiftable returns the one persistent hold on name that --user, --run-id and --token describe.
func (o *releaseOptions) findLiftable(
	ctx context.Context, c *cmdutil.Call, k locks.Kind, name string,
) (api.Hold, error) {
	n, err := k.Get(ctx, c.Cluster, name)
	if err != nil {
		return api.Hold{}, err
	}
	user := o.user.Value
	ofUser := slices.DeleteFunc(slices.Clone(n.Holders), func(h api.Hold) bool {
		isNamed := h.RunID == cmp.Or(o.runID, h.RunID) && h.Token == cmp.Or(o.token, h.Token)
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

// checkLiftFlags refuses a flag that has an effect only with --user, or only without.
func (o *releaseOptions) checkLiftFlags(c *cmdutil.Call) error {
	switch {
	case o.reason != "" && !o.user.IsSet && o.token == 0:
		return c.NoEffect("reason", "only a release of another user's hold (--user) records a reason")
	case o.session != "" && o.user.IsSet:
		return c.NoEffect("session", "--user releases only holds without a session")
	}
	return nil
}
