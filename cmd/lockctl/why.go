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
			if a.output == outputTable {
				_, err := io.WriteString(a.stdout, e.text(a.screen))
				return err
			}
			return a.print(e, nameTable(e.nameState))
		}),
	}
}

const (
	// maxRuns bounds the runs that one explanation looks at.
	maxRuns = 64
	// maxRead bounds what it reads of each name and each run.
	maxRead = 100
	// maxShown bounds the lines of each section.
	maxShown = 20
)

func whyOptions(c *cli.Context) []client.ReadOption {
	return append(readOptions(c), client.Most(maxRead))
}

// explanation is the JSON form of "why".
type explanation struct {
	*nameState `json:"-"`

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

func explainName(ctx context.Context, r *request, k kind, name string) (*explanation, error) {
	n, err := k.get(ctx, r.cluster, name, whyOptions(r.Context)...)
	if err != nil {
		return nil, err
	}
	e := &explanation{nameState: n, Above: []treeRequest{}, Runs: []*api.RunState{}}
	switch answer := n.answer.(type) {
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
	case len(n.coveredBy) > 0:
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
	for _, h := range e.coveringHolds() {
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
	name := e.kind.flag() + pasteable(e.name)
	if e.State == "free" {
		return []step{{"lockctl run " + name + " -- CMD", "take it"}}
	}
	all := []step{
		e.runStep(),
		{"lockctl watch " + pasteable(e.name), "see when something happens to it"},
		{"lockctl history " + name, "see how its last holds ended"},
	}
	for _, h := range shown(e.Holders) {
		if h.RunID != "" {
			all = append(all, step{breakCommandLine(e.nameState, h, "WHY"), "take it away from " + h.RunID + ", if that is dead"})
		} else if !h.MinHoldUntil.IsZero() {
			all = append(all, step{breakCommandLine(e.nameState, h, "WHY"), "open it now"})
		}
	}
	if len(e.Waiters) > 0 && e.Waiters[0].Request != 0 {
		w := e.Waiters[0]
		all = append(all, step{removeCommandLine(e.nameState, w, "WHY"), "take " + w.RunID + " out of the queue"})
	}
	for _, h := range e.coveredBy {
		if h.RunID != "" {
			command := "lockctl runs show " + pasteable(h.RunID)
			if h.User != "" {
				command += " --user " + h.User
			}
			all = append(all, step{command, "see the tree lock that covers it"})
		}
	}
	for _, t := range shown(e.Above) {
		all = append(all, step{"lockctl why " + pasteable(t.Ref), "see what " + t.RunID + " waits for"})
	}
	return all
}

// runStep returns the step that takes a name which is in use.
func (e *explanation) runStep() step {
	command := "lockctl run " + e.kind.flag() + pasteable(e.name) + " -- CMD"
	if e.kind == reference && e.limit > 1 {
		command = fmt.Sprintf("lockctl run --limit %d %s -- CMD", e.limit, pasteable(e.name))
		if e.HolderCount < int(e.limit) && e.WaiterCount+len(e.Above)+len(e.coveredBy) == 0 {
			return step{command, "take a free slot"}
		}
	}
	return step{command, fmt.Sprintf("wait for it, as number %d of the queue", e.WaiterCount+1)}
}

// hintOtherKind helps somebody who confuses keys and references.
func (e *explanation) hintOtherKind(ctx context.Context, r *request) error {
	other := key
	if e.kind == key {
		other = reference
	}
	n, err := other.get(ctx, r.cluster, e.name, readOptions(r.Context)...)
	if errors.Is(err, client.ErrInvalidRequest) || errors.Is(err, client.ErrForbidden) {
		return nil // not every key is a valid reference, and a rule is for one kind
	}
	if err == nil && !n.free() {
		e.Next = append(e.Next, step{"lockctl why " + other.flag() + pasteable(n.name), "the " + string(other) + " of that name is in use"})
	}
	return err
}

// text explains the name to a person.
func (e *explanation) text(on screen) string {
	var b strings.Builder
	b.WriteString(e.headline(on) + "\n")
	section := func(title string, lines []string) {
		if len(lines) > 0 {
			b.WriteString("\n" + on.paint(bold, title) + "\n")
			for _, l := range shown(lines) {
				b.WriteString("  " + printable(l) + "\n")
			}
			b.WriteString(moreText(len(lines)))
		}
	}
	for _, h := range shown(e.Holders) {
		b.WriteString("\n")
		for _, fact := range e.facts(h) {
			if fact[1] != "" {
				fmt.Fprintf(&b, "  %-8s %s\n", fact[0], printable(fact[1]))
			}
		}
	}
	b.WriteString(moreText(e.HolderCount))
	section("Above it", e.aboveLines())
	if len(e.Waiters) > 0 {
		t := queueTable(shown(e.Waiters))
		widths := on.fit(t)
		b.WriteString("\n" + on.line(nil, t.columns, widths))
		for _, cells := range t.rows {
			b.WriteString(on.line(t.columns, cells, widths))
		}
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

// shown returns the part of a list that is shown to a person.
func shown[T any](list []T) []T { return list[:min(len(list), maxShown)] }

// moreText says how many of a list are not shown.
func moreText(count int) string {
	if count <= maxShown {
		return ""
	}
	return fmt.Sprintf("  ... and %d more\n", count-maxShown)
}

func (e *explanation) headline(on screen) string {
	name := string(e.kind) + " " + readableName(e.name)
	switch {
	case e.State == "free":
		return name + " is " + on.paint(green, "free")
	case e.State == "covered":
		return name + " is " + on.paint(yellow, "covered") + ": " + printable(runText(e.coveredBy[0].RunID)) + " holds a lock of a whole tree above it"
	case e.State == "delayed":
		return name + " is " + on.paint(yellow, "closed") + " " + closedText(e.Holders[0])
	case e.State == "queued" && len(e.Waiters) == 0:
		return name + " is not held, but run " + printable(e.Above[0].RunID) + " " + on.paint(yellow, "waits for all of "+printable(e.Above[0].Ref))
	case e.State == "queued":
		return name + " is not held, but " + on.paint(yellow, "others wait for it")
	case e.kind == reference && e.limit > 1:
		return fmt.Sprintf("%s is %s by %d of at most %d runs", name, on.paint(red, "held"), e.HolderCount, e.limit)
	case len(e.Holders) == 1:
		return name + " is " + on.paint(red, "held") + " by " + printable(runText(e.Holders[0].RunID))
	}
	return fmt.Sprintf("%s is %s by %d runs", name, on.paint(red, "held"), e.HolderCount)
}

// facts describes one hold.
func (e *explanation) facts(h api.Hold) [][2]string {
	pid, waits, left := "", "", "until its session "+h.Session+" ends"
	if h.Client.PID != 0 {
		pid = fmt.Sprint(h.Client.PID)
	}
	if run := e.run(runKey{h.User, h.RunID}); run != nil && run.Request != nil {
		waits = "itself for " + requestText(run.Request) + ", " + behindText(run.Request.Blockers)
	}
	switch {
	case h.ExpiresInMS != nil:
		left = span(*h.ExpiresInMS) + " of its lease, unless its client renews it"
	case h.RunID == "":
		left = "closed " + closedText(h)
	case !h.EndsAt.IsZero():
		rest := max(time.Until(h.EndsAt), 0).Milliseconds()
		left = span(rest) + ": it ends by itself at " + timeText(h.EndsAt)
	case h.Session == "":
		left = "no end: it has no session and stays until it is released or broken"
	}
	heard := ""
	if h.LastHeardMS != nil {
		heard = span(*h.LastHeardMS) + " ago"
	}
	return [][2]string{
		{"run", runText(h.RunID) + " (" + modeText(h) + ")"},
		{"user", h.User}, {"token", fmt.Sprint(h.Token)}, {"slot", slotText(h)}, {"limit", limitText(h.Limit)},
		{"host", h.Client.Host}, {"pid", pid}, {"program", h.Client.Name},
		{"since", h.AcquiredAt.Local().Format(time.DateTime) + " (" + span(h.HeldMS) + " ago)"},
		{"reason", h.Reason}, {"heard", heard}, {"left", left}, {"waits", waits},
	}
}

// aboveLines describes tree locks above the reference, and requests for them.
func (e *explanation) aboveLines() []string {
	var lines []string
	for _, h := range e.coveredBy {
		lines = append(lines, fmt.Sprintf("the whole tree (%s, token %d) is held by %s", modeText(h.Hold), h.Token, holdText(h.Hold)))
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
			told := name == e.name || slices.ContainsFunc(e.coveredBy, func(c api.NamedHold) bool { return c.Token == h.Token })
			if told || e.isInPool(h) || holdsIt && !strings.HasPrefix(name, e.name+"/") {
				continue
			}
			lines = append(lines, fmt.Sprintf("run %s holds %s (%s) for %s, token %d", run.RunID, name, modeText(h.Hold), span(h.HeldMS), h.Token))
		}
	}
	return lines
}
