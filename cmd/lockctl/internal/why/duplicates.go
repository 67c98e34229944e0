package why

import (
	"context"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/render"
)

// A duplicate is a request of a run that is at work in another process. It waits outside the queue (rule 32).

// queue returns the waiting requests without the duplicates.
func (e *Explanation) queue() []api.Wait {
	return slices.DeleteFunc(slices.Clone(e.Waiters), func(w api.Wait) bool { return w.SameRun })
}

func (e *Explanation) duplicateLines() (lines []string) {
	for _, w := range e.Waiters {
		if w.SameRun {
			lines = append(lines, fmt.Sprintf("request %d waits because run %s is at work elsewhere", w.Request, w.RunID))
		}
	}
	return lines
}

// duplicateNotice is the notice of the duplicate r of run.
func duplicateNotice(ctx context.Context, cluster *client.Client, run *api.RunState, r *api.RunRequest,
	names, note string,
) (text, situation string) {
	var lines []string
	nearby := func() []api.NamedHold { return holdsAround(ctx, cluster, r) }
	for _, h := range withHoldsInTheWay(run, r, nearby) {
		if name := subject(h, r); name != "" && h.Session != "" && len(lines) < maxBlockers {
			lines = append(lines, render.Conflict(name, []api.Hold{h.Hold}))
			situation += " " + render.Token(h.Token)
		}
	}
	if first := run.Request; first != nil {
		line := "it waits for " + render.Name(requestText(first))
		if who := render.Client(first.Client); who != "" {
			line += ", " + who
		}
		lines = append(lines, line)
	}
	lines = append(lines, advice.SameRunRemedy)
	return "waiting for " + names + ": the same run is at work elsewhere" + note + advice.Indented(lines),
		"duplicate" + situation
}
