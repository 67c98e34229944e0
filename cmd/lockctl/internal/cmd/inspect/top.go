package inspect

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

const (
	topEvery = time.Second
	topNames = 100
	// rateSpan is the least time over which a rate is measured.
	rateSpan = 5 * time.Second

	// These control sequences switch to the second screen, without cursor and line wrap, and back.
	enterScreen, leaveScreen          = "\x1b[?1049h\x1b[?25l\x1b[?7l", "\x1b[?7h\x1b[?25h\x1b[?1049l"
	cursorHome, eraseLine, eraseBelow = "\x1b[H", "\x1b[K", "\x1b[J"
)

// Top is "lockctl top".
func Top() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "top", Usage: "show the contended locks, the longest wait, rates and nodes, live", ArgsUsage: "[TEXT]",
		Description: `Choose a lock with the arrow keys, or j and k. Enter shows "why" for it, and q quits. With TEXT it
shows only locks that have it in their name, run, user, host or reason. Without a terminal it
prints once.

  lockctl top
  lockctl top prod | head`,
		Most: 1, TakesNames: true,
		Run: top,
	}
}

func top(_ context.Context, c *cmdutil.Call) error {
	first := readTop(c.Untimed, c, api.Name{})
	in, isFile := c.Stdin.(*os.File)
	switch {
	case first.err != nil:
		return first.err
	case c.Out.Format != render.FormatTable:
		return c.Out.Print(first, topTable(first.Overview))
	case c.Out.Screen.Width == 0 || !isFile || !term.IsTerminal(int(in.Fd())) || c.Env.Get("TERM") == "dumb":
		if err := c.Out.PrintLines(nil, append(first.header(), "")...); err != nil {
			return err
		}
		return c.Out.Print(first, topTable(first.Overview))
	}
	return runTop(c, in, &topScreen{topReading: first})
}

// topReading is all that "top" reads at one time.
type topReading struct {
	Status   *api.Status   `json:"status"`
	Activity *api.Activity `json:"activity"`
	Overview *api.Overview `json:"overview"`

	longest *api.Overview
	why     *why.Explanation
	err     error
}

// readTop also explains a name, unless that is zero.
func readTop(ctx context.Context, c *cmdutil.Call, explained api.Name) *topReading {
	ctx, cancel := context.WithTimeout(ctx, c.Link.Timeout)
	defer cancel()
	t, search := new(topReading), strings.Join(c.Args, "")
	var errs [5]error
	t.Status, errs[0] = c.Cluster.Status(ctx)
	t.Activity, errs[1] = c.Cluster.Activity(ctx)
	t.Overview, errs[2] = c.Cluster.Overview(ctx, search, api.ByContention, topNames)
	t.longest, errs[3] = c.Cluster.Overview(ctx, search, api.ByWait, 1)
	if explained != (api.Name{}) {
		k, name := locks.Split(explained)
		t.why, errs[4] = why.Explain(ctx, c.Cluster, k, name)
	}
	t.err = cmp.Or(errs[:]...)
	return t
}

func (t *topReading) header() []string {
	var nodes []string
	for _, m := range t.Status.Members {
		nodes = append(nodes, m.ID+" "+health.RoleText(m))
	}
	if t.Status.Leader == nil {
		nodes = append(nodes, "NO LEADER: the list may be out of date")
	}
	lines := []string{"Nodes: " + strings.Join(nodes, ", ")}
	if samples := t.Activity.Samples; len(samples) > 0 {
		now, before := samples[len(samples)-1], samples[0]
		for _, s := range samples {
			if now.At.Sub(s.At) >= rateSpan {
				before = s
			}
		}
		seconds := max(1, now.At.Sub(before.At).Seconds())
		lines = append(lines, fmt.Sprintf("Holds: %d   Waiting: %d   Sessions: %d   Grants: %.1f/s   Commands: %.1f/s",
			now.Holds, now.Waiting, now.Sessions, float64(now.Grants-before.Grants)/seconds,
			float64(now.Commands-before.Commands)/seconds))
	}
	longest := "none"
	if names := t.longest.Names; len(names) > 0 && names[0].Longest != nil {
		longest = fmt.Sprintf("%s, %s for %s", names[0].Longest.RunID, render.Span(names[0].Longest.WaitedMS),
			names[0].Key+names[0].Ref)
	}
	return append(lines, "Longest wait: "+longest)
}

func topTable(o *api.Overview) *render.Table {
	t := &render.Table{Columns: []string{"NAME", "KIND", "WAITING", "LONGEST", "RUN", "HELD", "CLIENT", "REASON"}}
	for _, n := range o.Names {
		k, name := locks.Split(n.Name)
		var longest, run, held string
		if n.Longest != nil {
			longest = render.Span(n.Longest.WaitedMS)
		}
		h := cmp.Or(n.Holder, new(api.Hold))
		if n.Holder != nil {
			run, held = render.Run(h.RunID), render.Span(h.HeldMS)
		}
		if n.HolderCount > 1 {
			run += fmt.Sprintf(" +%d", n.HolderCount-1)
		}
		t.Add(name, k, n.WaiterCount+n.WaitingBelow, longest, run, held, render.Client(h.Client), h.Reason)
		if n.Holder != nil {
			t.RewordIfBlocked(*h)
		}
	}
	return t
}
