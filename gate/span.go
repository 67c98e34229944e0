package gate

import (
	"cmp"
	"fmt"
	"time"

	"lockd/gate/internal/archive"
)

// The long history (rule 30) is for readers alone. What decides grants, and what the next holder is told, is in
// history.go.

// SpanKind says what took place during a Span.
type SpanKind uint8

// The numbers are in snapshots.
const (
	// SpanJob is a hold in a session, SpanKept one that has outlasted its job, and SpanHold any other.
	SpanJob  SpanKind = 1
	SpanKept SpanKind = 2
	SpanHold SpanKind = 3
	// SpanWait is a request without a grant.
	SpanWait SpanKind = 4
	// SpanFreeze is a freeze.
	SpanFreeze SpanKind = 5
)

// A Span is a time in which a name was held, waited for or frozen.
type Span struct {
	Want
	Kind SpanKind
	User User
	// Run is the id of a freeze, too. Token is zero unless the span is a whole hold.
	Run    string
	Token  uint64
	Reason string
	// Client has no Address.
	Client Client
	// At is the beginning of the span. Waited is how long the request of a hold waited before it.
	At     Wall
	Waited time.Duration
	// BuildNumber is that of the hold or request, or zero.
	BuildNumber uint64

	// All fields below are zero while the span goes on. Order counts the spans that have ended.
	Order   uint64
	EndedAt Wall
	// End is zero for a SpanWait.
	End     End
	Verdict Verdict
	Failure string
	// By is nil unless a person has broken or lifted the hold, or removed the request or the freeze.
	By *Breaker
}

func withoutAddress(c *Client) Client {
	if c == nil {
		return Client{}
	}
	return Client{Name: c.Name, Host: c.Host, PID: c.PID}
}

func (h *Hold) span() Span {
	x := Span{
		Want: h.strength(), Kind: SpanHold, User: h.User, Run: h.Run, Token: h.Token, Reason: h.Reason,
		Client: withoutAddress(h.Client), At: h.At, Waited: h.Waited, BuildNumber: h.BuildNumber,
	}
	switch {
	case h.IsKept():
		x.Kind = SpanKept
	case !h.Session.IsZero():
		x.Kind = SpanJob
	}
	return x
}

func (r *Request) span(w Want) Span {
	return Span{
		Want: w, Kind: SpanWait, User: r.Caller.User, Run: r.Run, Reason: r.Reason, Client: withoutAddress(r.Client),
		At: r.At, BuildNumber: r.BuildNumber,
	}
}

func (f *FreezeRecord) span() Span {
	return Span{
		Want: f.Covers(), Kind: SpanFreeze, User: f.User, Run: f.ID, Reason: f.Reason,
		Client: withoutAddress(&f.Client), At: f.Window.Start,
	}
}

func (t *Table) archiveHold(e *Ending, verdict Verdict) {
	x := e.span()
	x.End, x.By = e.End, e.By
	x.Verdict, x.Failure = verdict, e.Failure
	t.archiveSpan(&x)
}

// archiveDowngrade records a hold as it was before it got weaker. Its token goes on.
func (t *Table) archiveDowngrade(h *Hold) {
	x := h.span()
	x.Token, x.End = 0, EndReplaced
	t.archiveSpan(&x)
}

// archiveBrokenWindow records that an operator has opened the name of a hold that has ended before.
func (t *Table) archiveBrokenWindow(h *Hold, by *Breaker) {
	x := h.span()
	x.Kind, x.Token = SpanKept, 0
	x.End, x.By = EndBroken, by
	t.archiveSpan(&x)
}

// IsUnblocking reports whether the span is from archiveBrokenWindow. Nothing has held the name for all of it.
func (x *Span) IsUnblocking() bool { return x.Kind == SpanKept && x.Token == 0 && x.End == EndBroken }

// archiveWait records a request that leaves the queue without a grant. by may be nil.
func (t *Table) archiveWait(r *Request, by *Breaker) {
	for _, w := range r.Wants {
		x := r.span(w)
		x.By = by
		t.archiveSpan(&x)
	}
}

func (t *Table) archiveFreeze(f *FreezeRecord, end End) {
	x := f.span()
	x.End = end
	if end == EndReleased {
		x.By = &Breaker{Caller: t.caller}
	}
	t.archiveSpan(&x)
}

// archiveSpan records a span that ends now.
func (t *Table) archiveSpan(x *Span) {
	if !t.has(spansAreArchived) {
		return
	}
	x.EndedAt = t.now
	t.spanBuffer = x.appendBody(t.spanBuffer[:0])
	t.spans.Add(x.Name.Text, x.Name.Kind == Key, int64(t.now), t.spanBuffer)
}

// TrimHistory shortens both histories for a node with little memory, until View.HistorySize returns at most Bytes
// and Names. Only admins may send it.
type TrimHistory struct{ Bytes, Names uint32 }

func (*TrimHistory) isOp() {}

func (t *Table) trimHistory(op *TrimHistory) {
	t.spans.Trim(int(min(op.Bytes, MaxSpanBytes)))
	for _, queue := range t.trimmedQueues() {
		for t.evictionQueues[queue].Len() > int(min(op.Names, MaxHistories)) {
			t.dropOldestHistory(queue)
		}
	}
}

// trimmedQueues returns the indexes of the eviction queues that TrimHistory shortens.
func (s *state) trimmedQueues() []int {
	if s.has(badEndingsAreTrimmed) {
		return []int{endedWell, endedBadly}
	}
	return []int{endedWell}
}

// beginHistory notes that spans which have ended before now may be missing.
func (t *Table) beginHistory() {
	if t.has(spansAreArchived) {
		t.counters.HistorySince = t.now
	}
}

// hasBuildNumber is a bit in the first number of an encoded span.
const hasBuildNumber = 1 << 10

// appendBody encodes all but the name, the order and the time of the end. Snapshots contain these bytes.
func (x *Span) appendBody(b []byte) []byte {
	small := uint64(x.Kind) | uint64(x.Mode)<<3 | uint64(x.Scope)<<4 | uint64(x.End)<<5 | uint64(x.Verdict)<<8
	if x.BuildNumber != 0 {
		small |= hasBuildNumber
	}
	b = archive.AppendNumber(b, small)
	b = archive.AppendNumber(b, uint64(x.EndedAt-x.At))
	b = archive.AppendNumber(b, uint64(x.Waited.Milliseconds()))
	b = archive.AppendNumber(b, x.Token)
	if x.BuildNumber != 0 {
		b = archive.AppendNumber(b, x.BuildNumber)
	}
	b = archive.AppendText(b, x.User)
	b = archive.AppendText(b, x.Run)
	b = archive.AppendText(b, x.Reason)
	b = archive.AppendText(b, x.Failure)
	b = appendClient(b, &x.Client)
	if x.By == nil {
		return b
	}
	b = archive.AppendText(b, x.By.Reason)
	b = archive.AppendText(b, x.By.Caller.User)
	b = archive.AppendText(b, x.By.Caller.Address)
	return appendClient(b, &x.By.Client)
}

func appendClient(b []byte, c *Client) []byte {
	b = archive.AppendText(b, c.Name)
	b = archive.AppendText(b, c.Host)
	return archive.AppendNumber(b, uint64(c.PID))
}

// readSpanHead decodes what a search looks at, and returns a reader for the rest.
func readSpanHead(kind Kind, e archive.Entry) (Span, archive.Reader) {
	r := archive.Reader{Rest: e.Body}
	small, length := r.Number(), Wall(r.Number())
	waited := time.Duration(r.Number()) * time.Millisecond
	token := r.Number()
	var build uint64
	if small&hasBuildNumber != 0 {
		build = r.Number()
	}
	return Span{
		Want: Want{Name: Name{kind, string(e.Name)}, Mode: Mode(small >> 3 & 1), Scope: Scope(small >> 4 & 1)},
		Kind: SpanKind(small & 7), End: End(small >> 5 & 7), Verdict: Verdict(small >> 8 & 3),
		Order: e.Order, At: Wall(e.At) - length, EndedAt: Wall(e.At), Waited: waited, Token: token, BuildNumber: build,
	}, r
}

func readSpan(kind Kind, e archive.Entry) Span {
	x, r := readSpanHead(kind, e)
	x.User = User(r.Text())
	x.Run = r.Text()
	x.Reason = r.Text()
	x.Failure = r.Text()
	x.Client = readClient(&r)
	if len(r.Rest) > 0 {
		x.By = &Breaker{Reason: r.Text()}
		x.By.Caller = Caller{User: User(r.Text()), Address: r.Text()}
		x.By.Client = readClient(&r)
	}
	return x
}

func readClient(r *archive.Reader) Client {
	return Client{Name: r.Text(), Host: r.Text(), PID: uint32(r.Number())}
}

// A SpanChunk is a part of the long history, as a snapshot stores it. Only the table can read its Data.
type SpanChunk archive.Record

// SpanChunk adds the next of View.AllSpanChunks.
func (l *Loader) SpanChunk(x *SpanChunk) {
	if err := l.table.spans.Load(archive.Record(*x)); err != nil {
		l.err = cmp.Or(l.err, fmt.Errorf("gate: the long history: %w", err))
	}
}
