package gate

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// The tests here reach limits that are too high to fill: a table is given fewer
// places by counting some, or by records that nothing refers to.

// limited is a table with one session, and what its commands came to.
type limited struct {
	*testing.T
	*Table
	session SessionID
}

func newLimited(t *testing.T) *limited {
	l := &limited{T: t, Table: New()}
	l.session = l.Apply(&Command{Op: &OpenSession{TTL: time.Minute, Nonce: 1}}, 1).Result.Session
	return l
}

// apply carries out a command of the session, which must come to want. What is
// refused as overloaded must change nothing.
func (l *limited) apply(op Op, want Code) Outcome {
	l.Helper()
	before := uint64(0)
	if want == Overloaded {
		before = l.Snapshot().Hash()
	}
	out := l.Apply(&Command{Session: l.session, Op: op}, 1)
	if out.Result.Code != want {
		l.Fatalf("%T %+v: code %d, want %d", op, op, out.Result.Code, want)
	}
	if want == Overloaded && (l.Snapshot().Hash() != before || len(out.Events)+len(out.Timers)+len(out.EndedRequests) > 0) {
		l.Fatalf("%T %+v was refused and did something: %+v", op, op, out)
	}
	return out
}

func (l *limited) check() {
	l.Helper()
	if err := l.Check(); err != nil {
		l.Fatal(err)
	}
}

func ref(text string) Name { return Name{Kind: Reference, Text: text} }

func take(run string, wait time.Duration, refs ...string) *Acquire {
	op := &Acquire{Run: run, Wait: wait}
	for _, r := range refs {
		op.Wants = append(op.Wants, Want{Name: ref(r)})
	}
	return op
}

func give(run, text string) *Release { return &Release{Run: run, Gives: []Give{{Name: ref(text)}}} }

// leavePlaces has the table count so many holds that only n more fit, and returns
// what takes that back.
func (l *limited) leavePlaces(n int) (undo func()) {
	more := MaxHolds - n - l.holdCount
	l.holdCount += more
	return func() { l.holdCount -= more }
}

func TestHoldsAreBounded(t *testing.T) {
	l := newLimited(t)
	l.apply(take("r1", 0, "a"), Acquired)
	undo := l.leavePlaces(2)
	l.apply(take("r2", 0, "b", "c", "d"), Overloaded)
	l.apply(take("r2", time.Minute, "b", "c", "d"), Overloaded)
	l.apply(take("r2", 0, "b", "c"), Acquired)
	l.apply(take("r3", 0, "d"), Overloaded)
	l.apply(&Acquire{Run: "r3", Wants: []Want{{Name: Name{Kind: Key, Text: "k"}}}}, Overloaded)
	if again := l.apply(take("r1", 0, "a"), Acquired).Result; !again.Reentrant {
		t.Errorf("what the run holds already is granted anew: %+v", again)
	}
	l.apply(take("r3", 0, "a"), Occupied)
	l.apply(take("r3", time.Minute, "a"), Overloaded)
	l.apply(give("r2", "b"), Released)
	l.apply(take("r3", 0, "d"), Acquired)
	undo()
	l.check()
}

// What was queued while there was room is granted when it is free, even if the
// table is full by then: nothing that happens later would wake it.
func TestARequestIsGrantedInAFullTable(t *testing.T) {
	l := newLimited(t)
	l.apply(take("r1", 0, "a"), Acquired)
	l.apply(take("r2", time.Minute, "a", "b"), Queued)
	undo := l.leavePlaces(0)
	if out := l.apply(give("r1", "a"), Released); len(out.EndedRequests) != 1 || out.EndedRequests[0].Result.Code != Acquired {
		t.Errorf("not granted: %+v", out.EndedRequests)
	}
	l.apply(take("r3", 0, "c"), Overloaded)
	undo()
	l.check()
}

func TestSessionsAreBounded(t *testing.T) {
	l := newLimited(t)
	idle := make([]Session, MaxSessions-2)
	for i := range idle {
		idle[i].ID.Number = uint64(1_000_000_000 + i)
		l.sessions.Set(idle[i].ID.Number, &idle[i])
	}
	open, private := &OpenSession{TTL: time.Minute, Nonce: 2}, &Acquire{Run: "r", TTL: time.Minute, Wants: take("r", 0, "a").Wants}
	l.apply(open, SessionOpened)
	l.apply(open, Overloaded)
	last := l.session
	l.session = SessionID{}
	l.apply(private, Overloaded)
	l.session = last
	l.apply(take("r1", 0, "a"), Acquired)
	l.session = SessionID{}
	private.Wait = time.Minute
	l.apply(private, Overloaded)
	l.session = last
	l.apply(&CloseSession{}, SessionClosed)
	l.session = SessionID{}
	l.apply(private, Acquired)
	for i := range idle {
		l.sessions.Delete(idle[i].ID.Number)
	}
	l.check()
}

func TestRequestsAreBounded(t *testing.T) {
	l := newLimited(t)
	l.apply(take("r1", 0, "a"), Acquired)
	idle := make([]Request, MaxRequests-1)
	for i := range idle {
		idle[i].Number = uint64(1_000_000_000 + i)
		l.requestsByNumber.Set(idle[i].Number, &idle[i])
	}
	l.apply(take("r2", time.Minute, "a"), Queued)
	l.apply(take("r3", time.Minute, "a"), Overloaded)
	l.apply(take("r3", 0, "a"), Occupied)
	l.apply(take("r2", time.Minute, "a"), Queued)
	if out := l.apply(give("r1", "a"), Released); len(out.EndedRequests) != 1 || out.EndedRequests[0].Result.Run != "r2" {
		t.Errorf("the one who waits is not granted: %+v", out.EndedRequests)
	}
	l.apply(take("r3", time.Minute, "a"), Queued)
	for i := range idle {
		l.requestsByNumber.Delete(idle[i].Number)
	}
	l.check()
}

// One address may use a tenth of each limit, and the clients of other addresses go on.
func TestAnAddressHasATenthOfEachLimit(t *testing.T) {
	const greedy, honest = "10.0.0.9", "10.0.0.1"
	from := func(address string, op Op) Op {
		switch op := op.(type) {
		case *Acquire:
			op.Client.Address = address
		case *OpenSession:
			op.Client.Address = address
		}
		return op
	}
	for name, x := range map[string]struct {
		used                     usageKey
		waiting, holds, sessions int
		refused                  func() Op
		want                     Code
	}{
		"sessions": {
			used: usageKey{account: greedy}, sessions: MaxSessions / Share,
			refused: func() Op { return &OpenSession{TTL: time.Minute, Nonce: 2} }, want: SessionOpened,
		},
		"holds": {
			used: usageKey{account: greedy}, holds: MaxHolds/Share - 1,
			refused: func() Op { return take("r2", 0, "b", "c") }, want: Acquired,
		},
		"waiting requests": {
			used: usageKey{account: greedy}, waiting: MaxRequests / Share,
			refused: func() Op { return take("r2", time.Minute, "a") }, want: Queued,
		},
		"waiting requests at a name": {
			used: usageKey{ref("a"), greedy}, waiting: MaxQueue / Share,
			refused: func() Op { return take("r2", time.Minute, "a") }, want: Queued,
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLimited(t)
			l.apply(take("r1", 0, "a"), Acquired)
			l.count(x.used, x.waiting, x.holds, x.sessions)
			l.apply(from(greedy, x.refused()), Overloaded)
			l.apply(from(honest, x.refused()), x.want)
			l.count(x.used, -x.waiting, -x.holds, -x.sessions)
			l.apply(from(greedy, take("r3", 0, "d")), Acquired)
			l.check()
		})
	}
}

// A refusal is sent to the client, and clients can have thousands on the way.
func TestTheHoldsThatARefusalListsAreBounded(t *testing.T) {
	l := newLimited(t)
	refused := &Acquire{Run: "late"}
	for i := range MaxWants {
		name := ref(fmt.Sprintf("a/%02d", i))
		refused.Wants = append(refused.Wants, Want{Name: name})
		for j := range 3 {
			l.apply(&Acquire{Run: fmt.Sprint("r", j), Wants: []Want{{Name: name, Mode: Shared}}}, Acquired)
		}
	}
	var listed []int
	for _, x := range l.apply(refused, Occupied).Result.Conflicts {
		listed = append(listed, len(x.Holders))
	}
	if want := []int{3, 3, 3, MaxBlockers - 9}; !slices.Equal(listed, want) {
		t.Errorf("%v holds are listed, want %v", listed, want)
	}
}

// While its endings are loaded, a name may pass for one that ended well. That is no
// reason to forget others.
func TestAFullTableOfHistoriesIsRestored(t *testing.T) {
	l := newLimited(t)
	for i := range MaxHistories {
		name := fmt.Sprint("good", i)
		l.apply(take("r1", 0, name), Acquired)
		l.apply(give("r1", name), Released)
	}
	breakAfter := func(replaced int) {
		held := l.apply(&Acquire{Run: "r1", Wants: []Want{{Name: ref("bad"), Mode: Shared}}}, Acquired)
		for range replaced {
			held = l.apply(take("r1", 0, "bad"), Acquired)
			l.apply(&Downgrade{Run: "r1", Name: ref("bad"), Mode: Shared}, Downgraded)
		}
		l.apply(&Break{Name: ref("bad"), Token: held.Result.Grants[0].Token}, Broken)
	}
	breakAfter(0)
	breakAfter(MaxHistory - 1)
	l.check()
	if got, want := l.reloaded().Hash(), l.Snapshot().Hash(); got != want {
		t.Errorf("hash %x, want %x", got, want)
	}
}

// reloaded is the newest version of the table that is made of the table's records.
func (l *limited) reloaded() *View {
	l.Helper()
	table := rebuild(l.Snapshot())
	if err := table.checkRecords(nil); err != nil {
		l.Fatal(err)
	}
	return table.Snapshot()
}
