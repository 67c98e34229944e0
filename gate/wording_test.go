package gate_test

import (
	"fmt"
	"slices"
	"strings"

	"lockd/gate"
)

// commandText writes a command as a scenario file does. Sessions are named by
// their number.
func commandText(cmd *gate.Command) string {
	var w lines
	switch op := cmd.Op.(type) {
	case *gate.Acquire:
		w.acquire(op)
	case *gate.Release:
		w.add("release %s", op.Run)
		for _, give := range op.Gives {
			w.add("%s", nameWord(give.Name)+tokenWord(give.Token))
		}
		w.some("withdraw", op.Withdraw)
		w.some("close", op.Close)
		w.some("failure", op.Failure)
		w.some("no_keep", op.NoKeep)
		w.some("unfinished", op.Unfinished)
		w.some("claim", [...]string{gate.ExplicitClaim: "success", gate.NoClaim: "none"}[op.Claim])
	case *gate.SetResource:
		w.add("resource %s labels=%s", op.Name, pairsText(op.Labels))
		w.some("remove", op.Remove)
		w.some("merge", op.Merge)
		w.some("expect", op.Expect)
	case *gate.SetFreeze:
		w.add("freeze %s id=%s", op.Name, op.ID)
		w.some("for", op.For)
	case *gate.Unfreeze:
		w.add("unfreeze %s", op.Name)
		w.some("id", op.ID)
		w.some("all", op.All)
	case *gate.ResetBuildNumber:
		w.add("reset %s", op.Name)
	case *gate.Promote:
		w.add("promote %s request=%d", nameWord(op.Name), op.Request)
	case *gate.Downgrade:
		w.add("downgrade %s %s", op.Run, wantsWords([]gate.Want{{Name: op.Name, Mode: op.Mode, Scope: op.Scope}}))
		w.some("token", op.Token)
	case *gate.Break:
		w.add("break %s", nameWord(op.Name)+tokenWord(op.Token))
		w.some("request", op.Request)
		w.some("lift", op.Lift)
	case *gate.OpenSession:
		w.add("open ttl=%v", op.TTL)
		w.some("delay", op.LockDelay)
	case *gate.CloseSession:
		w.add("close s%d", cmd.Session.Number)
		return strings.Join(w, " ")
	case *gate.ReleaseRun:
		w.add("release-run %s", op.Run)
	case *gate.StartTerm:
		w.add("term %d", op.Term)
	case *gate.Expire:
		w.add("expire term=%d", op.Term)
		w.each("s", op.Sessions)
		w.each("#", op.Requests)
		w.each("@", op.Delays)
		w.each("~", op.Windows)
	}
	if !cmd.Session.IsZero() {
		w.add("session=s%d", cmd.Session.Number)
	}
	w.some("client", cmd.ClientID)
	w.some("seq", cmd.Seq)
	w.some("acked", cmd.Acked)
	if len(cmd.Done) > 0 {
		w.add("done=%s", strings.Trim(strings.ReplaceAll(fmt.Sprint(cmd.Done), " ", ","), "[]"))
	}
	return strings.Join(w, " ")
}

func (w *lines) acquire(op *gate.Acquire) {
	w.add("acquire %s %s", op.Run, wantsWords(op.Wants))
	w.some("limit", op.Limit)
	w.some("any", op.Any)
	if op.Select != "" {
		w.add("where=%s", strings.Join(op.Select.Conditions(), ","))
	}
	w.some("hold_for", op.HoldFor)
	w.some("first", op.First)
	w.some("through", strings.Join(slices.Collect(op.AllThrough), ","))
	w.some("build", op.BuildNumber)
	w.some("outer", op.Outer)
	w.some("until_success", op.UntilSuccess)
	w.some("keep_on_failure", op.KeepOnFailure)
	w.some("extend", op.Extend)
	w.some("persistent", op.Persistent)
	w.some("wait", op.Wait)
	w.some("ttl", op.TTL)
	w.some("min_hold", op.MinHold)
	w.some("latest", op.Latest)
	w.some("resume", op.Resume)
}

// some writes word=value unless the value is its type's zero.
func (w *lines) some(word string, value any) {
	if text := fmt.Sprint(value); text != "" && text != "0" && text != "0s" && text != "false" {
		w.add("%s=%s", word, text)
	}
}

func (w *lines) each(mark string, numbers []uint64) {
	for _, n := range numbers {
		w.add("%s%d", mark, n)
	}
}

func nameWord(name gate.Name) string {
	if name.Kind == gate.Key {
		return "key=" + name.Text
	}
	return name.Text
}

func tokenWord(token uint64) string {
	if token == 0 {
		return ""
	}
	return fmt.Sprintf("@%d", token)
}

func wantsWords(wants []gate.Want) string {
	var words []string
	for _, w := range wants {
		word := nameWord(w.Name)
		if w.Mode == gate.Shared {
			word += ":shared"
		}
		if w.Scope == gate.Tree {
			word += ":tree"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

var codeWords = [...]string{
	gate.Acquired: "acquired", gate.Queued: "queued", gate.Occupied: "occupied", gate.Released: "released",
	gate.NotHeld: "not_held", gate.Deadlock: "deadlock", gate.AlreadyWaiting: "already_waiting",
	gate.LimitMismatch: "limit_mismatch", gate.StaleRequest: "stale_request", gate.SeqReused: "seq_reused",
	gate.Overloaded: "overloaded", gate.SessionNotFound: "session_not_found", gate.NotWeaker: "not_weaker",
	gate.Downgraded: "downgraded", gate.Broken: "broken", gate.SessionOpened: "opened",
	gate.SessionClosed: "closed", gate.RunReleased: "released", gate.TermStarted: "started", gate.Expired: "expired",
	gate.Superseded: "superseded", gate.Promoted: "promoted", gate.Done: "done", gate.NoMatch: "no_match",
	gate.FreezeSet: "frozen", gate.Unfrozen: "unfrozen", gate.SeveralFreezes: "several_freezes",
	gate.BuildNumberReset: "reset",
}

// resultText writes what a scenario says of a result.
func resultText(r gate.Result) string {
	var w lines
	w.add("%s", codeWords[r.Code])
	switch r.Code {
	case gate.Acquired, gate.Downgraded, gate.Released, gate.Broken:
		if r.Code == gate.Broken {
			w.add("%s", runWord(r.Run))
		}
		for _, g := range r.Grants {
			w.add("%s", grantText(g))
		}
		if r.Code == gate.Acquired && r.Limit > 1 && r.Grants[0].Name.Kind == gate.Key {
			w.add("limit=%d slot=%d", r.Limit, r.Grants[0].Slot)
		}
		if r.Reentrant {
			w.add("reentrant")
		}
		if r.Kept {
			w.add("kept")
		}
	case gate.Queued, gate.Promoted:
		w.add("position=%d of %d", r.Position, r.Waiting)
	case gate.Occupied:
		if r.Removed {
			w.add("removed: %s", r.Reason)
			break
		}
		if r.Withdrawn {
			w.add("withdrawn")
			break
		}
		for _, c := range r.Conflicts {
			w.add("%s", conflictText(c))
		}
	case gate.NotHeld:
		for _, name := range r.Missing {
			w.add("%s", nameWord(name))
		}
	case gate.Unfrozen, gate.SeveralFreezes:
		for _, f := range r.Freezes {
			w.add("%s", f.ID)
		}
	case gate.NoMatch:
		w.add("%d match, values [%s]", r.Count, pairsText(r.Values))
	case gate.Superseded:
		w.add("%s", strings.TrimSpace("by "+r.SupersededBy))
		w.some("build", r.BuildNumber)
	case gate.BuildNumberReset:
		w.some("build", r.BuildNumber)
	case gate.Deadlock:
		w.add("%s", strings.Join(r.Cycle, ">"))
	case gate.LimitMismatch:
		w.add("limit=%d", r.Limit)
	case gate.SessionClosed, gate.RunReleased, gate.Expired, gate.Done:
		w.add("%d", r.Count)
	}
	if r.SameRun {
		w.add("same_run")
	}
	return strings.Join(w, " ")
}

func grantText(g gate.Grant) string {
	text := nameWord(g.Name)
	if g.Token == 0 {
		return text + " (request)"
	}
	if g.Name.Kind == gate.Reference && g.Mode == gate.Shared {
		text += ":shared"
	}
	if g.Scope == gate.Tree {
		text += ":tree"
	}
	text += tokenWord(g.Token)
	if g.Limit > 0 {
		text += fmt.Sprintf(" (slot %d of %d)", g.Slot, g.Limit)
	}
	if g.HoldFor > 0 {
		text += fmt.Sprintf(" (for %v)", g.HoldFor)
	}
	if g.Labels != "" {
		text += " (" + pairsText(g.Labels) + ")"
	}
	if g.Previous != nil {
		text += fmt.Sprintf(" (previous %s %v)", g.Previous.Run, g.Previous.End)
	}
	if g.Failed != nil {
		text += fmt.Sprintf(" (previous %s failed: %s)", g.Failed.Run, g.Failed.Failure)
	}
	return text
}

func conflictText(c gate.Conflict) string {
	var runs []string
	for _, h := range c.Holders {
		runs = append(runs, runWord(h.Run))
	}
	text := nameWord(c.Name)
	if len(runs) > 0 {
		text += " by " + strings.Join(runs, ",")
	}
	for _, f := range c.Freezes {
		text += " frozen=" + f.Name.Text
	}
	if c.Waiting > 0 {
		text += fmt.Sprintf(" waiting=%d", c.Waiting)
	}
	return text
}

// runWord writes a run, or what stands for a hold of no run.
func runWord(run string) string {
	if run == "" {
		return "(closed)"
	}
	return run
}

func pairsText(l gate.Labels) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(string(l), " ", "+")), ",")
}

func labelsOf(pairs ...string) gate.Labels {
	labels := make(map[string]string)
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		labels[key] = value
	}
	parsed, err := gate.ParseLabels(labels)
	if err != nil {
		panic(err)
	}
	return parsed
}

func selectorOf(conditions ...string) gate.Selector {
	selector, err := gate.ParseSelector(conditions)
	if err != nil {
		panic(err)
	}
	return selector
}

// commaList splits a list of a scenario, in whose items "+" stands for a space.
func commaList(text string) []string {
	return strings.FieldsFunc(strings.ReplaceAll(text, "+", " "), func(r rune) bool { return r == ',' })
}
