package gate

import (
	"slices"
	"testing"
	"time"
)

// closedAt returns a table in which a window of 10 s has begun at that time.
func closedAt(start Wall) *Table {
	table, ci, op := New(), Caller{User: "ci#1"}, take("r", 0, "x")
	op.MinHold = 10 * time.Second
	table.Apply(&Command{Caller: ci, Op: op}, start)
	table.Apply(&Command{Caller: ci, Op: give("r", "x")}, 1<<50) // the clock has jumped
	return table
}

func TestANewLeaderTakesTheRestOfAWindowFromItsClock(t *testing.T) {
	for now, want := range map[Wall]time.Duration{0: 10 * time.Second, 106_000: 4 * time.Second, 1 << 60: 1} {
		if got := slices.Collect(closedAt(100_000).Snapshot().Timers(now)); len(got) != 1 || got[0].After != want {
			t.Errorf("at %d: %v, want %v", now, got, want)
		}
	}
}

func TestAClosedNameCountsForItsUser(t *testing.T) {
	if !closedAt(0).tooManyHolds(MaxHolds/Share, "ci#1") {
		t.Error("a user can fill the table with closed names")
	}
}
