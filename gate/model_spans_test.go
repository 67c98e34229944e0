package gate_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockd/gate"
)

// outcomeOf is rule 29 for a release of h that may say nothing about the work.
func outcomeOf(op gate.Release, h gate.Hold) *gate.Release {
	switch {
	case op.Claim != gate.NoClaim, h.Keep != nil && h.Session.IsZero():
	case h.UntilSuccess || h.KeepOnFailure != 0:
		op.Failure = "released without a claim of success"
	case !h.Session.IsZero(), unrepaired(h) != nil:
		op.Unfinished = true
	}
	return &op
}

// verdictOf is rule 29 for a release that names a session, or the zero one.
func (m *model) verdictOf(h gate.Hold, op *gate.Release, named gate.SessionID) gate.Verdict {
	if op.Unfinished || !m.getsVerdict(h) {
		return 0
	}
	if op.Failure != "" {
		return gate.Failed
	}
	if op.Claim == gate.ExplicitClaim || named == h.Session || m.session(h.Session).Private {
		return gate.Succeeded
	}
	return 0
}

func (m *model) getsVerdict(h gate.Hold) bool {
	kept := those(m.holds, func(x gate.Hold) bool { return x.Name == h.Name && isKeptFailure(x) })
	isRepair := h.Through != "" && kept != nil && h.Limit == 0
	return !h.Session.IsZero() && (h.Mode != gate.Shared || h.Limit != 0) && !isRepair
}

func (m *model) track(name gate.Name, failure string) {
	if _, isStored := m.resources[name.Text]; !isStored || name.Kind == gate.Key {
		return
	}
	x := m.tracks[name]
	switch m.verdict {
	case gate.Succeeded:
		x = gate.TrackRecord{Expect: x.Expect, ExpectedSince: x.ExpectedSince, SucceededAt: m.now}
	case gate.Failed:
		x.Failures++
		x.LastFailure = cmp.Or(failure, "its session expired")
		x.CancelledAt, x.Cancellation = 0, ""
	default:
		x.CancelledAt, x.Cancellation = max(m.now, 1), failure
	}
	m.tracks[name] = x
}

// expect returns how many expectations op has changed.
func (m *model) expect(op *gate.SetResource) uint32 {
	x := m.tracks[op.Name]
	if op.Remove {
		delete(m.tracks, op.Name)
	}
	if !op.SetsExpect || op.Expect == x.Expect {
		return 0
	}
	x.Expect, x.ExpectedSince = op.Expect, cmp.Or(x.ExpectedSince, m.now)
	if x.Expect == 0 {
		x.ExpectedSince = 0
	}
	m.tracks[op.Name] = x
	return 1
}

func (m *model) labelsAfter(op *gate.SetResource) gate.Labels {
	labels := maps.Collect(m.resources[op.Name.Text].All)
	maps.DeleteFunc(labels, func(key, _ string) bool { return !op.Merge || op.Unset.Has(key) })
	maps.Insert(labels, op.Labels.All)
	after, _ := gate.ParseLabels(labels)
	return after
}

func spanOfHold(h gate.Hold) gate.Span {
	kind := gate.SpanJob
	if h.Session.IsZero() {
		kind = map[bool]gate.SpanKind{true: gate.SpanHold, false: gate.SpanKept}[h.Keep == nil]
	}
	return gate.Span{
		Want: strength(h), Kind: kind, Run: h.Run, Token: h.Token, Reason: h.Reason, Client: clientOf(h.Client),
		At: h.At, Waited: h.Waited, BuildNumber: h.BuildNumber,
	}
}

func spansOfRequest(r gate.Request) (spans []gate.Span) {
	for _, w := range r.Wants {
		w.Mode = shownMode(w, r.Limit)
		spans = append(spans, gate.Span{
			Want: w, Kind: gate.SpanWait, Run: r.Run, Reason: r.Reason, Client: clientOf(r.Client), At: r.At,
			BuildNumber: r.BuildNumber,
		})
	}
	return spans
}

func spanOfFreeze(f gate.FreezeRecord) gate.Span {
	return gate.Span{
		Want: f.Covers(), Kind: gate.SpanFreeze, Run: f.ID, Reason: f.Reason, Client: f.Client, At: f.Window.Start,
	}
}

// archive is rule 30 with endless memory.
func (m *model) archive(end gate.End, failure string, spans ...gate.Span) {
	for _, x := range spans {
		x.EndedAt, x.End = m.now, end
		x.Verdict, x.Failure = m.verdict, failure
		m.spans = append(m.spans, x)
	}
}

// allSpans returns those that have ended and those that go on.
func (m *model) allSpans() []gate.Span {
	all := slices.Clone(m.spans)
	for _, h := range those(m.holds, func(h gate.Hold) bool { return h.Run != "" }) {
		all = append(all, spanOfHold(h))
	}
	for _, r := range m.listed() {
		all = append(all, spansOfRequest(r)...)
	}
	for _, f := range m.freezes {
		all = append(all, spanOfFreeze(f))
	}
	return all
}

func spansText(spans []gate.Span) string {
	var w lines
	for _, x := range spans {
		w.add("%v kind=%d run=%s token=%d %q %s@%s at=%d-%d waited=%v %v verdict=%d %q build=%d",
			x.Want, x.Kind, x.Run, x.Token, x.Reason,
			x.Client.Name, x.Client.Host, x.At, x.EndedAt, x.Waited, x.End, x.Verdict, x.Failure, x.BuildNumber)
	}
	return w.sorted()
}

// compareSpans compares all track records, and the long history of another name each time.
func (p *pair) compareSpans(v *gate.View) error {
	for _, name := range p.names {
		if got, want := v.BuildNumber(name), p.model.builds[name]; got != want {
			return differ("build number", fmt.Sprint(got), fmt.Sprint(want))
		}
		want := p.model.tracks[name]
		want.Name = name
		if got := v.TrackRecord(name); got != want {
			return differ("track record", fmt.Sprint(got), fmt.Sprint(want))
		}
	}
	if len(p.names) == 0 {
		return nil
	}
	turn := p.applied / p.thorough
	q := gate.SpanQuery{Name: p.names[turn/2%len(p.names)], Most: 1 << 20}
	if q.Name.Kind == gate.Reference {
		q.Scope = gate.Scope(turn % 2)
	}
	want := those(p.model.allSpans(), func(x gate.Span) bool {
		isBelow := q.Scope == gate.Tree && strings.HasPrefix(x.Name.Text, q.Name.Text+"/")
		isAbove := x.Scope == gate.Tree && strings.HasPrefix(q.Name.Text, x.Name.Text+"/")
		return x.Name.Kind == q.Name.Kind && (x.Name == q.Name || isBelow || isAbove)
	})
	ended, _ := v.Spans(q)
	ongoing, _ := v.OngoingSpans(q)
	if got, want := spansText(append(ongoing, ended...)), spansText(want); got != want {
		return differ(fmt.Sprint("spans of ", q.Name, " ", q.Scope), got, want)
	}
	return nil
}
