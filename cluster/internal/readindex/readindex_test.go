package readindex

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func at(s int) time.Time { return time.Unix(int64(s), 0) }

// fixture is a Confirmer with a clock that the test moves.
type fixture struct {
	*Confirmer
	now  time.Time
	lost chan struct{}
}

func newFixture(voters ...raft.ServerID) *fixture {
	f := &fixture{now: at(100), lost: make(chan struct{})}
	f.Confirmer = New(Config{
		Self: "n1", Voters: func() []raft.ServerID { return voters }, Clock: func() time.Time { return f.now },
		Heartbeat: func() {}, Lost: f.lost,
	})
	return f
}

func TestAQuorumOfVotersConfirmsLeadership(t *testing.T) {
	type acceptance struct {
		voter raft.ServerID
		sent  time.Time
	}
	three := []raft.ServerID{"n1", "n2", "n3"}
	five := []raft.ServerID{"n1", "n2", "n3", "n4", "n5"}
	for _, x := range []struct {
		name     string
		voters   []raft.ServerID
		accepted []acceptance
		want     time.Time
	}{
		{"no answers", three, nil, time.Time{}},
		{"one of two others", three, []acceptance{{"n2", at(10)}}, at(10)},
		{"the later of two others", three, []acceptance{{"n2", at(10)}, {"n3", at(12)}}, at(12)},
		{"a late answer to an older message", three, []acceptance{{"n2", at(10)}, {"n2", at(8)}}, at(10)},
		{"a non-voter does not count", three, []acceptance{{"n9", at(10)}}, time.Time{}},
		{"one of four others is no quorum", five, []acceptance{{"n2", at(10)}}, time.Time{}},
		{"two of four others", five, []acceptance{{"n2", at(10)}, {"n3", at(12)}}, at(10)},
		{"the second latest of four others", five, []acceptance{{"n2", at(10)}, {"n3", at(12)}, {"n4", at(14)}}, at(12)},
		{"a leader that is no voter", []raft.ServerID{"n2", "n3", "n4"}, []acceptance{{"n2", at(10)}, {"n3", at(12)}}, at(10)},
		{"a cluster of one", []raft.ServerID{"n1"}, nil, at(100)},
	} {
		t.Run(x.name, func(t *testing.T) {
			f := newFixture(x.voters...)
			for _, a := range x.accepted {
				f.Accepted(a.voter, a.sent)
			}
			if got := f.ConfirmedUntil(); !got.Equal(x.want) {
				t.Errorf("confirmed until %v, want %v", got, x.want)
			}
		})
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (f *fixture) mustWait(t *testing.T) <-chan struct{} {
	t.Helper()
	confirmed, err := f.wait(10)
	if err != nil || confirmed == nil {
		t.Fatalf("wait returned %v, %v", confirmed, err)
	}
	return confirmed
}

func TestAnswerToAMessageSentBeforeTheReadDoesNotConfirmIt(t *testing.T) {
	f := newFixture("n1", "n2", "n3")
	before := f.now.Add(-time.Nanosecond)
	confirmed := f.mustWait(t)
	f.now = f.now.Add(time.Second)
	f.Accepted("n2", before)
	f.Accepted("n3", before)
	if isClosed(confirmed) {
		t.Fatal("confirmed by answers to older messages")
	}
	f.Accepted("n2", before.Add(time.Microsecond))
	if !isClosed(confirmed) {
		t.Error("not confirmed by an answer to a newer message")
	}
}

func TestReadsShareHeartbeats(t *testing.T) {
	f := newFixture("n1", "n2", "n3")
	requested := func() bool {
		select {
		case <-f.request:
			return true
		default:
			return false
		}
	}
	first := f.mustWait(t)
	if !requested() {
		t.Fatal("no heartbeats for the first read")
	}
	sent := f.now
	f.now = f.now.Add(time.Millisecond)
	second, third := f.mustWait(t), f.mustWait(t)
	if requested() {
		t.Error("more heartbeats while the first are unanswered")
	}
	f.Accepted("n2", sent)
	if !isClosed(first) || isClosed(second) || isClosed(third) {
		t.Error("the heartbeats must confirm the first read only")
	}
	if !requested() {
		t.Error("no heartbeats for the later reads")
	}
	f.Accepted("n3", f.now)
	if !isClosed(second) || !isClosed(third) {
		t.Error("the later reads are not confirmed")
	}
	if requested() {
		t.Error("heartbeats without a read")
	}
}

func TestConfirmReturnsItsReason(t *testing.T) {
	f := newFixture("n1", "n2", "n3")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.Confirm(ctx, 10); !errors.Is(err, context.Canceled) {
		t.Errorf("after the context ended: %v", err)
	}
	close(f.lost)
	if err := f.Confirm(t.Context(), 10); !errors.Is(err, ErrLeadershipLost) {
		t.Errorf("after the term ended: %v", err)
	}
	for range 8 {
		f.mustWait(t)
	}
	if err := f.Confirm(t.Context(), 10); !errors.Is(err, ErrOverloaded) {
		t.Errorf("with the limit reached: %v", err)
	}
	if err := newFixture("n1").Confirm(t.Context(), 10); err != nil {
		t.Errorf("in a cluster of one: %v", err)
	}
}
