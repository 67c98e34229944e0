package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/render"
)

// maxProblemsInLine keeps the line below the 1 KiB or so that some monitoring agents pass on.
const maxProblemsInLine = 5

// OverdueReport is the JSON form of "check --overdue". The zero value is ready for use.
type OverdueReport struct {
	Verdict
	// Expected counts the resources that have an expectation.
	Expected int `json:"expected"`
	Overdue  int `json:"overdue"`
	Failing  int `json:"failing"`
}

// Check judges the resources at and below refs. Pass the error on to Finish.
func (h *OverdueReport) Check(ctx context.Context, cluster *client.Client, refs []string) error {
	var overdue, failing []Problem
	seen := make(map[string]bool)
	for _, ref := range refs {
		resources, err := h.read(ctx, cluster, ref)
		if err != nil {
			return err
		}
		for _, x := range resources {
			if seen[x.Ref] {
				continue
			}
			seen[x.Ref] = true
			if x.Expect != 0 {
				h.Expected++
			}
			if why := whyOverdue(x.TrackRecord, time.Now()); why != "" {
				overdue = append(overdue, Problem{level: levelCritical, what: fmt.Sprintf(
					"%s %s (last success: %s)", x.Ref, why, cmp.Or(render.Time(x.SucceededAt), "never"))})
			}
			if x.Failing {
				failing = append(failing, Problem{level: levelWarning, what: fmt.Sprintf(
					"%s has failed %d times in a row (%.80s)", x.Ref, x.Failures, x.LastFailure)})
			}
		}
	}
	h.Overdue, h.Failing = len(overdue), len(failing)
	h.add(slices.Concat(overdue, failing)...)
	return nil
}

// whyOverdue returns "" if a resource is on time both by the cluster's clock and by now, the clock of this machine.
func whyOverdue(x api.TrackRecord, now time.Time) string {
	switch due := x.DueAt.Sub(now); {
	case x.Expect == 0:
		return ""
	case due > time.Duration(x.Expect)+ownClockSlack, x.Overdue && due > ownClockSlack:
		return "may be overdue: a clock is or was wrong"
	case x.Overdue:
		return "is overdue since " + render.Time(x.DueAt)
	case due < -ownClockSlack:
		return "is overdue by the clock of this machine since " + render.Time(x.DueAt)
	}
	return ""
}

// read returns the resources at and below ref. It adds a problem if none of them can become overdue.
func (h *OverdueReport) read(ctx context.Context, cluster *client.Client, ref string) ([]api.Resource, error) {
	list, err := cluster.ResourceList(ctx, ref, nil)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(list.Resources, func(x api.Resource) bool { return x.Expect != 0 }) {
		h.add(Problem{level: levelUnknown, what: "no success is expected at or below " + render.Name(ref) +
			", as far as you may read; set that with `lockctl resource set REF --expect DURATION`"})
	}
	return list.Resources, nil
}

// Finish is like Report.Finish.
func (h *OverdueReport) Finish(ctx context.Context, out *render.Printer, failure error) error {
	h.conclude(ctx, failure)
	text := strings.Join(h.Problems[:min(len(h.Problems), maxProblemsInLine)], "; ")
	if more := len(h.Problems) - maxProblemsInLine; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	figures := ""
	if failure == nil {
		figures = fmt.Sprintf(" | expected=%d overdue=%d;;0 failing=%d;0", h.Expected, h.Overdue, h.Failing)
	}
	return h.print(out, h, cmp.Or(text, fmt.Sprintf("0 of %d overdue", h.Expected)), figures)
}
