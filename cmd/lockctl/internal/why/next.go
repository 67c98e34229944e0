package why

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func step(command, effect string) advice.Step { return advice.Step{Command: command, Effect: effect} }

// Steps lists how to take the name and to learn more, and the advice on what is in the way.
func (e *Explanation) Steps() []advice.Step {
	switch take := e.runStep("", "take it"); {
	case e.isBlockedOnlyByRestore():
		return []advice.Step{step("lockctl status", "see whether grants have begun")}
	case e.isGroup():
		all := e.runStep("--select ", "get one of them")
		all = append(all, step(render.Command("resource list", e.Name), "see all"))
		return append(all, e.blockedResources().Steps()...)
	case e.InUseBelow > 0:
		return append(take, step(render.Command("list", e.Name+"/"), "see what is in use below it"))
	case e.State == "free":
		return take
	}
	watch := render.Command("watch", e.Name)
	if e.Name != path.Clean("/" + e.Name)[1:] { // only a key can be so
		watch = render.CommandForID("watch", e.Name, "--literal")
	}
	all := append(e.waitStep(),
		step(watch, "see when something happens to it"),
		step(render.Command("history "+e.Kind.Flag(), e.Name), "see how its last holds ended"))
	inTheWay := e.inTheWay()
	if len(e.Freezes) > 0 {
		through := advice.ThroughFlags(e.Freezes, inTheWay.Holds...)
		all = append(all, e.runStep(through+" --reason WHY ", "pass as a hotfix")...)
	}
	all = append(all, inTheWay.Steps()...)
	for _, h := range e.CoveredBy {
		var user []string
		if h.User != "" {
			user = []string{"--user", h.User}
		}
		if !locks.HasEnded(h.Hold) {
			all = append(all, step(render.CommandForID("runs show", h.RunID, user...), "see the tree lock that covers it"))
		}
	}
	for _, t := range render.Shown(e.Above) {
		all = append(all, step(render.Command("why", t.Ref), "see what "+t.RunID+" waits for"))
	}
	return all
}

func (e *Explanation) inTheWay() advice.InTheWay {
	w := advice.InTheWay{Freezes: e.Freezes, Name: e.Entry}
	for _, h := range render.Shown(e.Holders) {
		w.Holds = append(w.Holds, e.Kind.Named(e.Name, h))
	}
	w.Holds = append(w.Holds, render.Shown(e.CoveredBy)...)
	if len(e.Waiters) > 0 {
		w.Ahead = e.Waiters[0]
	}
	if queue := e.queue(); len(queue) > 1 {
		w.Behind = queue[len(queue)-1]
	}
	return w
}

func (e *Explanation) blockedResources() (w advice.InTheWay) {
	for _, x := range render.Shown(e.Resources.Resources) {
		if isBlocked(x) {
			w.Holds = append(w.Holds, x.Holders[0])
		}
	}
	return w
}

// waitStep is runStep for a name that is in use.
func (e *Explanation) waitStep() []advice.Step {
	flags, effect := "", fmt.Sprintf("wait for it, in place %d of the queue", e.WaiterCount+1)
	if e.Limit > 1 {
		flags += fmt.Sprintf("--limit %d ", e.Limit)
	}
	// Without its min-hold, a repeated job would leave the name free for one more attempt.
	if i := slices.IndexFunc(e.Holders, func(h api.Hold) bool { return !h.MinHoldUntil.IsZero() }); i >= 0 {
		flags += advice.MinHoldFlags(e.Holders[i]) + " "
		effect = "run the job once more, when the name is unblocked; that may be at " +
			render.Time(e.Holders[i].MinHoldUntil)
	}
	if e.HolderCount < int(e.Limit) && e.WaiterCount+len(e.Above)+len(e.CoveredBy)+len(e.Freezes) == 0 {
		effect = "take a free slot"
	}
	return e.runStep(flags, effect)
}

// runStep returns the step that runs a job under the name. "run" cannot name a key that looks like a flag.
func (e *Explanation) runStep(flags, effect string) []advice.Step {
	if e.Kind == locks.Key && strings.HasPrefix(e.Name, "-") {
		return []advice.Step{}
	}
	if e.Kind.RuleForNew(e.Name) != "" {
		flags += "--literal "
	}
	return []advice.Step{step("lockctl run "+e.Kind.Flag()+flags+render.PasteableRef(e.Name)+" -- CMD", effect)}
}
