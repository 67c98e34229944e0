package gate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"lockd/internal/twocores"
)

var loadedSession = SessionID{Number: 3, Nonce: 4}

// heldBy returns a hold of a run in loadedSession, or a lock delay for the empty run.
func heldBy(run, text string, mode Mode, scope Scope, token uint64) *Hold {
	h := &Hold{Name: ref(text), Run: run, Mode: mode, Scope: scope, Token: token, Session: loadedSession}
	if run == "" {
		h.Session, h.Ended, h.Delay = SessionID{}, EndExpired, MaxLockDelay
	}
	return h
}

func keyHeldBy(run, text string, limit uint32, token uint64) *Hold {
	h := heldBy(run, text, keyMode(limit), Node, token)
	h.Name.Kind, h.Limit, h.Slot = Key, limit, uint32(token-1)%limit
	return h
}

func loaded(holds ...*Hold) (*Table, error) {
	l := NewLoader(Counters{Token: uint64(max(99, len(holds))), Number: 9})
	l.Together = twocores.Run
	l.Session(&Session{ID: loadedSession})
	for _, h := range holds {
		l.Hold(h)
	}
	return l.Table()
}

func TestHoldsAreLoadedUnlessTheyBreakARule(t *testing.T) {
	of := func(holds ...*Hold) []*Hold { return holds }
	strange := heldBy("r1", "a", Exclusive, Node, 1)
	strange.Session = SessionID{Number: 8, Nonce: 1}
	for _, c := range []struct {
		what  string
		holds []*Hold
		sound bool
	}{
		{"none", nil, true},
		{"keys", of(keyHeldBy("r1", "a", 1, 1), keyHeldBy("r2", "b", 1, 2)), true},
		{"a semaphore", of(keyHeldBy("r1", "a", 3, 1), keyHeldBy("r2", "a", 3, 2), keyHeldBy("", "a", 3, 3)), true},
		{"two limits", of(keyHeldBy("r1", "a", 2, 1), keyHeldBy("r2", "a", 3, 2)), true},
		{"both kinds of names", of(keyHeldBy("r1", "a", 1, 1), heldBy("r2", "a", Exclusive, Tree, 2)), true},
		{"shared holds", of(heldBy("r1", "a", Shared, Tree, 1), heldBy("r2", "a/b", Shared, Node, 2)), true},
		{"below a node", of(heldBy("r1", "a", Exclusive, Node, 1), heldBy("r2", "a/b", Exclusive, Tree, 2)), true},
		{"one run", of(heldBy("r1", "a", Exclusive, Tree, 1), heldBy("r1", "a/b", Exclusive, Node, 2)), true},
		{"a lock delay below its former run's tree", of(heldBy("r1", "a", Exclusive, Tree, 1), heldBy("", "a/b", Exclusive, Node, 2)), true},

		{"two exclusive holds", of(heldBy("r1", "a", Exclusive, Node, 1), heldBy("r2", "a", Exclusive, Node, 2)), false},
		{"a reader beside a writer", of(heldBy("r1", "a", Exclusive, Node, 1), heldBy("r2", "a", Shared, Node, 2)), false},
		{"below a tree", of(heldBy("r1", "a", Exclusive, Tree, 1), heldBy("r2", "a/b/c", Shared, Node, 2)), false},
		{"a lock delay that two runs overlap", of(heldBy("r1", "a/b", Shared, Node, 1), heldBy("r2", "a/c", Shared, Node, 2), heldBy("", "a", Exclusive, Tree, 3)), false},
		{"too many holders", of(keyHeldBy("r1", "a", 2, 1), keyHeldBy("r2", "a", 2, 2), keyHeldBy("r3", "a", 5, 3)), false},
		{"one slot twice", of(keyHeldBy("r1", "a", 2, 1), keyHeldBy("r2", "a", 2, 3)), false},
		{"a run twice on one key", of(keyHeldBy("r1", "a", 3, 1), keyHeldBy("r1", "a", 3, 2)), false},
		{"one token twice", of(heldBy("r1", "a", Exclusive, Node, 1), heldBy("r2", "b", Exclusive, Node, 1)), false},
		{"the same hold twice", of(heldBy("r1", "a", Exclusive, Node, 1), heldBy("r1", "a", Exclusive, Node, 1)), false},
		{"a token above the counter", of(heldBy("r1", "a", Exclusive, Node, 100)), false},
		{"a session that is not there", of(strange), false},
	} {
		table, err := loaded(c.holds...)
		if (err == nil) != c.sound {
			t.Errorf("%s: %v", c.what, err)
		}
		if err == nil && table.Check() != nil {
			t.Errorf("%s: loaded, but %v", c.what, table.Check())
		}
	}
}

// manyHolds returns holds in the order of their names, which the indexes cannot tell apart by their beginning.
// Runs of one name belong to two users.
func manyHolds(count, runs int) (holds []*Hold) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range count {
		name := fmt.Sprintf("a/long/beginning/that/all/names/have/%06d", i)
		h := heldBy(fmt.Sprint("run-", random.IntN(runs)), name, Exclusive, Node, uint64(count-i))
		h.User = User(fmt.Sprint("user-", random.IntN(2)))
		holds = append(holds, h)
	}
	return holds
}

func TestLoadedIndexesEqualThoseOfSingleHoldsInAnyOrder(t *testing.T) {
	for _, runs := range []int{1, 50, 5000} {
		for order, arrange := range map[string]func([]*Hold){
			"ascending":  func([]*Hold) {},
			"descending": slices.Reverse[[]*Hold],
			"one early":  func(all []*Hold) { all[7], all[900] = all[900], all[7] },
		} {
			holds, want := manyHolds(2000, runs), New()
			for _, h := range holds {
				want.putHold(h)
			}
			arrange(holds)
			got, err := loaded(holds...)
			if err != nil {
				t.Fatalf("%d runs, %s: %v", runs, order, err)
			}
			if !sameHolds(got.holds[Reference].all, want.holds[Reference].all) ||
				!sameHolds(got.holdsByRun.All, want.holdsByRun.All) ||
				!sameHolds(got.holdsBySession.All, want.holdsBySession.All) {
				t.Errorf("%d runs, %s: an index differs", runs, order)
			}
		}
	}
}

func TestABrokenHoldIsFoundAtEveryPosition(t *testing.T) {
	const count = 9
	for what, corrupt := range map[string]func(h, before *Hold){
		"one name twice":    func(h, before *Hold) { h.Name, h.Run = before.Name, "another" },
		"one token twice":   func(h, before *Hold) { h.Token = before.Token },
		"a token too large": func(h, _ *Hold) { h.Token = 100 },
	} {
		for at := 1; at < count; at++ {
			holds := manyHolds(count, 3)
			corrupt(holds[at], holds[at-1])
			if _, err := loaded(holds...); err == nil {
				t.Errorf("%s, at position %d: loaded", what, at)
			}
		}
	}
}

func TestCheckFindsIndexesThatDiffer(t *testing.T) {
	for what, corrupt := range map[string]func(*Table, *Hold){
		"a hold that its run lacks":            func(t *Table, h *Hold) { t.holdsByRun.Delete(runKey{h.Owner(), h.Name}) },
		"a hold that the conflict index lacks": func(t *Table, h *Hold) { t.holds[Reference].of(h.strength()).Delete(h.indexKey()) },
		"a hold that its session lacks":        func(t *Table, h *Hold) { t.holdsBySession.Delete(sessionKey{3, 1}) },
		"a hold that is a lock delay too":      func(t *Table, h *Hold) { t.lockDelays.Set(h.Token, h) },
		"another hold under the run": func(t *Table, h *Hold) {
			other := *h
			other.At++
			other.setSum()
			t.holdsByRun.Set(h.runKey(), runEntry(t.holdStore.Add(&other)))
		},
		"a hold that no index has": func(t *Table, h *Hold) { t.holdStore.Add(h) },
		"another hash":             func(t *Table, _ *Hold) { t.hash++ },
		"a wrong count":            func(t *Table, _ *Hold) { t.replyCount++ },
		"usage without uses":       func(t *Table, h *Hold) { t.count(usageKey{name: h.Name}, 1, 0, 0) },
	} {
		table, err := loaded(heldBy("r1", "a", Exclusive, Node, 1), heldBy("r2", "b", Exclusive, Node, 2))
		if err != nil || table.Check() != nil {
			t.Fatal(err, table.Check())
		}
		if corrupt(table, table.holdOf(Owner{Run: "r1"}, ref("a"))); table.Check() == nil {
			t.Errorf("%s: not found", what)
		}
	}
}

func TestRepliesAreLoadedUnlessTheyAreOutOfPlace(t *testing.T) {
	result := &Result{Code: Occupied}
	for _, c := range []struct {
		what  string
		reply Reply
		sound bool
	}{
		{"a reply", Reply{Session: 3, Seq: 8, Result: result}, true},
		{"a reply that was seen", Reply{Session: 3, Seq: 7, Result: result}, false},
		{"a reply to no seq", Reply{Session: 3, Result: result}, false},
		{"a reply that waits for no request", Reply{Session: 3, Seq: 8, Request: 5}, false},
		{"a reply of no session", Reply{Session: 4, Seq: 8, Result: result}, false},
	} {
		l := NewLoader(Counters{Number: 9})
		l.Session(&Session{ID: loadedSession})
		l.Acks(&Acks{Session: 3, Acked: 7})
		l.Reply(&c.reply)
		if _, err := l.Table(); (err == nil) != c.sound {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}
