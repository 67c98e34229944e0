package health

import (
	"context"
	"fmt"
	"strings"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

// A Verdict is what all reports of "check" have in common.
type Verdict struct {
	State    string   `json:"state"`
	Exit     int      `json:"exit"`
	Problems []string `json:"problems"`

	level level
}

// add keeps the worst level. What is critical stays so if something else is unknown.
func (h *Verdict) add(problems ...Problem) {
	for _, p := range problems {
		h.Problems = append(h.Problems, p.what)
		if h.level != levelCritical {
			h.level = max(h.level, p.level)
		}
	}
}

// conclude sets State and Exit. failure, if not nil, is why the check is incomplete.
func (h *Verdict) conclude(ctx context.Context, failure error) {
	if failure != nil {
		p := Problem{level: levelUnknown, what: failure.Error()}
		if exit.Code(ctx, failure) == exit.NoQuorum {
			p.level = levelCritical
		}
		h.add(p)
	}
	h.State, h.Exit = h.level.String(), int(h.level)
}

// print writes report as JSON, or one line in the format of Nagios plugins. It returns an error with the exit code
// unless that is 0. figures is empty, or a bar and what Nagios calls performance data.
func (h *Verdict) print(out *render.Printer, report any, text, figures string) (err error) {
	text = render.Printable(text)
	switch out.Format {
	case render.FormatJSON:
		err = out.PrintJSON(report)
	case render.FormatPlain:
		_, err = fmt.Fprintf(out.Stdout, "%s\t%s\n", h.State, text)
	default:
		state := out.Screen.Paint(render.Colours[strings.ToLower(h.State)], h.State)
		_, err = fmt.Fprintf(out.Stdout, "LOCKD %s: %s%s\n", state, strings.ReplaceAll(text, "|", "/"), figures)
	}
	if err != nil || h.Exit == 0 {
		return err
	}
	return exit.Silent(h.Exit)
}
