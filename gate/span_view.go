package gate

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"lockd/gate/internal/archive"
)

// A SpanQuery asks for the spans that cover a name.
type SpanQuery struct {
	// Name is a key or a reference. The scope Tree adds the references below it, or with an empty text all.
	Name  Name
	Scope Scope
	// Since leaves out what ended before it, and Until, unless it is zero, what was asked for after it.
	Since, Until Wall
	// Before, unless it is zero, leaves out the spans from that Order on.
	Before uint64
	// Reader is the user whose rules say which spans are visible.
	Reader User
	// Most bounds the spans. It must be positive.
	Most int
}

func (q *SpanQuery) selection() archive.Selection {
	isKey := q.Name.Kind == Key
	return archive.Selection{Name: q.Name.Text, IsKey: isKey, Below: q.Scope == Tree, Above: !isKey}
}

// wants judges a span at, below or above the query's name.
func (q *SpanQuery) wants(x *Span, policy Policy) bool {
	if isAbove := len(x.Name.Text) < len(q.Name.Text); isAbove && x.Scope == Node {
		return false
	}
	if q.Until != 0 && x.At-Wall(x.Waited.Milliseconds()) > q.Until {
		return false
	}
	return policy.Sees(q.Reader, x.Want)
}

// Spans returns the spans that have ended, the newest first. next is Before for the rest, or zero if there is none.
// A long search stops early, even if it has found nothing yet.
//
//go:noinline
func (v *View) Spans(q SpanQuery) (spans []Span, next uint64) {
	s := stateIn(v)
	accept := func(e archive.Entry) bool {
		x, _ := readSpanHead(q.Name.Kind, e)
		return q.wants(&x, s.policy)
	}
	entries, next := s.spans.Search(archive.Query{
		Selection: q.selection(), Before: cmp.Or(q.Before, math.MaxUint64), Since: int64(q.Since), Most: q.Most,
		Accept: accept,
	})
	for _, e := range entries {
		spans = append(spans, readSpan(q.Name.Kind, e))
	}
	return spans, next
}

// SpansCompleteSince returns the time after which Spans lacks nothing of the query's names. That is now for a
// restored table before its thaw.
//
//go:noinline
func (v *View) SpansCompleteSince(q SpanQuery, now Wall) Wall {
	s := stateIn(v)
	since := max(s.counters.HistorySince, Wall(s.spans.CutAt(q.selection())))
	if s.counters.IsFrozen() {
		since = now
	}
	return since
}

// OngoingSpans returns the freezes, then the holds, then the waiting requests. more says that there may be others.
//
//go:noinline
func (v *View) OngoingSpans(q SpanQuery) (spans []Span, more bool) {
	s, looks := stateIn(v), 0
	add := func(x Span) bool {
		isWanted := x.Run != "" && q.wants(&x, s.policy) // a blocked name has a hold without a run
		looks++
		if looks > maxOngoingLooks || isWanted && len(spans) == q.Most {
			more = true
		} else if isWanted {
			spans = append(spans, x)
		}
		return !more
	}
	addFreeze := func(f *FreezeRecord) bool { return add(f.span()) }
	addHold := func(h *Hold) bool { return add(h.span()) }
	addWait := func(x queueEntry) bool {
		w, _ := x.want(Name{q.Name.Kind, x.text})
		return add(x.span(w))
	}
	if q.Name.Text == "" {
		s.freezes.byName.All(addFreeze)
		s.holds[Reference].all(addHold)
		s.requests[Reference].all(addWait)
		return spans, more
	}
	w := Want{Name: q.Name, Scope: q.Scope}
	s.freezes.meeting(w, func(ref string) bool {
		s.freezes.on(ref)(addFreeze)
		return !more
	})
	s.holds[q.Name.Kind].conflicting(w, addHold)
	s.requests[q.Name.Kind].conflicting(w, addWait)
	s.requests[q.Name.Kind].nonBlockingIn(w, addWait)
	return spans, more
}

// withArchivedEndings fills up the endings of a name, which are the newest first, from the long history.
func (s *state) withArchivedEndings(n Name, endings []*Ending) []*Ending {
	isEnding := func(e archive.Entry) bool {
		x, _ := readSpanHead(n.Kind, e)
		return x.Token != 0
	}
	entries, _ := s.spans.Search(archive.Query{
		Selection: archive.Selection{Name: n.Text, IsKey: n.Kind == Key}, Before: math.MaxUint64, Most: MaxHistory,
		Accept: isEnding,
	})
	for _, e := range entries {
		x := readSpan(n.Kind, e)
		if !slices.ContainsFunc(endings, func(known *Ending) bool { return known.Token == x.Token }) {
			endings = append(endings, x.ending())
		}
	}
	return endings
}

func (x *Span) ending() *Ending {
	h := &Hold{
		Name: x.Name, Mode: x.Mode, Scope: x.Scope, User: x.User, Run: x.Run, Token: x.Token, At: x.At,
		Waited: x.Waited, Reason: x.Reason, Client: &x.Client, Attributes: Attributes{BuildNumber: x.BuildNumber},
	}
	return &Ending{Hold: h, End: x.End, EndedAt: x.EndedAt, By: x.By, Failure: x.Failure}
}

// HistorySize returns what TrimHistory can shorten: the memory of the long history, and the names whose last
// endings are kept. Names that ended well and badly are counted apart, and names is the larger count. Both results
// are zero below its level.
//
//go:noinline
func (v *View) HistorySize() (bytes, names int) {
	s := stateIn(v)
	if !s.has(spansAreArchived) {
		return 0, 0
	}
	for _, queue := range s.trimmedQueues() {
		names = max(names, s.evictionQueues[queue].Len())
	}
	return s.spans.Bytes(), names
}

// AllSpanChunks yields the long history for Loader.SpanChunk.
//
//go:noinline
func (v *View) AllSpanChunks() iter.Seq[*SpanChunk] {
	return func(yield func(*SpanChunk) bool) {
		stateIn(v).spans.Records(func(r archive.Record) bool { return yield((*SpanChunk)(&r)) })
	}
}
