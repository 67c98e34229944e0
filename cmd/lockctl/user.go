package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// ruleList is the value of --allow. Unlike a cli.StringSlice it leaves commas in names alone.
type ruleList []string

func (l *ruleList) Set(rule string) error {
	*l = append(*l, rule)
	return nil
}

func (l *ruleList) String() string { return strings.Join(*l, "; ") }

func allowFlag(rules *ruleList) cli.Flag {
	return &cli.GenericFlag{Name: "allow", Value: rules, Usage: "allow `RULE`, such as 'lock prod'; repeatable"}
}

func fileFlag() cli.Flag {
	return &cli.StringFlag{Name: "file", DefaultText: "NAME.lockd", Usage: "write the credentials to the new `FILE`, or with - to stdout"}
}

func (a *app) userAdd() *cli.Command {
	var rules ruleList
	return &cli.Command{
		Name: "add", Usage: "add a user and write the credentials file", ArgsUsage: "NAME",
		Description: `A rule is admin, or one of read, lock and break with a pattern: prod (it and names below it),
prod/* (names below it), key:deploy, key:deploy* or * (everything). The file contains everything a
client needs: put its name or its content into LOCKD_CREDENTIALS. A repeat with the same
rules and the same file changes nothing, and succeeds.

  sudo lockctl user add ci --allow 'lock prod' --file ci.lockd
  sudo lockctl user add ann --allow 'read *' --allow 'break staging' --for 90d`,
		Flags: append([]cli.Flag{allowFlag(&rules), fileFlag()}, expiryFlags("never")...),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			expiry, err := a.readExpiry(r.Context)
			if err = cmp.Or(err, checkRules(r, rules)); err != nil {
				return err
			}
			ask := api.UserAdd{Name: r.args[0], Allow: rules, Expiry: expiry}
			if isAdded, err := a.isAdded(ctx, r, ask); isAdded || err != nil {
				return err
			}
			add := func() (*api.Credentials, error) { return r.cluster.UserAddWith(ctx, ask) }
			if _, err = a.writeCredentials(ctx, r, add); errors.Is(err, client.ErrNoLeader) {
				return exit.With(exit.NoQuorum, errors.New(render.ErrorText(err))) // a new cluster may well have a leader
			}
			return err
		}),
	}
}

func checkRules(r *request, rules []string) error {
	if r.Bool("literal") {
		return nil
	}
	return advice.CheckRules(rules)
}

func credentialsPath(r *request) string { return cmp.Or(r.String("file"), r.args[0]+".lockd") }

func (a *app) userRotate() *cli.Command {
	return &cli.Command{
		Name: "rotate", Usage: "give a user a new token and write a new credentials file", ArgsUsage: "NAME",
		Description: `The former token works for a week, or until the next rotation. Running clients use the new one
as soon as their file has it. Locks and sessions stay. That next rotation needs --force while
the cluster key is being rotated.

  sudo lockctl user rotate ci --file new.lockd`,
		Flags: slices.Concat([]cli.Flag{
			fileFlag(),
			&cli.BoolFlag{Name: "now", Usage: "revoke all earlier tokens at once, including the one in use"},
			&cli.BoolFlag{Name: "force", Usage: "revoke the former token although clients may still use it"},
		}, expiryFlags("as long as the last token"), []cli.Flag{
			&cli.BoolFlag{Name: "forever", Usage: "never let the token expire, although the last one does"},
		}),
		Action: a.request(1, 1, a.rotate),
	}
}

func (a *app) rotate(ctx context.Context, r *request) error {
	expiry, err := a.readExpiry(r.Context)
	if err != nil {
		return err
	}
	ask := api.UserRotate{Now: r.Bool("now"), Expiry: expiry, Forever: r.Bool("forever")}
	mayHaveRotated := false
	issued, err := a.writeCredentials(ctx, r, func() (*api.Credentials, error) {
		if !ask.Now && !r.Bool("force") {
			if err := a.checkRotation(ctx, r); err != nil {
				return nil, err
			}
		}
		issued, err := r.cluster.UserRotateWith(ctx, r.args[0], ask)
		mayHaveRotated = err == nil || errors.Is(err, client.ErrOutcomeUnknown)
		return issued, err
	})
	switch {
	case ask.Now:
	case err == nil:
		a.sayFormerExpiry(issued.FormerExpiresAt)
	case mayHaveRotated:
		a.out.Say("warning: the new token is lost. If this rotation was applied, the one in use works for a week at "+
			"most, and another rotation revokes it at once. Repeat it while no job of %s runs", r.args[0])
	}
	return err
}

func (a *app) userList() *cli.Command {
	return &cli.Command{
		Name: "list", Usage: "list the users with their rules and the dates of their tokens",
		Description: "  sudo lockctl user list",
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			got, err := r.cluster.UserList(ctx)
			if err != nil {
				return err
			}
			return a.out.Print(got, usersTable(got.Users...))
		}),
	}
}

func (a *app) userShow() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show the rules of a user and the dates of the tokens", ArgsUsage: "NAME",
		Description: "  sudo lockctl user show ci",
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			got, err := r.cluster.UserGet(ctx, r.args[0])
			if err != nil {
				return err
			}
			return a.out.Print(got, usersTable(*got))
		}),
	}
}

func (a *app) userSet() *cli.Command {
	var rules ruleList
	return &cli.Command{
		Name: "set", Usage: "replace all rules of a user", ArgsUsage: "NAME",
		Description: `Waiting requests that the new rules forbid are cancelled. The user keeps existing locks, and
can release them.

  sudo lockctl user set ci --allow 'lock prod' --allow 'lock key:deploy'`,
		Flags: []cli.Flag{allowFlag(&rules), &cli.BoolFlag{Name: "none", Usage: "take all rules away"}},
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			if r.Bool("none") != (len(rules) == 0) {
				return exit.Usagef("%s: give --allow RULE for each rule that the user should have, or else --none",
					r.Command.HelpName)
			}
			if err := checkRules(r, rules); err != nil {
				return err
			}
			old := readUser(ctx, r)
			got, err := r.cluster.UserSet(ctx, r.args[0], rules...)
			if err == nil && old != nil {
				advice.SayLostRules(a.out, old, rules)
			}
			return a.printChange(got, err)
		}),
	}
}

func (a *app) printChange(got *api.Done, err error) error {
	if err != nil {
		return err
	}
	return a.out.PrintLines(got, got.Detail)
}

func (a *app) canCommand() *cli.Command {
	return &cli.Command{
		Name: "can", Usage: "say whether a user may do something, and by which rule", ArgsUsage: "USER VERB [NAME]",
		Description: `VERB is read, lock, break, or admin, which takes no NAME. The exit code is 1 if the answer is no.

  sudo lockctl can ci lock prod/x
  sudo lockctl can ci lock key:deploy`,
		Flags: []cli.Flag{keyFlag()},
		Action: a.request(2, 3, func(ctx context.Context, r *request) error {
			name := api.Name{Ref: strings.Join(r.args[2:], "")}
			if text, found := strings.CutPrefix(name.Ref, "key:"); r.Bool("key") {
				name = api.Name{Key: name.Ref}
			} else if found {
				name = api.Name{Key: text}
			}
			switch got, err := r.cluster.Can(ctx, r.args[0], r.args[1], name); {
			case err != nil:
				return err
			case got.Allowed:
				if u := readUser(ctx, r); u != nil && u.Token.Expired && !u.FormerToken {
					a.out.Say("warning: the token of %s expired at %s", u.Name, render.Time(u.Token.ExpiresAt))
				}
				return a.out.PrintLines(got, "yes: "+got.Rule)
			default:
				text := fmt.Sprintf("no: no rule allows it. %s has: %s", r.args[0], cmp.Or(strings.Join(got.Allow, "; "), "none"))
				return cmp.Or[error](a.out.PrintLines(got, text), exit.Silent(exit.Refused))
			}
		}),
	}
}

func (a *app) accessShow() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show whether the cluster needs tokens, who you are and what you may do", Description: "  lockctl access show",
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			return show(a, accessTable)(r.cluster.Access(ctx))
		}),
	}
}

func (a *app) accessClose() *cli.Command {
	return &cli.Command{
		Name: "close", Usage: "make an open cluster refuse requests without a token, permanently",
		Description: `It lists what clients without a token have, and the users who keep their access. Then it asks.

  sudo lockctl access close`,
		Flags: []cli.Flag{&cli.BoolFlag{Name: "yes", Usage: "do not ask"}},
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			if got, err := r.cluster.Access(ctx); err != nil || got.Closed {
				return a.printChange(&api.Done{Detail: "the cluster already requires authentication"}, err)
			}
			if err := a.showWhatCloses(ctx, r); err != nil {
				return err
			}
			if !r.Bool("yes") {
				if !a.line.CanAsk() {
					return exit.Usagef("there is no terminal to ask for confirmation: add --yes")
				}
				err := a.line.Confirm(r.Context.Context, "yes", "close the cluster", "nothing was changed")
				if err != nil {
					return err
				}
			}
			ctx, cancel := withTimeout(r.Context.Context, r.Context, 0) // the time to confirm does not count
			defer cancel()
			return a.printChange(r.cluster.AccessClose(ctx))
		}),
	}
}

// showWhatCloses lists what clients without a token have. It also lists the users, because any
// client of an open cluster could have added one.
func (a *app) showWhatCloses(ctx context.Context, r *request) error {
	var names []*locks.Entry
	sessions, err := r.cluster.SessionList(ctx, client.Page{Limit: maxLines})
	if err != nil {
		return err
	}
	more := sessions.Next
	for _, k := range []locks.Kind{locks.Key, locks.Reference} {
		got, next, _, err := k.List(ctx, r.cluster, client.Page{Limit: maxLines})
		if err != nil {
			return err
		}
		names, more = append(names, got...), more+next
	}
	users, err := r.cluster.UserList(ctx)
	if err = cmp.Or(err, a.readRest(ctx, r, names)); err != nil {
		return err
	}
	for _, n := range names {
		n.Holders = slices.DeleteFunc(n.Holders, func(h api.Hold) bool { return h.User != "" || locks.HasEnded(h) })
		n.Waiters = slices.DeleteFunc(n.Waiters, func(w api.Wait) bool { return w.User != "" })
	}
	sessions.Sessions = slices.DeleteFunc(sessions.Sessions, func(s api.SessionState) bool { return s.User != "" })
	show := func(t *render.Table, what, fate string) {
		if len(t.Rows) == 0 {
			a.out.Say("no %s", what)
			return
		}
		a.out.Say("these %s%s:", what, fate)
		err = cmp.Or(err, a.out.SayTable(t))
	}
	show(render.HoldsTable(names...), "holds or requests belong to nobody", ". Requests will end. Holds will end with their sessions, or stay until you break them")
	show(sessionsTable(sessions), "sessions belong to nobody", " and will expire")
	show(usersTable(users.Users...), "users will have access, besides root on the Unix socket of a node", "")
	if more != "" {
		a.out.Say("there may be more: lockctl has looked at the first %d of each", maxLines)
	}
	return err
}
