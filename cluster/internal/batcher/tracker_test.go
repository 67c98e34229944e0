package batcher

import (
	"fmt"
	"strings"
	"testing"

	"lockd/fsm"
	"lockd/gate"
)

// entryOf returns an entry with these tags. The result of each command counts its place in the entry.
func entryOf(index, term uint64, tags ...Tag) *fsm.Applied {
	a := &fsm.Applied{Index: index, Term: term}
	for i, tag := range tags {
		a.Spans = AppendTag(a.Spans, tag)
		a.Outcomes = append(a.Outcomes, gate.Outcome{Result: gate.Result{Count: uint32(i)}})
	}
	return a
}

func TestTheLogSettlesABatch(t *testing.T) {
	fence := func(last Tag) *fsm.Applied { return &fsm.Applied{Index: 9, Term: 5, Spans: Fence(last)} }
	for name, x := range map[string]struct {
		happens func(*Tracker, *Batch)
		want    string // for each command the entry and the place in it
	}{
		"nothing of it, in the same term": {func(r *Tracker, b *Batch) {
			b.Doubt()
			r.Applied(entryOf(7, 5,
				Tag{}))
		}, ""},
		"all of it, and an answer may come": {func(r *Tracker, b *Batch) {
			r.Applied(entryOf(7, 5, b.Tag(0),
				b.Tag(1)))
		}, ""},
		"all of it, among others": {func(r *Tracker, b *Batch) {
			r.Applied(entryOf(7, 5, Tag{}, Tag{3, b.first}, b.Tag(-1), b.Tag(0)))
			r.Applied(entryOf(8, 5, b.Tag(1), b.Tag(2)))
			b.Doubt()
		}, "7.3 8.0"},
		"a part, then a later term": {func(r *Tracker, b *Batch) {
			r.Applied(entryOf(7, 5,
				b.Tag(1)))
			r.Applied(entryOf(8, 6))
		}, "no 7.0"},
		"a fence":                   {func(r *Tracker, b *Batch) { r.Applied(fence(b.Tag(1))) }, "no no"},
		"a fence of an earlier one": {func(r *Tracker, b *Batch) { r.Applied(fence(b.Tag(-1))) }, ""},
		"a fence of another node":   {func(r *Tracker, b *Batch) { r.Applied(fence(Tag{3, 99})) }, ""},
		"a snapshot": {func(r *Tracker, b *Batch) {
			r.Restored(5)
			r.Applied(entryOf(8, 5,
				b.Tag(1)))
			r.Applied(entryOf(9, 6))
		}, "? 8.0"},
		"forgotten": {func(r *Tracker, b *Batch) { b.Forget(); r.Applied(entryOf(8, 6)) }, ""},
	} {
		var got []string
		tracker := NewTracker()
		tracker.Track(5, 3, func(int, Outcome) {})
		x.happens(tracker, tracker.Track(5, 2, func(_ int, o Outcome) {
			switch {
			case o.Result != nil:
				got = append(got, fmt.Sprint(o.Index, ".", o.Result.Count))
			case o.Unknown:
				got = append(got, "?")
			default:
				got = append(got, "no")
			}
		}))
		if strings.Join(got, " ") != x.want {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
}
