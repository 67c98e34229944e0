package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/chans"
)

// removalCheck is how often lockctl looks whether members have left.
const removalCheck = 100 * time.Millisecond

func (a *app) memberList() *cli.Command {
	command := a.localCommand(&cli.Command{
		Name: "list", Usage: "show who belongs to the cluster",
		Description: `A voter takes part in every decision. A follower has the log and no vote: it gets one when
the cluster needs it. Joining and leaving are temporary states. lockctl asks
the node on this machine or, if there is none, a node that LOCKD_ADDR or your credentials name.

  sudo lockctl member list`,
	}, 0, 0, func(ctx context.Context, r *request) error {
		return show(a, membersTable)(r.cluster.MemberList(ctx))
	})
	local := command.Action
	command.Action = func(c *cli.Context) error {
		if err := local(c); !errors.Is(err, errNeedsSocket) {
			return err
		}
		return a.request(0, 0, a.listMembersOfStatus)(c)
	}
	return command
}

// listMembersOfStatus is "member list" without a socket. Every client may read the status.
func (a *app) listMembersOfStatus(ctx context.Context, r *request) error {
	s, err := r.cluster.Status(ctx)
	if err != nil {
		return err
	}
	got := &api.MemberList{Members: []api.MemberEntry{}}
	for _, m := range s.Members {
		got.Members = append(got.Members, api.MemberEntry{
			Name: m.ID, ID: m.MemberID, State: m.State, Address: m.PeerAddr, Replaceable: m.Replaceable,
		})
	}
	slices.SortStableFunc(got.Members, func(a, b api.MemberEntry) int { return cmp.Compare(a.Name, b.Name) })
	if s.CatchingUp {
		health.CatchingUp(s).Say(a.out)
	}
	return a.out.Print(got, membersTable(got))
}

func (a *app) memberInvite() *cli.Command {
	return a.localCommand(&cli.Command{
		Name: "invite", Usage: "print a join command for a new machine", ArgsUsage: "NAME",
		Description: `Run the command on the new machine within an hour. It works once, and whoever has it can
join. The machine first follows the others, and votes when there are 3 or 5 of them.

  sudo lockctl member invite n4`,
	}, 1, 1, func(ctx context.Context, r *request) error {
		got, err := r.cluster.MemberInvite(ctx, r.args[0])
		if err != nil {
			return err
		}
		return a.printInvitation(got)
	})
}

func (a *app) memberReplace() *cli.Command {
	return a.localCommand(&cli.Command{
		Name: "replace", Usage: "print a join command for a machine that replaces a member", ArgsUsage: "NAME",
		Description: `Use it for a machine that is lost or being retired, and for one whose data directory is empty or
damaged. The member stays until the new machine has joined.

  sudo lockctl member replace n3`,
	}, 1, 1, func(ctx context.Context, r *request) error {
		got, err := r.cluster.MemberReplace(ctx, r.args[0])
		if err != nil {
			return err
		}
		isWell := func(m api.Member) bool { return m.ID == got.Name && m.IsReady() }
		if s, err := r.cluster.Status(ctx); err == nil && slices.ContainsFunc(s.Members, isWell) {
			a.out.Say("warning: %s is running and has its data. If you meant another member, do not use this line",
				got.Name)
		}
		defer a.out.Say("if the new machine has another address, clients need it: in LOCKD_ADDR, or in new credentials")
		return a.printInvitation(got)
	})
}

func (a *app) printInvitation(got *api.Invitation) error {
	a.out.Say("run this on the new machine before %s, and keep it secret until then:", got.ExpiresAt.Local().Format(time.TimeOnly))
	if a.out.Format == render.FormatJSON {
		return a.out.PrintJSON(got)
	}
	_, err := fmt.Fprintln(a.out.Stdout, got.Command)
	return err
}

func (a *app) memberRemove() *cli.Command {
	return a.localCommand(&cli.Command{
		Name: "remove", Usage: "remove members permanently", ArgsUsage: "NAME...",
		Description: `A cluster must have 1, 3 or 5 voters. So remove two at a time, or put a new machine in
the place of one: "lockctl member replace". lockctl waits until the members have left.

  sudo lockctl member remove n4 n5`,
	}, 1, -1, func(ctx context.Context, r *request) error {
		before, _ := r.cluster.Status(ctx) // afterwards this node may be gone; the advice does without it
		got, err := r.cluster.MemberRemove(ctx, r.args...)
		if err != nil {
			return err
		}
		if !haveLeft(ctx, r.cluster, r.args) {
			a.out.Say("%s", got.Detail)
		}
		t := &render.Table{Columns: []string{"RESULT", "NAME"}}
		for _, name := range r.args {
			t.Add("removed", name)
		}
		err = a.out.Print(got, t)
		a.out.Say("%s", advice.UpdateClients(before, r.args))
		a.out.Say("%s", advice.RotateKey(got.KeyFile))
		return err
	})
}

// haveLeft waits until the members have left. It returns false if it cannot tell.
func haveLeft(ctx context.Context, cluster *client.Client, names []string) bool {
	// A node that lags may not know yet that they leave.
	isNamed := func(m api.MemberEntry) bool { return slices.Contains(names, m.Name) || slices.Contains(names, m.ID) }
	for {
		got, err := cluster.MemberList(ctx)
		if err != nil { // perhaps this node was removed, too, and has ended
			return false
		}
		if !slices.ContainsFunc(got.Members, isNamed) {
			return true
		}
		if !chans.Sleep(ctx, removalCheck) {
			return false
		}
	}
}
