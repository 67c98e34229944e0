package batcher

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockd/cluster/internal/env"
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

// tagOf returns the tag of the nth command, which may be outside the batch.
func tagOf(b *Batch, nth int) Tag { return Tag{b.tracker.origin, b.first + uint64(nth)} }

// tracked returns a batch of size commands for term 5.
func tracked(tracker *Tracker, size int, done func(int, Result)) *Batch {
	b := new(Batch)
	for i := range size {
		b.Proposals = append(b.Proposals, &Proposal{Nth: i, Done: done})
	}
	tracker.Track(b, 5)
	return b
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
			r.Applied(entryOf(7, 5, tagOf(b, 0),
				tagOf(b, 1)))
		}, ""},
		"all of it, among others": {func(r *Tracker, b *Batch) {
			r.Applied(entryOf(7, 5, Tag{}, Tag{3, b.first}, tagOf(b, -1), tagOf(b, 0)))
			r.Applied(entryOf(8, 5, tagOf(b, 1), tagOf(b, 2)))
			b.Doubt()
		}, "7.3 8.0"},
		"a part, then a later term": {func(r *Tracker, b *Batch) {
			r.Applied(entryOf(7, 5,
				tagOf(b, 1)))
			r.Applied(entryOf(8, 6))
		}, "no 7.0"},
		"a fence":                   {func(r *Tracker, b *Batch) { r.Applied(fence(tagOf(b, 1))) }, "no no"},
		"a fence of an earlier one": {func(r *Tracker, b *Batch) { r.Applied(fence(tagOf(b, -1))) }, ""},
		"a fence of another node":   {func(r *Tracker, b *Batch) { r.Applied(fence(Tag{3, 99})) }, ""},
		"a snapshot": {func(r *Tracker, b *Batch) {
			r.Restored(5)
			r.Applied(entryOf(8, 5,
				tagOf(b, 1)))
			r.Applied(entryOf(9, 6))
		}, "? 8.0"},
		"forgotten": {func(r *Tracker, b *Batch) { b.Forget(); r.Applied(entryOf(8, 6)) }, ""},
	} {
		got := make([]string, 2)
		tracker := NewTracker()
		tracked(tracker, 3, func(int, Result) {})
		x.happens(tracker, tracked(tracker, 2, func(nth int, a Result) {
			switch {
			case a.Err == nil:
				got[nth] += fmt.Sprint(a.Index, ".", a.Result.Count)
			case errors.Is(a.Err, env.ErrOutcomeUnknown):
				got[nth] += "?"
			case errors.Is(a.Err, env.ErrNotInLog):
				got[nth] += "no"
			default:
				t.Errorf("%s: %v", name, a.Err)
			}
		}))
		if strings.TrimSpace(strings.Join(got, " ")) != x.want {
			t.Errorf("%s: %q, want %q", name, got, x.want)
		}
	}
}
