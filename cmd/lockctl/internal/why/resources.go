package why

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// findBelow reads the resources at and below a reference. If there are none and it is free, it counts what is in
// use below it.
func (e *Explanation) findBelow(ctx context.Context, r reader) error {
	list, err := r.cluster.ResourceList(ctx, e.Name, nil, r.options...)
	if err != nil {
		return err
	}
	if len(list.Resources) > 0 {
		e.Resources = list
		return nil
	}
	if e.State != "free" {
		return nil
	}
	below, err := r.cluster.LockList(ctx, client.Page{Prefix: e.Name + "/", Limit: locks.MaxRead}, r.options...)
	if err == nil {
		e.InUseBelow = len(below.Locks)
	}
	return err
}

// isGroup reports whether the name is of interest for the resources below it, and not held itself.
func (e *Explanation) isGroup() bool {
	return e.Resources != nil && e.Resources.Resources[0].Ref != e.Name &&
		len(e.Holders)+len(e.CoveredBy)+len(e.Freezes) == 0
}

// Counts says how many resources are in which state, and how many are overdue or failing.
func Counts(list *api.ResourceList) string {
	n := list.Counts
	blocked, overdue, failing := 0, 0, 0
	for _, x := range list.Resources {
		if isBlocked(x) {
			blocked++
		}
		if x.Overdue {
			overdue++
		}
		if x.Failing {
			failing++
		}
	}
	text := fmt.Sprintf("%d free, %d in use, ", n.Free, max(n.InUse-blocked, 0))
	if blocked > 0 {
		text += fmt.Sprintf("%d blocked, ", blocked)
	}
	text += fmt.Sprintf("%d out of service; %d waiting", n.OutOfService, list.WaiterCount)
	if overdue+failing > 0 {
		text += fmt.Sprintf("; %d overdue, %d failing", overdue, failing)
	}
	return text
}

// isBlocked reports whether a resource is in use only by holds that have ended.
func isBlocked(x api.Resource) bool {
	hasRun := func(h api.NamedHold) bool { return !locks.HasEnded(h.Hold) }
	return x.State == api.InUse && len(x.Holders) > 0 && !slices.ContainsFunc(x.Holders, hasRun)
}

// ResourceTable has a row for each resource.
func ResourceTable(resources []api.Resource) *render.Table {
	t := &render.Table{Columns: []string{
		"NAME", "STATE", "LABELS", "RUN", "CLIENT", "REASON", "USER", "PROBLEM", "SUCCEEDED", "FAILURES", "EXPECT",
	}}
	for _, x := range resources {
		run, h := "", api.NamedHold{}
		if len(x.Holders) > 0 {
			run, h = render.Run(x.Holders[0].RunID), x.Holders[0]
		}
		reason := render.Reason(h.Hold)
		if len(x.Freezes) > 0 {
			f := x.Freezes[0]
			reason = "frozen: " + f.Reason
			if run == "" {
				h.User, h.Client = f.User, f.Client
			}
		}
		succeeded, failures := render.Time(x.SucceededAt), ""
		if x.Failures > 0 {
			failures = fmt.Sprint(x.Failures)
		}
		if x.Failures > 0 || x.Expect != 0 {
			succeeded = cmp.Or(succeeded, "never")
		}
		t.Add(x.Ref, x.State, render.Labels(x.Labels), run, render.Client(h.Client), reason, h.User,
			render.Problem(x.TrackRecord), succeeded, failures, render.Expect(x.Expect))
		if len(x.Holders) > 0 {
			t.RewordIfBlocked(x.Holders[0].Hold)
		}
		if isBlocked(x) {
			t.Reword("STATE", render.BlockedInBrief(h.Hold))
		}
	}
	return t
}

// Resources shows the first most resources, and their one queue. A blank line stands before each of the two.
func Resources(list *api.ResourceList, most int, on render.Screen) (text string) {
	if len(list.Resources) > 0 {
		text = "\n" + strings.Join(on.Lines(ResourceTable(list.Resources[:min(most, len(list.Resources))])), "")
	}
	if more := len(list.Resources) - most; more > 0 {
		text += fmt.Sprintf("  ... and %d more\n", more)
	}
	queue := &render.Table{Columns: []string{"QUEUE", "RUN", "WANTS", "WAITS", "CLIENT", "REQUEST", "USER"}}
	for _, w := range render.Shown(list.Waiters) {
		queue.Add(w.Position, w.RunID, cmp.Or(render.Pool(w.Wait), w.Ref), render.Span(w.WaitedMS),
			render.Client(w.Client), w.Request, w.User)
	}
	if len(list.Waiters) > 0 {
		text += "\n" + strings.Join(on.Lines(queue), "") + moreText(list.WaiterCount)
	}
	return text
}
