package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) whyCommand() *cli.Command {
	return &cli.Command{
		Name: "why", Usage: "explain why you do not get a lock: who holds it, who waits for whom, and what to do", ArgsUsage: "NAME",
		Description: `NAME is a reference, or with --key a concurrency key: the same text may be both. "why" looks
further than "get": at locks of a whole tree above a reference, at what the runs in the
way hold elsewhere and wait for themselves, and for runs that wait for each other. For a
run that waits for a pool, it shows who holds each reference of that pool.

  lockctl why prod/db
  lockctl why --key deploy
  lockctl why prod/db -o json | jq -r '.next[].command'`,
		Flags:        []cli.Flag{keyFlag(), staleFlag()},
		BashComplete: a.complete(completeKind),
		Action: a.request(1, 1, func(ctx context.Context, r *request) error {
			defer a.hintKinds(ctx, r, kindOf(r.Context))()
			e, err := explainName(ctx, r, kindOf(r.Context), r.args[0])
			if err != nil {
				return err
			}
			if a.out.Format == render.FormatTable {
				_, err := io.WriteString(a.out.Stdout, e.text(a.out.Screen))
				return err
			}
			return a.out.Print(e, render.NameTable(e.Entry))
		}),
	}
}

// maxRuns bounds the runs that one explanation looks at.
const maxRuns = 64

func whyOptions(c *cli.Context) []client.ReadOption {
	return append(readOptions(c), client.Most(locks.MaxRead))
}

// explanation is the JSON form of "why".
type explanation struct {
	*locks.Entry `json:"-"`

	// Either Key or Lock is the name as the API answers it.
	Key  *api.KeyState  `json:"key,omitempty"`
	Lock *api.LockState `json:"lock,omitempty"`
	// State is free, held, delayed (by a lock delay or min_hold), covered (by a tree lock above) or
	// queued (not held, but others wait before you).
	State string `json:"state"`
	// Above lists requests for a whole tree above the reference. New requests below
	// wait behind them.
	Above []treeRequest `json:"above"`
	// Runs lists the runs in the way, with all that they hold and wait for.
	Runs []*api.RunState `json:"runs"`
	// Pool lists the references of the pools for which the waiting requests wait.
	Pool []*api.LockState `json:"pool,omitempty"`
	// Circle lists runs that wait for each other, if any. The last one is the first again.
	Circle []string `json:"circle,omitempty"`
	// Next lists what you can do.
	Next []step `json:"next"`
}

type treeRequest struct {
	Ref   string `json:"ref"`
	User  string `json:"user,omitempty"`
	RunID string `json:"run_id"`
}

// step is a command to copy.
type step struct {
	Command string `json:"command"`
	Effect  string `json:"effect"`
}

func explainName(ctx context.Context, r *request, k locks.Kind, name string) (*explanation, error) {
	n, err := k.Get(ctx, r.cluster, name, whyOptions(r.Context)...)
	if err != nil {
		return nil, err
	}
	e := &explanation{Entry: n, Above: []treeRequest{}, Runs: []*api.RunState{}}
	switch answer := n.Answer.(type) {
	case *api.KeyState:
		e.Key = answer
	case *api.LockState:
		e.Lock = answer
		for _, w := range answer.WaitingAbove {
			if !w.Parked {
				e.Above = append(e.Above, treeRequest{Ref: w.Ref, User: w.User, RunID: w.RunID})
			}
		}
	}
	switch {
	case slices.ContainsFunc(n.Holders, func(h api.Hold) bool { return h.RunID != "" }):
		e.State = "held"
	case len(n.Holders) > 0:
		e.State = "delayed"
	case len(n.CoveredBy) > 0:
		e.State = "covered"
	case len(e.Above) > 0, slices.ContainsFunc(n.Waiters, func(w api.Wait) bool { return !w.Parked }):
		e.State = "queued"
	default:
		e.State = "free"
	}
	if err := e.findRuns(ctx, r); err != nil {
		return nil, err
	}
	if err := e.findPool(ctx, r); err != nil {
		return nil, err
	}
	e.Circle = findCircle(e.Runs)
	e.Next = e.steps()
	if e.State == "free" {
		return e, e.hintOtherKind(ctx, r)
	}
	return e, nil
}

// findRuns reads the runs that a new request would wait for, the runs that they wait
// for, and so on.
func (e *explanation) findRuns(ctx context.Context, r *request) error {
	var queue []runKey
	for _, h := range e.CoveringHolds() {
		queue = append(queue, runKey{h.User, h.RunID})
	}
	for _, w := range e.Waiters {
		queue = append(queue, runKey{w.User, w.RunID})
	}
	for _, t := range e.Above {
		queue = append(queue, runKey{t.User, t.RunID})
	}
	for ; len(queue) > 0 && len(e.Runs) < maxRuns; queue = queue[1:] {
		if queue[0].id == "" || e.run(queue[0]) != nil {
			continue
		}
		run, err := r.cluster.RunGet(ctx, queue[0].id, append(whyOptions(r.Context), client.OfUser(queue[0].user))...)
		if errors.Is(err, client.ErrUserNotFound) {
			continue // the hold has outlived its user
		}
		if err != nil {
			return err
		}
		e.Runs = append(e.Runs, run)
		if run.Request != nil {
			queue = append(queue, blockingRuns(run.Request.Blockers)...)
		}
	}
	return nil
}

func (e *explanation) run(id runKey) *api.RunState { return findRun(e.Runs, id) }

func findRun(runs []*api.RunState, id runKey) *api.RunState {
	for _, r := range runs {
		if (runKey{r.User, r.RunID}) == id {
			return r
		}
	}
	return nil
}

// findCircle finds runs that wait for each other. The cluster refuses a request that
// would deadlock, except when it is about a slot of a name with a limit, or about a pool.
func findCircle(runs []*api.RunState) (ids []string) {
	var visit func(path []runKey, visited map[runKey]bool) []runKey
	visit = func(path []runKey, visited map[runKey]bool) []runKey {
		run := findRun(runs, path[len(path)-1])
		if run == nil || run.Request == nil {
			return nil
		}
		for _, next := range blockingRuns(run.Request.Blockers) {
			if next == path[0] {
				return append(path, next)
			}
			if !visited[next] {
				visited[next] = true
				if found := visit(append(slices.Clone(path), next), visited); found != nil {
					return found
				}
			}
		}
		return nil
	}
	for _, r := range runs {
		if found := visit([]runKey{{r.User, r.RunID}}, make(map[runKey]bool)); found != nil {
			for _, run := range found {
				ids = append(ids, run.id)
			}
			return ids
		}
	}
	return nil
}

// steps lists what can be done.
func (e *explanation) steps() []step {
	name := e.Kind.Flag() + render.Pasteable(e.Name)
	if e.State == "free" {
		return []step{{"lockctl run " + name + " -- CMD", "take it"}}
	}
	all := []step{
		e.runStep(),
		{"lockctl watch " + render.Pasteable(e.Name), "see when something happens to it"},
		{"lockctl history " + name, "see how its last holds ended"},
	}
	for _, h := range render.Shown(e.Holders) {
		if h.RunID != "" {
			all = append(all, step{breakCommandLine(e.Entry, h, "WHY"), "take it away from " + h.RunID + ", if that is dead"})
		} else if !h.MinHoldUntil.IsZero() {
			all = append(all, step{breakCommandLine(e.Entry, h, "WHY"), "open it now"})
		}
	}
	if len(e.Waiters) > 0 && e.Waiters[0].Request != 0 {
		w := e.Waiters[0]
		all = append(all, step{removeCommandLine(e.Entry, w, "WHY"), "take " + w.RunID + " out of the queue"})
	}
	for _, h := range e.CoveredBy {
		if h.RunID != "" {
			command := "lockctl runs show " + render.Pasteable(h.RunID)
			if h.User != "" {
				command += " --user " + h.User
			}
			all = append(all, step{command, "see the tree lock that covers it"})
		}
	}
	for _, t := range render.Shown(e.Above) {
		all = append(all, step{"lockctl why " + render.Pasteable(t.Ref), "see what " + t.RunID + " waits for"})
	}
	return all
}

// runStep returns the step that takes a name which is in use.
func (e *explanation) runStep() step {
	command := "lockctl run " + e.Kind.Flag() + render.Pasteable(e.Name) + " -- CMD"
	if e.Kind == locks.Reference && e.Limit > 1 {
		command = fmt.Sprintf("lockctl run --limit %d %s -- CMD", e.Limit, render.Pasteable(e.Name))
		if e.HolderCount < int(e.Limit) && e.WaiterCount+len(e.Above)+len(e.CoveredBy) == 0 {
			return step{command, "take a free slot"}
		}
	}
	return step{command, fmt.Sprintf("wait for it, as number %d of the queue", e.WaiterCount+1)}
}

// hintOtherKind helps somebody who confuses keys and references.
func (e *explanation) hintOtherKind(ctx context.Context, r *request) error {
	other := locks.Key
	if e.Kind == locks.Key {
		other = locks.Reference
	}
	n, err := other.Get(ctx, r.cluster, e.Name, readOptions(r.Context)...)
	if errors.Is(err, client.ErrInvalidRequest) || errors.Is(err, client.ErrForbidden) {
		return nil // not every key is a valid reference, and a rule is for one kind
	}
	if err == nil && !n.Free() {
		e.Next = append(e.Next, step{"lockctl why " + other.Flag() + render.Pasteable(n.Name), "the " + string(other) + " of that name is in use"})
	}
	return err
}

// text explains the name to a person.
func (e *explanation) text(on render.Screen) string {
	var b strings.Builder
	b.WriteString(e.headline(on) + "\n")
	section := func(title string, lines []string) {
		if len(lines) > 0 {
			b.WriteString("\n" + on.Paint(render.Bold, title) + "\n")
			for _, l := range render.Shown(lines) {
				b.WriteString("  " + render.Printable(l) + "\n")
			}
			b.WriteString(moreText(len(lines)))
		}
	}
	for _, h := range render.Shown(e.Holders) {
		b.WriteString("\n")
		for _, fact := range e.facts(h) {
			if fact[1] != "" {
				fmt.Fprintf(&b, "  %-8s %s\n", fact[0], render.Printable(fact[1]))
			}
		}
	}
	b.WriteString(moreText(e.HolderCount))
	section("Above it", e.aboveLines())
	if len(e.Waiters) > 0 {
		b.WriteString("\n" + strings.Join(on.Lines(queueTable(render.Shown(e.Waiters))), ""))
		b.WriteString(moreText(e.WaiterCount))
	}
	section("Waiting for a pool", e.poolWaiterLines())
	section("In the pool", e.poolMemberLines())
	section("In the way elsewhere", e.elsewhereLines())
	if len(e.Circle) > 0 {
		section("Circle", []string{strings.Join(e.Circle, " -> ") + " wait for each other: none goes on until somebody else releases a lock"})
	}
	longest := 0
	for _, s := range e.Next {
		longest = max(longest, len(s.Command))
	}
	var next []string
	for _, s := range e.Next {
		next = append(next, fmt.Sprintf("%-*s  # %s", longest, s.Command, s.Effect))
	}
	section("Next", next)
	return b.String()
}

// moreText says how many of a list are not shown.
func moreText(count int) string {
	if count <= render.MaxShown {
		return ""
	}
	return fmt.Sprintf("  ... and %d more\n", count-render.MaxShown)
}

func (e *explanation) headline(on render.Screen) string {
	name := string(e.Kind) + " " + render.Name(e.Name)
	switch {
	case e.State == "free":
		return name + " is " + on.Paint(render.Green, "free")
	case e.State == "covered":
		return name + " is " + on.Paint(render.Yellow, "covered") + ": " + render.Printable(render.Run(e.CoveredBy[0].RunID)) + " holds a lock of a whole tree above it"
	case e.State == "delayed":
		return name + " is " + on.Paint(render.Yellow, "closed") + " " + render.Closed(e.Holders[0])
	case e.State == "queued" && len(e.Waiters) == 0:
		return name + " is not held, but run " + render.Printable(e.Above[0].RunID) + " " + on.Paint(render.Yellow, "waits for all of "+render.Printable(e.Above[0].Ref))
	case e.State == "queued":
		return name + " is not held, but " + on.Paint(render.Yellow, "others wait for it")
	case e.Kind == locks.Reference && e.Limit > 1:
		return fmt.Sprintf("%s is %s by %d of at most %d runs", name, on.Paint(render.Red, "held"), e.HolderCount, e.Limit)
	case len(e.Holders) == 1:
		return name + " is " + on.Paint(render.Red, "held") + " by " + render.Printable(render.Run(e.Holders[0].RunID))
	}
	return fmt.Sprintf("%s is %s by %d runs", name, on.Paint(render.Red, "held"), e.HolderCount)
}

// facts describes one hold.
func (e *explanation) facts(h api.Hold) [][2]string {
	pid, waits, left := "", "", "until its session "+h.Session+" ends"
	if h.Client.PID != 0 {
		pid = fmt.Sprint(h.Client.PID)
	}
	if run := e.run(runKey{h.User, h.RunID}); run != nil && run.Request != nil {
		waits = "itself for " + requestText(run.Request) + ", " + render.Behind(run.Request.Blockers)
	}
	switch {
	case h.ExpiresInMS != nil:
		left = render.Span(*h.ExpiresInMS) + " of its lease, unless its client renews it"
	case h.RunID == "":
		left = "closed " + render.Closed(h)
	case !h.EndsAt.IsZero():
		rest := max(time.Until(h.EndsAt), 0).Milliseconds()
		left = render.Span(rest) + ": it ends by itself at " + render.Time(h.EndsAt)
	case h.Session == "":
		left = "no end: it has no session and stays until it is released or broken"
	}
	heard := ""
	if h.LastHeardMS != nil {
		heard = render.Span(*h.LastHeardMS) + " ago"
	}
	return [][2]string{
		{"run", render.Run(h.RunID) + " (" + render.Mode(h) + ")"},
		{"user", h.User}, {"token", fmt.Sprint(h.Token)}, {"slot", render.Slot(h)}, {"limit", render.Limit(h.Limit)},
		{"host", h.Client.Host}, {"pid", pid}, {"program", h.Client.Name},
		{"since", h.AcquiredAt.Local().Format(time.DateTime) + " (" + render.Span(h.HeldMS) + " ago)"},
		{"reason", h.Reason}, {"heard", heard}, {"left", left}, {"waits", waits},
	}
}

// aboveLines describes tree locks above the reference, and requests for them.
func (e *explanation) aboveLines() []string {
	var lines []string
	for _, h := range e.CoveredBy {
		lines = append(lines, fmt.Sprintf("the whole tree (%s, token %d) is held by %s", render.Mode(h.Hold), h.Token, render.Hold(h.Hold)))
	}
	for _, t := range e.Above {
		lines = append(lines, fmt.Sprintf("run %s waits for all of %s: new requests wait behind it", t.RunID, t.Ref))
	}
	return lines
}

// elsewhereLines describes what the runs in the way hold elsewhere: below a reference
// whose tree is wanted, or what a holder waits for itself.
func (e *explanation) elsewhereLines() []string {
	var lines []string
	for _, run := range e.Runs {
		if run.Hidden {
			lines = append(lines, fmt.Sprintf("run %s also holds or wants names that you may not read", run.RunID))
		}
		holdsIt := slices.ContainsFunc(e.Holders, func(h api.Hold) bool { return h.User == run.User && h.RunID == run.RunID })
		for _, h := range run.Holds {
			name := h.Key + h.Ref
			told := name == e.Name || slices.ContainsFunc(e.CoveredBy, func(c api.NamedHold) bool { return c.Token == h.Token })
			if told || e.isInPool(h) || holdsIt && !strings.HasPrefix(name, e.Name+"/") {
				continue
			}
			lines = append(lines, fmt.Sprintf("run %s holds %s (%s) for %s, token %d", run.RunID, name, render.Mode(h.Hold), render.Span(h.HeldMS), h.Token))
		}
	}
	return lines
}
