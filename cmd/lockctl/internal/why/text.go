package why

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// Text explains the name to a person.
func (e *Explanation) Text(on render.Screen) string {
	var b strings.Builder
	b.WriteString(e.headline(on))
	if len(e.Freezes) > 0 && e.State != "frozen" {
		b.WriteString(", and " + on.Paint(render.Yellow, "frozen"))
	}
	if note := e.RestoreNote(); note != "" {
		b.WriteString("; " + note)
	}
	b.WriteString("\n" + e.lastTrouble())
	if e.Lock != nil && e.Lock.BuildNumber != 0 {
		fmt.Fprintf(&b, "The highest build number granted is %d; lower ones are refused.\n", e.Lock.BuildNumber)
	}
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
	section("Freezes", e.freezeLines())
	section("Above it", e.aboveLines())
	if e.Resources != nil {
		b.WriteString(Resources(e.Resources, render.MaxShown, on))
	}
	if len(e.Waiters) > 0 && (e.Resources == nil || slices.ContainsFunc(e.Waiters, func(w api.Wait) bool { return w.Any == 0 })) {
		b.WriteString("\n" + strings.Join(on.Lines(queueTable(render.Shown(e.Waiters))), ""))
		b.WriteString(moreText(e.WaiterCount))
	}
	if slots := advice.BlockedSlots(e.Entry, 0); slots != "" {
		section("Different limits", []string{slots})
	}
	section("The same run twice", e.duplicateLines())
	section("Ahead of the others", e.aheadLines())
	section("Waiting builds", e.buildLines())
	section("Waiting for a pool", e.poolWaiterLines())
	section("In the pool", e.poolMemberLines())
	section("In the way elsewhere", e.elsewhereLines())
	if len(e.Circle) > 0 {
		circle := strings.Join(e.Circle, " -> ") +
			" wait for each other: none can continue until another run releases a lock"
		section("Circle", []string{circle})
	}
	var next []string
	for _, s := range e.Next {
		next = append(next, s.Effect+":", "  "+s.Command) // as in render.Suggestion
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

func (e *Explanation) headline(on render.Screen) string {
	name := string(e.Kind) + " " + render.Name(e.Name)
	blocked := 0
	for _, h := range e.Holders {
		if locks.HasEnded(h) {
			blocked++
		}
	}
	switch {
	case e.isBlockedOnlyByRestore():
		return name + " is " + on.Paint(render.Yellow, "blocked")
	case e.isGroup():
		return "the resources below " + render.Name(e.Name) + ": " + Counts(e.Resources)
	case e.InUseBelow > 0:
		return fmt.Sprintf("%s is not held itself; references in use below it: %d", name, e.InUseBelow)
	case e.State == "free":
		return name + " is " + on.Paint(render.Green, "free")
	case e.State == "frozen":
		return name + " is " + on.Paint(render.Yellow, "frozen")
	case e.State == "covered" && locks.HasEnded(e.CoveredBy[0].Hold):
		return name + " is " + on.Paint(render.Yellow, "blocked") + " with the tree " + render.Name(e.CoveredBy[0].Ref) +
			", " + render.Blocked(e.CoveredBy[0].Hold)
	case e.State == "covered":
		return name + " is " + on.Paint(render.Yellow, "covered") + ": " +
			render.Printable(e.CoveredBy[0].RunID) + " holds a tree lock above it"
	case e.State == "delayed":
		return name + " is " + on.Paint(render.Yellow, "blocked") + " " + render.Blocked(e.Holders[0])
	case e.State == "queued" && len(e.Waiters) == 0:
		return name + " is not held, but run " + render.Printable(e.Above[0].RunID) + " " + on.Paint(render.Yellow, "waits for all of "+render.Printable(e.Above[0].Ref))
	case e.State == "queued":
		return name + " is not held, but " + on.Paint(render.Yellow, "others wait for it")
	case blocked > 0:
		return fmt.Sprintf("%s has %d of its slots %s, and %d %s", name,
			e.HolderCount-blocked, on.Paint(render.Red, "held"), blocked, on.Paint(render.Yellow, "blocked"))
	case e.Kind == locks.Reference && e.Limit > 1:
		return fmt.Sprintf("%s is %s by %d of at most %d runs",
			name, on.Paint(render.Red, "held"), e.HolderCount, e.Limit)
	case len(e.Holders) == 1:
		return name + " is " + on.Paint(render.Red, "held") + " by " + render.Printable(e.Holders[0].RunID)
	}
	return fmt.Sprintf("%s is %s by %d runs", name, on.Paint(render.Red, "held"), e.HolderCount)
}

// facts describes one hold.
func (e *Explanation) facts(h api.Hold) [][2]string {
	if locks.HasEnded(h) {
		return e.blockedFacts(h)
	}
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
	case !h.EndsAt.IsZero():
		rest := max(time.Until(h.EndsAt), 0).Milliseconds()
		left = render.Span(rest) + ": it expires at " + render.Time(h.EndsAt)
	case h.Session == "":
		left = "no expiry: it has no session and stays until it is released or broken"
	}
	heard := ""
	if h.LastHeardMS != nil {
		heard = render.Span(*h.LastHeardMS) + " ago"
	}
	return [][2]string{
		{"run", h.RunID + " (" + render.Mode(h) + ")"},
		{"user", h.User}, {"token", fmt.Sprint(h.Token)}, {"slot", render.Slot(h)}, {"limit", render.Limit(h.Limit)},
		{"host", h.Client.Host}, {"pid", pid}, {"program", h.Client.Name},
		{"since", h.AcquiredAt.Local().Format(time.DateTime) + " (" + render.Span(h.HeldMS) + " ago)"},
		{"reason", render.Reason(h)}, {"through", strings.Join(h.AllThrough(), ", ")}, {"inside", h.OuterRunID},
		{"build", render.Token(h.BuildNumber)}, {"kept", keptText(h)}, {"min-hold", minHoldText(h)},
		{"heard", heard}, {"left", left}, {"waits", waits},
	}
}

// minHoldText says for how long the name stays blocked after a hold.
func minHoldText(h api.Hold) string {
	switch {
	case h.MinHoldUntil.IsZero():
		return ""
	case h.UntilSuccess:
		return "a success blocks the name until " + render.Time(h.MinHoldUntil)
	}
	return "after its job, the name stays blocked until " + render.Time(h.MinHoldUntil)
}

// keptText says whether a hold outlasts its job.
func keptText(h api.Hold) string {
	switch {
	case h.Kept:
		return "its job has ended; its user can release it, and a retry with the same run id takes it over"
	case h.ToBeKept:
		return "when its job ends"
	case h.KeepOnFailure > 0:
		return "for " + time.Duration(h.KeepOnFailure).String() + " if its job fails"
	}
	return ""
}

// aheadLines says which requests stand before some that came earlier, and why.
func (e *Explanation) aheadLines() (lines []string) {
	if e.Lock != nil {
		for _, w := range e.Lock.WaitingAbove {
			if why := wentAhead(w.Attributes, w.PromotedBy, w.Reason); why != "" {
				lines = append(lines, fmt.Sprintf("run %s, for all of %s, %s", w.RunID, w.Ref, why))
			}
		}
	}
	queue := e.queue()
	for i, w := range queue {
		why := wentAhead(w.Attributes, w.PromotedBy, w.Reason)
		if why == "" && slices.ContainsFunc(queue[i:], func(x api.Wait) bool { return x.Request < w.Request }) {
			why = "came later, but others wait for what it holds"
			if w.OuterRunID != "" {
				why = "came later, but works for run " + w.OuterRunID
			}
		}
		if why != "" {
			lines = append(lines, "run "+w.RunID+" "+why)
		}
	}
	for _, h := range e.Holders {
		if h.First && !h.Kept && !locks.HasEnded(h) && len(e.Waiters) > 0 {
			lines = append(lines, "run "+h.RunID+", which holds it, went first")
		}
	}
	return lines
}

// buildLines describes the waiting requests that have a build number.
func (e *Explanation) buildLines() (lines []string) {
	for _, w := range e.Waiters {
		if w.BuildNumber == 0 {
			continue
		}
		line := fmt.Sprintf("run %s has build number %d", w.RunID, w.BuildNumber)
		if w.BuildNumber < e.Lock.BuildNumber {
			line += ", and will be refused when its turn comes"
		}
		lines = append(lines, line)
	}
	return lines
}

// aboveLines describes tree locks above the reference, and requests for them.
func (e *Explanation) aboveLines() []string {
	var lines []string
	for _, h := range e.CoveredBy {
		tree := fmt.Sprintf("the whole tree (%s, token %d)", render.Mode(h.Hold), h.Token)
		lines = append(lines, render.Conflict(tree, []api.Hold{h.Hold}))
		if last := e.lastRun(h.Hold); last != "" {
			lines = append(lines, "its last run: "+last)
		}
	}
	for _, t := range e.Above {
		lines = append(lines, fmt.Sprintf("run %s waits for all of %s: new requests wait behind it", t.RunID, t.Ref))
	}
	return lines
}

// elsewhereLines describes what the runs in the way hold elsewhere: below a reference
// whose tree is wanted, or what a holder waits for itself.
func (e *Explanation) elsewhereLines() []string {
	var lines []string
	for _, run := range e.Runs {
		if run.Hidden {
			lines = append(lines, fmt.Sprintf("run %s also holds or wants names that you may not read", run.RunID))
		}
		holdsIt := slices.ContainsFunc(e.Holders, func(h api.Hold) bool { return h.User == run.User && h.RunID == run.RunID })
		for _, h := range run.Holds {
			name := h.Key + h.Ref
			told := name == e.Name ||
				slices.ContainsFunc(e.CoveredBy, func(c api.NamedHold) bool { return c.Token == h.Token })
			if told || e.isInPool(h) || holdsIt && !strings.HasPrefix(name, e.Name+"/") {
				continue
			}
			lines = append(lines, fmt.Sprintf("run %s holds %s (%s) for %s, token %d", run.RunID, name, render.Mode(h.Hold), render.Span(h.HeldMS), h.Token))
		}
	}
	return lines
}

// queueTable lists the waiting requests of one name in their order.
func queueTable(waiters []api.Wait) *render.Table {
	t := &render.Table{Columns: []string{
		"QUEUE", "RUN", "MODE", "WAITS", "BEHIND", "CLIENT", "LIMIT", "POOL", "REQUEST",
	}}
	for _, w := range waiters {
		t.Add(w.Position, w.RunID, w.Mode, render.Span(w.WaitedMS),
			strings.TrimPrefix(render.WaitsBehind(w), "behind "), render.Client(w.Client),
			render.Limit(w.Limit), render.Pool(w), render.Token(w.Request))
	}
	return t
}

// requestText names what a request waits for, in a cell or a short line.
func requestText(r *api.RunRequest) string {
	text := render.Requested(r, " ")
	if r.Parked {
		text += " (parked)"
	}
	return text
}
