package gate

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"strings"
	"time"

	"lockd/gate/internal/cowtree"
)

// A TrackRecord says how the jobs on a resource have ended (rule 29). It is a record beside the Resource, so that
// the end of a job changes no index of labels.
type TrackRecord struct {
	Name Name
	// Expect is the longest time that may pass without a success, or zero. ExpectedSince is when it last
	// ceased to be zero.
	Expect        time.Duration
	ExpectedSince Wall
	// SucceededAt is the end of the last success, or zero.
	SucceededAt Wall
	// Failures counts the failures since then.
	Failures    uint32
	LastFailure string
	// CancelledAt is the end of the last job if that was neither a success nor a failure, and otherwise zero.
	// Cancellation is the text of its release.
	CancelledAt  Wall
	Cancellation string
}

// DueAt returns when the resource becomes overdue, or zero.
func (x TrackRecord) DueAt() Wall {
	if x.Expect == 0 {
		return 0
	}
	return cmp.Or(x.SucceededAt, x.ExpectedSince) + Wall(x.Expect.Milliseconds())
}

// IsOverdue reports whether a success was expected before now. A record that is dated in the future proves no
// recent success, so it is overdue, too. Only readers may ask that (rule 11).
func (x TrackRecord) IsOverdue(now Wall) bool {
	if x.Expect == 0 {
		return false
	}
	return now > x.DueAt() || cmp.Or(x.SucceededAt, x.ExpectedSince).IsImpossibleAt(now)
}

// IsFailing reports whether so many jobs have failed in a row that a person should look.
func (x TrackRecord) IsFailing() bool { return x.Failures >= FailingAfter }

var trackRecordOfText = &cowtree.Order[string, *TrackRecord]{
	Rank:    rankOfString,
	Compare: func(x *TrackRecord, text string) int { return strings.Compare(x.Name.Text, text) },
}

func hashTrackRecord(x *TrackRecord) uint64 {
	hash := hashStart.word(12).name(x.Name).word(uint64(x.Expect)).word(uint64(x.ExpectedSince)).
		word(uint64(x.SucceededAt)).word(uint64(x.Failures)).text(x.LastFailure)
	if x.CancelledAt != 0 {
		hash = hash.word(uint64(x.CancelledAt)).text(x.Cancellation)
	}
	return hash.sum()
}

func (s *state) trackRecord(n Name) TrackRecord {
	if x, found := s.trackRecords.Get(n.Text); found && n.Kind == Reference {
		return *x
	}
	return TrackRecord{Name: n}
}

// setTrackRecord replaces the record of a name. One that has only its name is not stored.
func (s *state) setTrackRecord(x TrackRecord) {
	if old, found := s.trackRecords.Delete(x.Name.Text); found {
		s.hash -= hashTrackRecord(old)
	}
	if x != (TrackRecord{Name: x.Name}) {
		s.trackRecords.Set(x.Name.Text, &x)
		s.hash += hashTrackRecord(&x)
	}
}

// track adds the end of a job to the record of its name, if that is a resource.
func (t *Table) track(n Name, verdict Verdict, failure string) {
	isTracked := t.has(cancellationsAreTracked) || verdict != 0 && t.has(jobsAreTracked)
	if !isTracked || t.resource(n) == nil {
		return
	}
	x := t.trackRecord(n)
	x.CancelledAt, x.Cancellation = 0, ""
	switch verdict {
	case Succeeded:
		x.SucceededAt = t.now
		x.Failures, x.LastFailure = 0, ""
	case Failed:
		x.Failures = min(x.Failures, math.MaxUint32-1) + 1
		x.LastFailure = cmp.Or(failure, expiryFailure)
	default:
		x.CancelledAt, x.Cancellation = max(t.now, 1), failure
	}
	t.setTrackRecord(x)
}

// expect sets the Expect of a resource. A new length does not begin the time anew.
func (t *Table) expect(n Name, length time.Duration) {
	x := t.trackRecord(n)
	switch {
	case length == 0:
		x.ExpectedSince = 0
	case x.Expect == 0:
		x.ExpectedSince = t.now
	}
	x.Expect = length
	t.setTrackRecord(x)
}

// TrackRecord returns the record of a resource. For any other name, it has only the name.
//
//go:noinline
func (v *View) TrackRecord(n Name) TrackRecord { return stateIn(v).trackRecord(n) }

// AllTrackRecords yields the records that have more than a name, by name. It ignores what the reader may read.
//
//go:noinline
func (v *View) AllTrackRecords() iter.Seq[*TrackRecord] { return stateIn(v).trackRecords.All }

// TrackRecord adds the record of a resource that was added before.
func (l *Loader) TrackRecord(x *TrackRecord) {
	if l.table.resource(x.Name) == nil {
		l.err = cmp.Or(l.err, fmt.Errorf("gate: a track record of %v, which is no resource", x.Name))
	}
	l.table.setTrackRecord(*x)
}
