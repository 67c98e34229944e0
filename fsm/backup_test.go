package fsm

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"testing"
	"time"

	"lockd/gate"
)

// begunAnew returns busyLog after a restore, and its counters before.
func begunAnew(t *testing.T) (*testLog, gate.Counters) {
	old := busyLog(t)
	old.do(&gate.Acquire{Run: "private", Wants: []gate.Want{{Name: key("nightly")}}, TTL: time.Minute, Wait: time.Minute, Nonce: 5})
	before := old.fsm.Counters()
	first, err := old.fsm.SuccessorState(0, gate.Jump, 1)
	var file bytes.Buffer
	l := newLog(Config{})
	if err = cmp.Or(err, first.Write(&file), l.fsm.Restore(io.NopCloser(&file))); err != nil {
		t.Fatal(err)
	}
	if size := first.View.Size(); size.Requests+size.Replies > 0 || l.fsm.Applied() != uint64(len(old.entries))+gate.Jump {
		t.Fatalf("the new cluster begins at %d with %+v", l.fsm.Applied(), size)
	}
	return l, before
}

func TestARestoredTableGrantsNothingUntilItsLongestTTLAfterTheThaw(t *testing.T) {
	l, before := begunAnew(t)
	expect := func(op gate.Op, want gate.Code) gate.Result {
		t.Helper()
		got := l.do(op)
		if err := l.fsm.table.Check(); got.Code != want || err != nil {
			t.Fatalf("%T: code %d, want %d: %v", op, got.Code, want, err)
		}
		return got
	}
	timers := func() []gate.Timer { return slices.Collect(l.fsm.State().View.Timers(0)) }
	over := &gate.Expire{Term: 1, Delays: []uint64{0}}
	expect(over, gate.Expired)
	expect(acquireKey("new", "unused"), gate.Frozen)
	expect(acquireKey("r1", "nightly"), gate.Frozen)
	expect(&gate.OpenSession{TTL: time.Minute}, gate.Frozen)
	expect(&gate.Release{Run: "r1", Gives: []gate.Give{{Name: key("free")}}}, gate.Released)
	expect(&gate.Break{Name: ref("prod/db"), Token: 1}, gate.Broken)
	if slices.ContainsFunc(timers(), func(x gate.Timer) bool { return x.Kind == gate.SessionTTL }) {
		t.Error("sessions expire before the thaw")
	}
	if got := expect(&gate.Thaw{}, gate.Done); got.Count != 2 || got.Wait != time.Hour {
		t.Errorf("the thaw ended %d sessions and waits %v", got.Count, got.Wait)
	}
	expect(acquireKey("new", "unused"), gate.Frozen)
	if !slices.Contains(timers(), gate.Timer{Kind: gate.LockDelay, After: time.Hour}) {
		t.Error("a new leader would never finish the thaw")
	}
	expect(over, gate.Expired)
	expect(acquireKey("new", "nightly"), gate.Occupied)
	token := expect(acquireKey("new", "unused"), gate.Acquired).Grants[0].Token
	session := expect(&gate.OpenSession{TTL: time.Minute}, gate.SessionOpened).Session
	if token != before.Token+gate.Jump+1 || session.Number <= before.Number+gate.Jump {
		t.Errorf("token %d and session %d follow %+v", token, session.Number, before)
	}
	if expect(&gate.Thaw{Now: true}, gate.Done).Count > 0 {
		t.Error("a second thaw has ended a new session")
	}
}

func TestEveryCounterBeginsAtTheFloor(t *testing.T) {
	const floor = 1 << 50
	first, err := busyLog(t).fsm.SuccessorState(floor, 0, 1)
	var file bytes.Buffer
	f := New(Config{})
	if err = cmp.Or(err, first.Write(&file), f.Restore(io.NopCloser(&file))); err != nil {
		t.Fatal(err)
	}
	c := f.Counters()
	all := []uint64{
		c.Token, c.Number, c.Ahead, c.Ending, c.Restart, f.index, f.configuration, f.changes, f.Users().Header().LastNumber,
	}
	if slices.Min(all) != floor || slices.Max(all) != floor {
		t.Errorf("the counters are %d", all)
	}
}

func TestTokensCannotJumpPastTheirLimit(t *testing.T) {
	if _, err := busyLog(t).fsm.SuccessorState(0, gate.MaxToken-gate.Jump, 1); err == nil {
		t.Error("they did")
	}
}

func TestBuildNumbersOutlastARestore(t *testing.T) {
	deploy := func(l *testLog, build uint64) gate.Code {
		op := &gate.Acquire{Run: "r", Wants: []gate.Want{{Name: ref("shop")}}, TTL: time.Minute}
		op.BuildNumber = build
		return l.do(op).Code
	}
	old, l := newLog(Config{}), newLog(Config{})
	old.do(&gate.RaiseLevel{Level: 5})
	deploy(old, 42)
	first, err := old.fsm.SuccessorState(0, gate.Jump, 1)
	var file bytes.Buffer
	if err = cmp.Or(err, first.Write(&file), l.fsm.Restore(io.NopCloser(&file))); err != nil {
		t.Fatal(err)
	}
	l.do(&gate.Thaw{Now: true})
	if older, same := deploy(l, 41), deploy(l, 42); older != gate.Superseded || same != gate.Acquired {
		t.Errorf("an older build gets code %d, and the same one %d", older, same)
	}
}

func TestFreezesOutlastARestoreAndCanBeSetBeforeTheThaw(t *testing.T) {
	old, l := newLog(Config{}), newLog(Config{})
	old.do(&gate.RaiseLevel{Level: 4})
	saved := old.do(&gate.SetFreeze{Name: ref("lab"), ID: "f", Reason: "move", For: time.Hour}).Freezes[0]
	first, err := old.fsm.SuccessorState(0, gate.Jump, 1)
	var file bytes.Buffer
	if err = cmp.Or(err, first.Write(&file), l.fsm.Restore(io.NopCloser(&file))); err != nil {
		t.Fatal(err)
	}
	view := l.fsm.State().View
	if got := view.FreezesOver(ref("lab"), 2); !slices.Equal(got, []gate.FreezeRecord{saved}) {
		t.Errorf("%+v is restored as %+v", saved, got)
	}
	rest := gate.Timer{Kind: gate.MinHold, ID: saved.Window.Token, After: 59 * time.Minute}
	if timers := slices.Collect(view.Timers(saved.Since + 60_000)); !slices.Contains(timers, rest) {
		t.Errorf("the timers are %+v", timers)
	}
	l.do(&gate.SetFreeze{Name: ref("prod"), ID: "f", Reason: "restore"})
	l.do(&gate.Thaw{Now: true})
	for text, want := range map[string]gate.Code{"lab/a": gate.Occupied, "prod/db": gate.Occupied, "dev": gate.Acquired} {
		if got := l.do(&gate.Acquire{Run: "r", Wants: []gate.Want{{Name: ref(text)}}}).Code; got != want {
			t.Errorf("%s: code %d, want %d", text, got, want)
		}
	}
}
