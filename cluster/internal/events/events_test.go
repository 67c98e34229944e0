package events

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/fsm"
	"lockd/gate"
)

func entry(index uint64, events int) *fsm.Applied {
	return &fsm.Applied{Index: index, Outcomes: []gate.Outcome{{Events: make([]gate.Event, events)}}}
}

func TestAShrunkLogKeepsFewerEvents(t *testing.T) {
	var l Log
	l.Shrink(fullBytes / 8)
	for i := range uint64(Kept) {
		l.Publish(entry(i+1, 1))
	}
	const lastDropped = Kept - Kept/8
	if _, err := l.Subscribe(EventID{lastDropped - 1, 1}); !errors.Is(err, ErrTooOld) {
		t.Errorf("a dropped event: %v", err)
	}
	if got, _, err := l.read(EventID{lastDropped, 1}, 0); err != nil || got[0].ID.Index != lastDropped+1 {
		t.Errorf("the oldest events: %v, %v", got, err)
	}
}

func TestASubscriptionCanBeLimitedToSomeKinds(t *testing.T) {
	var l Log
	some, err := l.Subscribe(EventID{}, gate.EventBroken, gate.EventMoved)
	if err != nil {
		t.Fatal(err)
	}
	const entries = 3 * MaxRead
	for i := range uint64(entries) {
		kind := gate.EventAcquired
		if i%MaxRead == MaxRead-1 || i == entries/2 {
			kind = gate.EventMoved
		}
		l.Publish(&fsm.Applied{Index: i + 1, Outcomes: []gate.Outcome{{Events: []gate.Event{{Kind: kind}}}}})
	}
	patient, stop := context.WithTimeout(t.Context(), 5*time.Second)
	defer stop()
	var read []uint64
	for len(read) < 4 {
		events, err := some.Next(patient)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			if read = append(read, e.ID.Index); e.Kind != gate.EventMoved {
				t.Errorf("event %+v", e)
			}
		}
	}
	if want := []uint64{MaxRead, entries/2 + 1, 2 * MaxRead, entries}; !slices.Equal(read, want) {
		t.Errorf("read %v, want %v", read, want)
	}
	l.Publish(entry(entries+1, 1))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if events, err := some.Next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("%v, %v after the last", events, err)
	}
}

func TestASlowSubscriberGetsErrTooOld(t *testing.T) {
	var l Log
	slow, err := l.Subscribe(EventID{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range uint64(Kept + 1) {
		l.Publish(entry(i+1, 1))
	}
	_, err = slow.Next(t.Context())
	wantError(t, err, ErrTooOld)
	_, err = l.Subscribe(EventID{Index: 0, Position: 1})
	wantError(t, err, ErrTooOld)
	oldest, err := l.Subscribe(EventID{Index: 1, Position: 1})
	if err != nil {
		t.Fatal(err)
	}
	for read := 0; read < Kept; {
		events, err := oldest.Next(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range events {
			read++
			if want := (EventID{Index: uint64(read + 1), Position: 1}); e.ID != want {
				t.Fatalf("event %v, want %v", e.ID, want)
			}
		}
	}
}

func TestEventsOfOneEntryAreNumberedAcrossItsCommands(t *testing.T) {
	var l Log
	s, _ := l.Subscribe(EventID{})
	l.Publish(&fsm.Applied{Index: 4, Outcomes: []gate.Outcome{{Events: make([]gate.Event, 2)}, {}, {Events: make([]gate.Event, 1)}}})
	events, err := s.Next(t.Context())
	if err != nil || len(events) != 3 {
		t.Fatalf("%d events, %v", len(events), err)
	}
	for i, e := range events {
		if want := (EventID{Index: 4, Position: uint32(i + 1)}); e.ID != want {
			t.Errorf("event %v, want %v", e.ID, want)
		}
	}
}

func TestEventsBeforeASnapshotAreTooOld(t *testing.T) {
	var l Log
	l.Publish(entry(4, 1))
	s, _ := l.Subscribe(EventID{})
	l.Restart(10)
	_, err := s.Next(t.Context())
	wantError(t, err, ErrTooOld)
	l.Publish(entry(11, 1))
	again, err := l.Subscribe(EventID{Index: 10, Position: 1})
	if again != nil {
		t.Error("resumed within a snapshot")
	}
	wantError(t, err, ErrTooOld)
}

func TestLongEventsAreDroppedEarlier(t *testing.T) {
	var l Log
	const size, events = BytesKept / 8, 10
	for i := range uint64(events) {
		l.Publish(&fsm.Applied{Index: i + 1, Outcomes: []gate.Outcome{{Events: []gate.Event{{Reason: strings.Repeat("r", size)}}}}})
	}
	_, err := l.Subscribe(EventID{Index: 1, Position: 1})
	wantError(t, err, ErrTooOld)
	s, err := l.Subscribe(EventID{Index: 2, Position: 1})
	if err != nil {
		t.Fatal(err)
	}
	if kept, err := s.Next(t.Context()); err != nil || len(kept) != 8 || kept[0].ID.Index != 3 {
		t.Errorf("%d events, %v", len(kept), err)
	}
}

func wantError(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error %v, want %v", err, want)
	}
}
