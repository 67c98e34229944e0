package gate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// many is more than the commands of a few log entries may do.
const many = 5*MaxSteps + 7

// goOn applies what the leader proposes while there are tasks, and counts the ended
// requests. Each entry does a bounded part. Half way it goes on in a table that is restored
// from the records.
func (l *limited) goOn(done func(Outcome)) {
	l.Helper()
	for entry := 1; l.tasks.Len() > 0; entry++ {
		l.check()
		if entry == 2 {
			want := l.Snapshot().Hash()
			l.Table = rebuild(l.Snapshot())
			if got := l.Snapshot().Hash(); got != want {
				l.Fatalf("the restored table has hash %x, want %x", got, want)
			}
		}
		out := l.apply(&Expire{}, Expired)
		if size := len(out.EndedRequests) + len(out.Events); size > 4*MaxSteps {
			l.Fatalf("one entry did %d things", size)
		}
		if l.tasks.Len() > 0 && (len(out.Timers) == 0 || out.Timers[len(out.Timers)-1].Kind != Unfinished) {
			l.Fatal("the leader is not told to go on")
		}
		done(out)
	}
	l.check()
}

func TestTheWaitersBelowATreeAreGrantedInParts(t *testing.T) {
	l := newLimited(t)
	l.apply(&Acquire{Run: "freeze", Wants: []Want{{Name: ref("prod"), Scope: Tree}}}, Acquired)
	for i := range many {
		l.apply(take(fmt.Sprint("r", i), time.Minute, fmt.Sprint("prod/", i)), Queued)
	}
	granted := 0
	count := func(out Outcome) {
		for _, ended := range out.EndedRequests {
			if ended.Result.Code == Acquired {
				granted++
			}
		}
	}
	count(l.apply(give("freeze", "prod"), Released))
	if granted < MaxSteps/2 || granted > MaxSteps {
		t.Errorf("the release granted %d requests, want about %d", granted, MaxSteps)
	}
	// Nobody overtakes a request that is still to be granted, and others need not wait. Their
	// commands go on with the rest.
	last := l.requestOf(Owner{Run: fmt.Sprint("r", many-1)}).Wants[0].Name.Text
	count(l.apply(take("late", 0, last), Occupied))
	count(l.apply(take("other", 0, "test"), Acquired))
	l.goOn(count)
	if granted != many {
		t.Errorf("%d requests were granted, want %d", granted, many)
	}
}

func TestStoringAnswersCountsAsWork(t *testing.T) {
	l := newLimited(t)
	session := l.open(0)
	l.apply(&Acquire{Run: "freeze", Wants: []Want{{Name: ref("prod"), Scope: Tree}}}, Acquired)
	for i := range MaxReplies + 1 {
		op := &Acquire{Run: fmt.Sprint("r", i), Wait: time.Minute, Wants: []Want{{Name: ref(fmt.Sprint("prod/", i))}}}
		want := Queued
		if i == MaxReplies {
			want = Overloaded
		}
		if got := l.Apply(&Command{Session: session, Seq: uint64(i + 1), Op: op}, 1).Result.Code; got != want {
			t.Fatalf("command %d: code %d, want %d", i, got, want)
		}
	}
	granted := len(l.apply(give("freeze", "prod"), Released).EndedRequests)
	if most := MaxSteps*repliesPerStep/MaxReplies + 1; granted == 0 || granted > most {
		t.Errorf("the release granted %d requests, want 1 to %d", granted, most)
	}
}

func TestReadersAtOneNameAreGrantedInParts(t *testing.T) {
	l := newLimited(t)
	l.apply(take("writer", 0, "doc"), Acquired)
	for i := range many {
		l.apply(&Acquire{Run: fmt.Sprint("r", i), Wait: time.Minute, Wants: []Want{{Name: ref("doc"), Mode: Shared}}}, Queued)
	}
	l.apply(take("next", time.Minute, "doc"), Queued)
	granted := 0
	count := func(out Outcome) { granted += len(out.EndedRequests) }
	count(l.apply(give("writer", "doc"), Released))
	l.goOn(count)
	if granted != many {
		t.Errorf("%d readers were granted, want %d", granted, many)
	}
}

// fill gives the session holds with a waiter each, and requests of its own.
func (l *limited) fill(session SessionID) {
	own := l.session
	l.session = session
	for i := range many {
		l.apply(take("big", 0, fmt.Sprint("a/", i)), Acquired)
	}
	l.session = own
	for i := range many / 10 {
		l.apply(take(fmt.Sprint("r", i), time.Minute, fmt.Sprint("a/", i*10)), Queued)
	}
	l.session = session
	for i := range many / 10 {
		l.apply(take(fmt.Sprint("w", i), time.Minute, fmt.Sprint("a/", i*10)), Queued)
	}
	l.session = own
}

func (l *limited) open(delay time.Duration) SessionID {
	return l.apply(&OpenSession{TTL: time.Minute, LockDelay: delay, Nonce: 2}, SessionOpened).Result.Session
}

func TestALargeSessionExpiresInParts(t *testing.T) {
	l := newLimited(t)
	big := l.open(time.Second)
	l.fill(big)
	if l.apply(&Expire{Sessions: []uint64{big.Number}}, Expired); l.holdCount < many-MaxSteps {
		t.Errorf("one entry ended %d holds", many-l.holdCount)
	}
	// The session is gone at once, and nobody takes what it still holds, not even the run itself.
	l.apply(take("r1", 0, fmt.Sprint("a/", many-1)), Occupied)
	l.apply(take("big", 0, fmt.Sprint("a/", many-1)), Occupied)
	own := l.session
	l.session = big
	l.apply(take("big", 0, "b"), SessionNotFound)
	l.session = own
	l.goOn(func(Outcome) {})
	if size := l.Snapshot().Size(); size.Requests != many/10 || size.Holds != many {
		t.Errorf("%d requests and %d holds are left, want %d requests of others and %d lock delays", size.Requests, size.Holds, many/10, many)
	}
}

// A request whose session has expired is not granted any more, also before a task has ended
// it, unless a copy of its acquire has taken it to another session.
func TestRequestsOfAnExpiredSessionAreNotGranted(t *testing.T) {
	l := newLimited(t)
	l.apply(take("holder", 0, "a"), Acquired)
	holder, expired := l.session, l.open(0)
	l.session = expired
	for i := range many {
		l.apply(take(fmt.Sprint("r", i), time.Minute, "a"), Queued)
	}
	l.session = SessionID{}
	l.apply(&Expire{Sessions: []uint64{expired.Number}}, Expired)
	rescued := fmt.Sprint("r", many-1)
	l.apply(&Acquire{Run: rescued, Wait: time.Minute, TTL: time.Minute, Wants: []Want{{Name: ref("a")}}}, Queued)
	l.session = holder
	out := l.apply(give("holder", "a"), Released)
	l.session = SessionID{}
	check := func(out Outcome) {
		for _, ended := range out.EndedRequests {
			if got := ended.Result; (got.Code == Acquired) != (got.Run == rescued) {
				t.Fatalf("the request of %s ended with code %d", got.Run, got.Code)
			}
		}
	}
	check(out)
	l.goOn(check)
	if l.holdOf(Owner{Run: rescued}, ref("a")) == nil {
		t.Errorf("%s has not got the lock", rescued)
	}
}

func TestALargeSessionIsClosedInParts(t *testing.T) {
	l := newLimited(t)
	big := l.open(0)
	l.fill(big)
	own := l.session
	l.session = big
	released, commands := uint32(0), 0
	for more := true; more; commands++ {
		result := l.apply(&CloseSession{}, SessionClosed).Result
		released, more = released+result.Count, result.More
		l.check()
	}
	if released != many || commands < 5 {
		t.Errorf("%d holds were released by %d commands, want %d", released, commands, many)
	}
	l.session = own
	l.goOn(func(Outcome) {})
	if size := l.Snapshot().Size(); size.Requests != 0 || size.Holds != many/10 {
		t.Errorf("%d requests and %d holds are left", size.Requests, size.Holds)
	}
}

func TestALargeRunIsReleasedInParts(t *testing.T) {
	l := newLimited(t)
	l.fill(l.open(0))
	released, commands := uint32(0), 0
	for more := true; more; commands++ {
		result := l.apply(&ReleaseRun{Run: "big"}, RunReleased).Result
		released, more = released+result.Count, result.More
	}
	if released != many || commands < 5 {
		t.Errorf("%d holds were released by %d commands, want %d", released, commands, many)
	}
}

// The hold elsewhere comes last by name, beyond those that one command may end.
func TestARefusedReleaseOfALargeRunEndsNoHold(t *testing.T) {
	for _, c := range []struct{ holds, steps int }{{10, 1}, {MaxSteps + 1, MaxSteps}, {1000, MaxSteps}} {
		l := newLimited(t)
		l.Apply(&Command{Op: &RaiseLevel{Level: MaxLevel}}, 1)
		for i := range c.holds - 1 {
			l.Apply(&Command{Op: take("big", 0, fmt.Sprint("a/", i))}, 1)
		}
		l.Apply(&Command{Session: l.open(0), Op: take("big", 0, "z")}, 1)
		got := l.WithSteps(c.steps).Apply(&Command{Op: &ReleaseRun{Run: "big"}}, 1).Result
		if left := l.Snapshot().Size().Holds; got.Code != NotHeld || !got.SameRun || left != c.holds {
			t.Errorf("with %d steps, %d of %d holds are left: %+v", c.steps, left, c.holds, got)
		}
	}
}

func TestManyWaitsEndInParts(t *testing.T) {
	l := newLimited(t)
	l.apply(&Acquire{Run: "holder", Wants: []Want{{Name: ref("tree"), Scope: Tree}}}, Acquired)
	var over []uint64
	for i := range many / 10 {
		var names []string
		for j := range 10 {
			names = append(names, fmt.Sprintf("tree/%d/%d", i, j))
		}
		over = append(over, l.apply(take(fmt.Sprint("r", i), time.Minute, names...), Queued).Result.Request)
	}
	ended, commands := 0, 0
	for ; len(over) > 0; commands++ {
		out := l.apply(&Expire{Requests: over}, Expired)
		ended += len(out.EndedRequests)
		over = nil
		for _, timer := range out.Timers {
			if timer.Kind == RequestWait && timer.After > 0 {
				over = append(over, timer.ID)
			}
		}
	}
	if ended != many/10 || commands < many/MaxSteps {
		t.Errorf("%d waits ended with %d commands, want %d", ended, commands, many/10)
	}
}

// The commands of one entry share its steps: a thousand releases do no more than one.
func TestTheCommandsOfAnEntryShareItsSteps(t *testing.T) {
	l := newLimited(t)
	var releases []*Command
	for i := range 10 {
		tree := fmt.Sprint("t", i)
		l.apply(&Acquire{Run: tree, Wants: []Want{{Name: ref(tree), Scope: Tree}}}, Acquired)
		for j := range MaxSteps / 2 {
			l.apply(take(fmt.Sprint(tree, "/", j), time.Minute, fmt.Sprint(tree, "/", j)), Queued)
		}
		releases = append(releases, &Command{Op: give(tree, tree)})
	}
	granted := 0
	for _, out := range l.ApplyEntry(releases, 1) {
		granted += len(out.EndedRequests)
	}
	if granted > MaxSteps+len(releases)*(MaxSteps/100) {
		t.Errorf("one entry granted %d requests", granted)
	}
	l.goOn(func(out Outcome) { granted += len(out.EndedRequests) })
	if granted != 5*MaxSteps {
		t.Errorf("%d requests were granted, want %d", granted, 5*MaxSteps)
	}
}

// Whatever is left to do, and whatever comes in between, the table stays sound, and nothing is
// forgotten in the end.
func TestRandomCommandsBetweenTheParts(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	for seed := range uint64(400) {
		l, r := atLevel(t, 1+uint32(seed%MaxLevel)), rand.New(rand.NewPCG(seed, 3))
		l.budget.stepsPerEntry = 1 + r.IntN(6)
		name := func() Name { return ref([]string{"a", "a/b", "a/b/c", "a/d", "e"}[r.IntN(5)]) }
		run := func() string { return fmt.Sprint("r", r.IntN(12)) }
		apply := func(session SessionID, op Op) {
			l.Apply(&Command{Session: session, Seq: uint64(r.IntN(2) * r.IntN(30)), Op: op}, 1)
		}
		for range 150 {
			sessions, requests := slices.Collect(l.sessions.All), slices.Collect(l.requestsByNumber.All)
			var session SessionID
			if len(sessions) > 0 {
				session = sessions[r.IntN(len(sessions))].ID
			}
			switch r.IntN(13) {
			case 0:
				apply(SessionID{}, &OpenSession{TTL: time.Minute, LockDelay: time.Duration(r.IntN(2)), Nonce: 1})
			case 1:
				apply(SessionID{}, &Expire{Sessions: []uint64{session.Number}, Seen: math.MaxUint64})
			case 2:
				apply(session, &CloseSession{})
			case 3:
				apply(SessionID{}, &ReleaseRun{Run: run()})
			case 4:
				if len(requests) > 0 {
					apply(SessionID{}, &Expire{Requests: []uint64{requests[r.IntN(len(requests))].Number}})
				}
			case 7:
				if h := l.holdOf(Owner{Run: run()}, name()); h != nil {
					apply(SessionID{}, &Break{Name: h.Name, Token: h.Token})
				}
			case 5, 6:
				apply(SessionID{}, &Release{Run: run(), Gives: []Give{{Name: name()}}})
			default:
				op := &Acquire{Run: run(), Wait: time.Minute}
				for range 1 + r.IntN(3) {
					op.Wants = append(op.Wants, Want{Name: name(), Mode: Mode(r.IntN(2)), Scope: Scope(r.IntN(2))})
				}
				op.Wants = MergeWants(op.Wants)
				if r.IntN(4) == 0 {
					session, op.TTL = SessionID{}, time.Minute
				}
				apply(session, op)
			}
			if err := l.Check(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		l.session = SessionID{}
		l.goOn(func(Outcome) {})
	}
}

func wide(prefix string, count int) (refs []string) {
	for i := range count {
		refs = append(refs, fmt.Sprintf("%s%02d", prefix, i))
	}
	return refs
}

func TestAFloodOfWakeUpsLeavesFewTasksAndDelaysNoHandOff(t *testing.T) {
	l := newLimited(t)
	l.apply(take("holder", 0, "busy", "honest"), Acquired)
	l.apply(take("next", time.Hour, "honest"), Queued)
	for above, ok := parent(deep); ok; above, ok = parent(above) {
		l.apply(take(above[:min(len(above), 100)]+fmt.Sprint(len(above)), time.Hour, append([]string{"busy", above}, wide("w", 62)...)...), Queued)
	}
	var entry []*Command
	for range 100 {
		entry = append(entry, &Command{Op: take("flood", 0, deep+"x")}, &Command{Op: give("flood", deep+"x")})
	}
	outcomes := l.ApplyEntry(append(entry, &Command{Op: give("holder", "honest")}), 0)
	if granted := len(outcomes[len(entry)].EndedRequests); l.tasks.Len() > MaxSegments || granted != 1 {
		t.Errorf("%d tasks are left, and the last release granted %d requests", l.tasks.Len(), granted)
	}
	l.goOn(func(Outcome) {})
}

func TestManySessionsWithWideRequestsExpireInParts(t *testing.T) {
	l := newLimited(t)
	l.apply(take("holder", 0, "w00"), Acquired)
	expiry := new(Expire)
	for s := range 10 {
		session := l.Apply(&Command{Op: &OpenSession{TTL: time.Minute}}, 0).Result.Session
		expiry.Sessions = append(expiry.Sessions, session.Number)
		for i := range 10 {
			l.Apply(&Command{Session: session, Op: take(fmt.Sprint(s, "-", i), time.Hour, wide("w", MaxWants)...)}, 0)
		}
	}
	if names := len(l.apply(expiry, Expired).EndedRequests) * MaxWants; names == 0 || names > MaxSteps+MaxWants {
		t.Errorf("one entry ended requests for %d names", names)
	}
	if l.goOn(func(Outcome) {}); l.requestsByNumber.Len() > 0 {
		t.Errorf("%d requests are left", l.requestsByNumber.Len())
	}
}

func TestPassingARunsOwnHoldsCountsAsEffort(t *testing.T) {
	l := newLimited(t)
	l.apply(take("other", 0, "z"), Acquired)
	for i := range MaxSearch * 2 / 3 {
		l.apply(take("big", 0, fmt.Sprint("a/b/", i)), Acquired)
	}
	a, b, z := Want{Name: ref("a"), Scope: Tree}, Want{Name: ref("a/b"), Scope: Tree}, Want{Name: ref("z")}
	l.apply(&Acquire{Run: "big", Wants: []Want{a, b, z}}, Overloaded)
	once := &Command{Op: &Acquire{Run: "big", Wants: []Want{a, z}}}
	if got := l.ApplyEntry([]*Command{once, once}, 0); got[0].Result.Code != Occupied || got[1].Result.Code != Overloaded {
		t.Errorf("codes %d and %d", got[0].Result.Code, got[1].Result.Code)
	}
}
