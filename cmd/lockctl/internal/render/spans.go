package render

import (
	"cmp"

	"lockd/api"
)

// SpansTable shows the long history. Only scripts get the runs and the tokens, which would crowd out the reasons.
func SpansTable(spans []api.Span, forScripts bool) *Table {
	t := &Table{Columns: []string{
		"STARTED", "NAME", "WHAT", "WAITED", "HELD", "END", "WHO", "REASON", "DETAIL",
	}}
	if forScripts {
		t.Columns = append(t.Columns, "RUN", "TOKEN")
	}
	for _, x := range spans {
		waited, held := "", Span(x.HeldMS)
		if x.WaitedMS > 0 {
			waited = Span(x.WaitedMS)
		}
		if x.Kind == api.SpanWait {
			held = ""
		}
		cells := []any{
			Time(x.StartedAt), x.Key + x.Ref, spanKind(x), waited, held, spanEnd(x), spanOwner(x), x.Reason,
			spanDetail(x), x.RunID + x.FreezeID, Token(x.Token),
		}
		t.Add(cells[:len(t.Columns)]...)
		t.RewordIfUnblocked(x.Unblocked)
	}
	t.AddBuildNumbers(func(i int) uint64 { return spans[i].BuildNumber })
	return t
}

// NarrowSpansTable is SpansTable for a terminal that has room only for when, what, who and why.
func NarrowSpansTable(spans []api.Span) *Table {
	t := &Table{Columns: []string{"STARTED", "NAME", "WHAT", "FOR", "END", "WHO", "REASON"}}
	for _, x := range spans {
		length := x.HeldMS
		if x.Kind == api.SpanWait {
			length = x.WaitedMS
		}
		t.Add(x.StartedAt.Local().Format("Jan 02 15:04"), x.Key+x.Ref, x.Kind, Span(length), spanEnd(x),
			cmp.Or(x.User, hostOf(x.Client)), cmp.Or(x.Reason, spanDetail(x)))
		t.RewordIfUnblocked(x.Unblocked)
	}
	t.AddBuildNumbers(func(i int) uint64 { return spans[i].BuildNumber })
	return t
}

func hostOf(c *api.Client) string { return cmp.Or(c, new(api.Client)).Host }

func spanKind(x api.Span) string {
	kind := string(x.Kind)
	if x.Mode == api.Shared {
		kind += ",shared"
	}
	if x.Scope == api.Tree && x.Kind != api.SpanFreeze {
		kind += ",tree"
	}
	return kind
}

func spanEnd(x api.Span) string {
	switch {
	case x.EndedAt.IsZero():
		return "ongoing"
	case x.Kind == api.SpanWait:
		return "left"
	case x.End == api.WasReleased && x.Verdict != "":
		return string(x.Verdict)
	case x.End == api.WasReleased && x.Kind == api.SpanJob && x.Mode == api.Exclusive && x.Failure != "":
		return "cancelled" // it has ended with an error that does not count (rule 29)
	}
	return string(x.End)
}

func spanOwner(x api.Span) string {
	c := *cmp.Or(x.Client, new(api.Client))
	c.PID = 0 // the process is mostly gone
	return By(x.User, Client(c))
}

// spanDetail returns the failure, or who has ended the span and why.
func spanDetail(x api.Span) string {
	if x.By == nil {
		return x.Failure
	}
	text := "by " + cmp.Or(x.By.User, hostOf(x.By.Client), api.UserNobody)
	if x.By.Reason != "" {
		text += ": " + x.By.Reason
	}
	return text
}
