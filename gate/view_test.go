package gate

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// newBusyTable returns a table in which many runs share the reference a, and as many wait
// for it.
func newBusyTable(t *testing.T, many int) *limited {
	l := newLimited(t)
	for i := range many {
		l.apply(&Acquire{Run: fmt.Sprint("holder", i), Wants: []Want{{Name: ref("a"), Mode: Shared}}}, Acquired)
	}
	for i := range many {
		l.apply(take(fmt.Sprint("waiter", i), time.Minute, "a"), Queued)
	}
	return l
}

func TestTheHoldersAndWaitersOfANameComeInParts(t *testing.T) {
	const many = 7
	l := newBusyTable(t, many)
	v := l.Snapshot()
	for most := 1; most <= many+1; most++ {
		var holders, waiters []string
		for next, more := (Cursor{}), true; more; more = next != (Cursor{}) {
			part := v.LockAfter(ref("a"), next, most)
			if part.HolderCount != many || part.WaiterCount != many || len(part.Holders) > most || len(part.Waiters) > most || len(holders) > many {
				t.Fatalf("parts of %d: %+v", most, part)
			}
			for _, h := range part.Holders {
				holders = append(holders, h.Run)
			}
			for _, w := range part.Waiters {
				if waiters = append(waiters, w.Request.Run); int(w.Position) != len(waiters) {
					t.Errorf("parts of %d: %s is at %d", most, w.Request.Run, w.Position)
				}
			}
			next = part.Next
		}
		for i := range many {
			if holders[i] != fmt.Sprint("holder", i) || waiters[i] != fmt.Sprint("waiter", i) {
				t.Errorf("parts of %d: %q and %q", most, holders, waiters)
			}
		}
		if len(holders) != many || len(waiters) != many {
			t.Errorf("parts of %d: %d holders and %d waiters", most, len(holders), len(waiters))
		}
	}
}

func TestTheHoldsOfARunComeInParts(t *testing.T) {
	l := newLimited(t)
	l.apply(take("r", 0, "a", "b", "c"), Acquired)
	l.apply(take("other", 0, "d"), Acquired)
	var names []string
	v := l.Snapshot()
	for after, more := (Name{}), true; more; {
		var holds []*Hold
		holds, more = v.RunHolds(Owner{Run: "r"}, after, 2)
		for _, h := range holds {
			names, after = append(names, h.Name.Text), h.Name
		}
	}
	if count := v.CountRunHolds(Owner{Run: "r"}); count != 3 || !slices.Equal(names, []string{"a", "b", "c"}) {
		t.Errorf("%q, %d in all", names, count)
	}
}

// A queue is longest when somebody must look at it. A search for blockers that went through
// the whole queue for each request would then take seconds.
func TestBlockersAreBoundedInALongQueue(t *testing.T) {
	l := newLimited(t)
	l.apply(take("holder", 0, "a"), Acquired)
	const many = 2 * maxLooks
	for i := range many {
		l.apply(take(fmt.Sprint("r", i), time.Minute, "a"), Queued)
	}
	waiters := l.Snapshot().LockAfter(ref("a"), Cursor{}, many).Waiters
	for i, w := range waiters {
		if w.BlockedBy[0].Run != "holder" || len(w.BlockedBy) != min(i+1, MaxBlockers) || w.More != (i >= MaxBlockers) {
			t.Fatalf("the request at %d waits for %q, more: %v", w.Position, w.BlockedBy, w.More)
		}
	}
	if len(waiters) != many {
		t.Errorf("%d requests", len(waiters))
	}
}

// The search ends although it finds few runs: one run may hold everything below a tree.
func TestTheSearchForBlockersEnds(t *testing.T) {
	l := newLimited(t)
	for i := range 2 * maxLooks {
		l.apply(take("one", 0, fmt.Sprint("a/", i)), Acquired)
	}
	tree := &Acquire{Run: "tree", Wants: []Want{{Name: ref("a"), Scope: Tree}}, Wait: time.Minute}
	l.apply(tree, Queued)
	search := blockerSearch{claim: l.claimOf(l.requestOf(Owner{Run: "tree"}))}
	searchBlockers(&search, &l.holds[Reference], tree.Wants[0], atTheEnd, (*Hold).Owner)
	if search.looks > maxLooks+1 || !search.found.More || !slices.Equal(search.found.BlockedBy, []Owner{{Run: "one"}}) {
		t.Errorf("%+v after %d looks", search.found, search.looks)
	}
}

func TestAListSearchesForTheBlockersOfARequestOnce(t *testing.T) {
	l := newLimited(t)
	var names []string
	for i := range MaxWants {
		names = append(names, fmt.Sprint("a/", i))
	}
	l.apply(take("holder", 0, names...), Acquired)
	l.apply(take("waiter", time.Minute, names...), Queued)
	looks := 0
	v := l.Snapshot().Restricted(func(n Name) (Name, bool) {
		looks++
		return n, true
	})
	for _, name := range names {
		v.Lock(ref(name))
	}
	if looks > 3*MaxWants {
		t.Errorf("%d names were looked at", looks)
	}
}
