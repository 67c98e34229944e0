package readmodel

import (
	"strconv"

	"lockd/api"
	"lockd/gate"
)

var (
	spanKinds = map[gate.SpanKind]api.SpanKind{
		gate.SpanJob: api.SpanJob, gate.SpanKept: api.SpanKept, gate.SpanHold: api.SpanHold,
		gate.SpanWait: api.SpanWait, gate.SpanFreeze: api.SpanFreeze,
	}
)

// timeline returns an api.Timeline or an *api.Problem.
func (t *tableReader) timeline(q *Query) any {
	now := gate.Wall(t.now.UnixMilli())
	ask := gate.SpanQuery{
		Name: q.name(), Scope: q.Scope, Since: q.Since, Until: q.Until, Before: q.Number, Reader: q.Caller.User,
		Most: q.Limit,
	}
	page := api.Timeline{CompleteSince: WallTime(t.view.SpansCompleteSince(ask, now)), Now: WallTime(now)}
	if q.Number == 0 {
		page.Ongoing, page.MoreOngoing = t.ongoing(ask)
	}
	spans, next := t.view.Spans(ask)
	for i := range spans {
		if i > 0 && t.isFull() {
			next = spans[i-1].Order
			break
		}
		page.Spans = append(page.Spans, t.span(&spans[i]))
	}
	if next != 0 {
		page.Next = strconv.FormatUint(next, 10)
	}
	return page
}

func (t *tableReader) ongoing(ask gate.SpanQuery) (list []api.Span, more bool) {
	ask.Most = maxOngoing
	spans, more := t.view.OngoingSpans(ask)
	for i := range spans {
		if t.isFull() {
			return list, true
		}
		list = append(list, t.span(&spans[i]))
	}
	return list, more
}

func (t *tableReader) span(x *gate.Span) api.Span {
	t.countBytes(x.Name.Text, x.Run, x.Reason, x.Failure, x.Client.Name, x.Client.Host)
	if x.By != nil {
		t.countBytes(x.By.Reason, x.By.Client.Name, x.By.Client.Host)
	}
	span := api.Span{
		Kind: spanKinds[x.Kind], User: x.User.Name(), RunID: x.Run, Token: x.Token, Mode: api.Mode(x.Mode.String()),
		Scope: scopeOf(x.Name, x.Scope), Reason: x.Reason, Client: clientOrNil(Client(&x.Client)),
		StartedAt: WallTime(x.At), WaitedMS: x.Waited.Milliseconds(), HeldMS: t.since(x.At), BuildNumber: x.BuildNumber,
		End: api.End(x.End.String()), Verdict: Verdict(x.Verdict), Failure: x.Failure, By: operator(x.By),
		Unblocked: x.IsUnblocking(),
	}
	span.Key, span.Ref = keyAndRef(x.Name)
	if x.Order != 0 {
		span.EndedAt = WallTime(x.EndedAt)
		span.HeldMS = max(0, int64(x.EndedAt-x.At))
	}
	switch x.Kind {
	case gate.SpanWait:
		span.WaitedMS, span.HeldMS = span.HeldMS, 0
	case gate.SpanFreeze:
		span.FreezeID, span.RunID = span.RunID, ""
	}
	return span
}
