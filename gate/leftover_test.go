package gate

import (
	"fmt"
	"testing"
	"time"
)

const (
	lockDelay = time.Minute
	// The run "big" has these tokens in a table of expiring.
	nodeToken, treeToken, slotToken, windowToken = many + 1, many + 2, many + 3, many + 4
)

var slotsKey = Name{Kind: Key, Text: "slots"}

func atLevel(t *testing.T, level uint32) *limited {
	l := newLimited(t)
	l.apply(&RaiseLevel{Level: level}, Done)
	return l
}

// expiring returns a table in which a session has expired. The holds that the run "big" had in it
// are left over. The table is restored from its records and has a new leader.
func expiring(t *testing.T, level uint32) *limited {
	l := atLevel(t, level)
	own, big := l.session, l.open(lockDelay)
	l.session = big
	for i := range many {
		l.apply(take("ballast", 0, fmt.Sprint("ballast/", i)), Acquired)
	}
	l.apply(take("big", 0, "top/node"), Acquired)
	l.apply(&Acquire{Run: "big", Wants: []Want{{Name: ref("tree"), Scope: Tree}}}, Acquired)
	l.apply(&Acquire{Run: "big", Wants: []Want{{Name: slotsKey}}, Limit: 2}, Acquired)
	l.apply(&Acquire{Run: "big", Wants: []Want{{Name: ref("window")}}, MinHold: time.Hour}, Acquired)
	l.session = own
	l.apply(&Acquire{Run: "other", Wants: []Want{{Name: slotsKey}}, Limit: 2}, Acquired)
	l.apply(&Expire{Sessions: []uint64{big.Number}}, Expired)
	l.Table = rebuild(l.Snapshot())
	l.apply(&StartTerm{Leader: "n2"}, TermStarted)
	if l.holdOf(Owner{Run: "big"}, ref("top/node")) == nil {
		t.Fatal("no hold is left over")
	}
	return l
}

func TestNoCommandSkipsTheLockDelayOfAHoldThatIsLeftOver(t *testing.T) {
	node := ref("top/node")
	for name, c := range map[string]struct {
		op Op
		// want is the answer at level 2, and former that at level 1, where op skips the lock delay unless
		// it is refused.
		want, former Code
	}{
		"break":           {&Break{Name: node, Token: nodeToken}, Broken, Broken},
		"break of a tree": {&Break{Name: ref("tree"), Token: treeToken}, Broken, Broken},
		"break of a slot": {&Break{Name: slotsKey, Token: slotToken}, Broken, Broken},
		"break in window": {&Break{Name: ref("window"), Token: windowToken}, Broken, Broken},
		"release":         {give("big", "top/node"), NotHeld, Released},
		"release of run":  {&ReleaseRun{Run: "big"}, RunReleased, RunReleased},
		"downgrade":       {&Downgrade{Run: "big", Name: node, Mode: Shared}, NotHeld, Downgraded},
		"less of a tree":  {&Downgrade{Run: "big", Name: ref("tree")}, NotHeld, Downgraded},
		"move":            {take("big", 0, "top/node"), Occupied, Occupied},
		"below own tree":  {take("big", 0, "tree/leaf"), Occupied, Acquired},
		"above own hold":  {&Acquire{Run: "big", Wants: []Want{{Name: ref("top"), Scope: Tree}}}, Occupied, Acquired},
	} {
		t.Run(name, func(t *testing.T) {
			expiring(t, 1).apply(c.op, c.former)
			l := expiring(t, 2)
			if got := l.apply(c.op, c.want).Result; got.Count != 0 {
				t.Errorf("%d holds were released", got.Count)
			}
			allAreClosed := func() {
				t.Helper()
				for _, run := range []string{"next", "big"} {
					for _, text := range []string{"top/node", "tree/leaf", "window"} {
						l.apply(&Acquire{Run: run, Wants: []Want{{Name: ref(text), Mode: Shared}}}, Occupied)
					}
					l.apply(&Acquire{Run: run, Wants: []Want{{Name: slotsKey}}, Limit: 2}, Occupied)
				}
			}
			allAreClosed()
			l.goOn(func(Outcome) {})
			allAreClosed()
			for token := uint64(nodeToken); token <= windowToken; token++ {
				if h, found := l.lockDelays.Get(token); !found || h.Delay != lockDelay || !h.Ended.bad() {
					t.Errorf("token %d has left %+v", token, h)
				}
			}
		})
	}
}

func TestAtLevel1ABreakOfAHoldThatIsLeftOverLeavesNoLockDelay(t *testing.T) {
	l := expiring(t, 1)
	l.apply(&Break{Name: ref("top/node"), Token: nodeToken}, Broken)
	l.apply(take("next", 0, "top/node"), Acquired)
}

func TestReleasingARunLetsItsLeftOverHoldsExpireAndReleasesTheOthers(t *testing.T) {
	l := expiring(t, 2)
	l.apply(take("big", 0, "fresh"), Acquired)
	out := l.Apply(&Command{Caller: Caller{Address: "operator"}, Op: &ReleaseRun{Run: "big"}}, 1)
	if out.Result.Count != 1 || out.Result.More {
		t.Errorf("%+v", out.Result)
	}
	for _, e := range out.Events {
		isFresh := e.Name == ref("fresh")
		if (e.Kind == EventReleased) != isFresh || (e.By != Caller{}) != isFresh {
			t.Errorf("%v is %v by %+v", e.Name, e.Kind, e.By)
		}
	}
	l.goOn(func(Outcome) {})
}

// applyTogether applies the operations as one log entry, so that no task goes on between them.
func (l *limited) applyTogether(ops ...Op) (codes []Code) {
	var commands []*Command
	for _, op := range ops {
		commands = append(commands, &Command{Session: l.session, Op: op})
	}
	for _, out := range l.ApplyEntry(commands, 1) {
		codes = append(codes, out.Result.Code)
	}
	return codes
}

func TestAHoldThatIsLeftOverClosesNoCycleAndGivesNoPriority(t *testing.T) {
	l := expiring(t, 2)
	codes := l.applyTogether(
		take("next", 0, "x"), take("next", time.Hour, "top/node"), take("first", time.Hour, "x"), take("big", time.Hour, "x"),
	)
	if codes[3] != Queued {
		t.Fatalf("codes %v", codes)
	}
	if granted := l.apply(give("next", "x"), Released).EndedRequests; len(granted) != 1 || granted[0].Result.Run != "first" {
		t.Errorf("the release ended %+v", granted)
	}
	l.goOn(func(Outcome) {})
}

func TestARunWaitsForItsOwnHoldThatIsLeftOver(t *testing.T) {
	l := expiring(t, 2)
	l.apply(take("big", time.Hour, "tree/leaf"), Queued)
	l.goOn(func(Outcome) {})
	if granted := l.apply(&Expire{Delays: []uint64{treeToken}}, Expired).EndedRequests; len(granted) != 1 {
		t.Errorf("the end of the lock delay ended %+v", granted)
	}
}

func TestARequestThatIsLeftOverIsNotThatOfItsRun(t *testing.T) {
	l := atLevel(t, 2)
	l.apply(take("holder", 0, "a", "b"), Acquired)
	own, expired := l.session, l.open(0)
	l.session = expired
	for i := range many {
		l.apply(take(fmt.Sprint("r", i), time.Minute, "a"), Queued)
	}
	l.session = own
	l.apply(&Expire{Sessions: []uint64{expired.Number}}, Expired)
	last := fmt.Sprint("r", many-1)
	l.apply(give(last, "a"), NotHeld)
	if ended := l.apply(take(last, time.Minute, "b"), Queued).EndedRequests[0].Result; ended.Run != last || ended.Code != SessionNotFound {
		t.Errorf("the former request ended as %+v", ended)
	}
	l.goOn(func(Outcome) {})
}

func TestASessionThatExpiresWhileItIsClosedLeavesALockDelayOnTheRest(t *testing.T) {
	l := atLevel(t, 2)
	big := l.open(lockDelay)
	l.session = big
	for i := range many {
		l.apply(take("big", 0, fmt.Sprint("a/", i)), Acquired)
	}
	released := int(l.apply(&CloseSession{}, SessionClosed).Result.Count)
	l.apply(&Break{Name: ref(fmt.Sprint("a/", many-1)), Token: many}, Broken)
	l.session = SessionID{}
	l.apply(&Expire{Sessions: []uint64{big.Number}}, Expired)
	if l.goOn(func(Outcome) {}); released == 0 || l.lockDelays.Len() != many-released {
		t.Errorf("%d holds were released, and %d of %d have a lock delay", released, l.lockDelays.Len(), many)
	}
}

// A request that a task has yet to grant is the usual way to a repeat that need not wait.
func TestARepeatOfARequestThatIsStillToBeGrantedKeepsItsToken(t *testing.T) {
	l := atLevel(t, 2)
	l.apply(&Acquire{Run: "freeze", Wants: []Want{{Name: ref("prod"), Scope: Tree}}}, Acquired)
	for i := range many {
		l.apply(take(fmt.Sprint("r", i), time.Minute, fmt.Sprint("prod/", i)), Queued)
	}
	l.session = SessionID{}
	op := take("last", time.Minute, "prod/last")
	op.TTL = time.Minute
	queued := l.apply(op, Queued).Result
	l.apply(give("freeze", "prod"), Released)
	got := l.apply(op, Acquired).Result
	l.goOn(func(Outcome) {})
	if h := l.holdOf(Owner{Run: "last"}, ref("prod/last")); h.Token != got.Grants[0].Token || got.Session != queued.Session {
		t.Errorf("the repeat got %+v, but the hold is %+v", got, h)
	}
}
