package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/chans"
)

// MemberList is "lockctl member list".
func MemberList() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "list", Usage: "show who belongs to the cluster",
		Description: `A voter takes part in every decision. A follower has the log and no vote: it gets one when
the cluster needs it. Joining and leaving are temporary states. lockctl asks
the node on this machine or, if there is none, a node that LOCKD_ADDR or your credentials name.

  sudo lockctl member list`,
		Reach: cmdutil.EitherWay,
		Run:   memberList,
	}
}

func memberList(_ context.Context, c *cmdutil.Call) error {
	err := c.RequestBySocket(func(call context.Context, c *cmdutil.Call) error {
		return cmdutil.Show(c, membersTable)(c.Cluster.MemberList(call))
	})
	if errors.Is(err, cmdutil.ErrNeedsSocket) {
		return c.Request(listMembersOfStatus)
	}
	return err
}

// listMembersOfStatus is "member list" without a socket. Every client may read the status.
func listMembersOfStatus(ctx context.Context, c *cmdutil.Call) error {
	s, err := c.Cluster.Status(ctx)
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
		health.CatchingUp(s).Say(c.Out)
	}
	return c.Out.Print(got, membersTable(got))
}

func membersTable(got *api.MemberList) *render.Table {
	t := &render.Table{Columns: []string{"NAME", "STATE", "PEERS", "ID", "REPLACEABLE"}}
	for _, m := range got.Members {
		replaceable := ""
		if m.Replaceable {
			replaceable = "yes"
		}
		t.Add(m.Name, m.State, m.Address, m.ID, replaceable)
	}
	return t
}

// MemberInvite is "lockctl member invite".
func MemberInvite() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "invite", Usage: "print a join command for a new machine", ArgsUsage: "NAME",
		Description: `Run the command on the new machine within an hour. It works once, and whoever has it can
join. The machine first follows the others, and votes when there are 3 or 5 of them.

  sudo lockctl member invite n4`,
		Least: 1, Most: 1, Reach: cmdutil.BySocket,
		Run: memberInvite,
	}
}

func memberInvite(ctx context.Context, c *cmdutil.Call) error {
	got, err := c.Cluster.MemberInvite(ctx, c.Args[0])
	if err != nil {
		return err
	}
	return printInvitation(c, got)
}

// MemberReplace is "lockctl member replace".
func MemberReplace() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "replace", Usage: "print a join command for a machine that replaces a member", ArgsUsage: "NAME",
		Description: `Use it for a machine that is lost or being retired, and for one whose data directory is empty or
damaged. The member stays until the new machine has joined.

  sudo lockctl member replace n3`,
		Least: 1, Most: 1, Reach: cmdutil.BySocket,
		Run: memberReplace,
	}
}

func memberReplace(ctx context.Context, c *cmdutil.Call) error {
	got, err := c.Cluster.MemberReplace(ctx, c.Args[0])
	if err != nil {
		return err
	}
	isWell := func(m api.Member) bool { return m.ID == got.Name && m.IsReady() }
	if s, err := c.Cluster.Status(ctx); err == nil && slices.ContainsFunc(s.Members, isWell) {
		c.Out.Say("warning: %s is running and has its data. If you meant another member, do not use this line",
			got.Name)
	}
	defer c.Out.Say("if the new machine has another address, clients need it: in LOCKD_ADDR, or in new credentials")
	return printInvitation(c, got)
}

func printInvitation(c *cmdutil.Call, got *api.Invitation) error {
	c.Out.Say("run this on the new machine before %s, and keep it secret until then:",
		got.ExpiresAt.Local().Format(time.TimeOnly))
	if c.Out.Format == render.FormatJSON {
		return c.Out.PrintJSON(got)
	}
	_, err := fmt.Fprintln(c.Out.Stdout, got.Command)
	return err
}

// MemberRemove is "lockctl member remove".
func MemberRemove() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "remove", Usage: "remove members permanently", ArgsUsage: "NAME...",
		Description: `A cluster must have 1, 3 or 5 voters. So remove two at a time, or put a new machine in
the place of one: "lockctl member replace". lockctl waits until the members have left.

  sudo lockctl member remove n4 n5`,
		Least: 1, Most: cmdutil.Many, Reach: cmdutil.BySocket,
		Run: memberRemove,
	}
}

func memberRemove(ctx context.Context, c *cmdutil.Call) error {
	before, _ := c.Cluster.Status(ctx) // afterwards this node may be gone; the advice does without it
	got, err := c.Cluster.MemberRemove(ctx, c.Args...)
	if err != nil {
		return err
	}
	if !haveLeft(ctx, c.Cluster, c.Args) {
		c.Out.Say("%s", got.Detail)
	}
	t := &render.Table{Columns: []string{"RESULT", "NAME"}}
	for _, name := range c.Args {
		t.Add("removed", name)
	}
	err = c.Out.Print(got, t)
	c.Out.Say("%s", advice.UpdateClients(before, c.Args))
	c.Out.Say("%s", advice.RotateKey(got.KeyFile))
	return err
}

// removalCheck is how often lockctl looks whether members have left.
const removalCheck = 100 * time.Millisecond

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
