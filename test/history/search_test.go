package history

import (
	"fmt"
	"strings"
	"testing"
)

// testBudget is ample for a history that was written by hand.
const testBudget = 5000

func TestAHistoryThatExceedsTheBudgetIsReportedAsUndecided(t *testing.T) {
	// The release is wrong, but to know that takes each subset of the unanswered acquires.
	hard := new(script)
	for i := range 40 {
		hard.acquire("r:top/a", fmt.Sprint("x", i), 0, shared, unknown)
	}
	hard.release("r:top/b", "y", 1)
	good := new(script).acquire(a, "x", 1).release(a, "x", 1)
	for name, c := range map[string]struct {
		s      *script
		budget int
	}{"wrong": {hard, testBudget}, "right": {good, 1}} {
		wrong, used := Linearize(c.s.ops, c.budget)
		if len(wrong) != 1 || !strings.HasPrefix(wrong[0].String(), "undecided, which is not a violation: ") {
			t.Errorf("%s: Linearize finds %v", name, wrong)
		}
		if used != c.budget {
			t.Errorf("%s: %d steps of %d", name, used, c.budget)
		}
	}
}

func TestAnUndecidedPartitionHidesNoViolationInAnother(t *testing.T) {
	s := new(script).release("k:wrong", "x", 1)
	for range 10 {
		s.read("k:long")
	}
	if wrong, _ := Linearize(s.ops, 5); !broken(wrong, Undecided) || !broken(wrong, NoOrder) {
		t.Errorf("Linearize finds %v", wrong)
	}
}

func TestManyOverlappingReadsAreDecided(t *testing.T) {
	const held = "r:top/a"
	// Porcupine first tries the release before the reads, and must take that back.
	stall := func(last ...Holder) []Op {
		s := new(script).acquire(held, "x", 1).release(held, "x", 1, unknown)
		for i := range int64(60) {
			s.add(Op{Kind: Read, Wants: []Want{{Name: "r:top/b"}}}, func(op *Op) { op.End = second + i })
		}
		return s.pause(2*second).read(held, last...).ops
	}
	if wrong, _ := Linearize(stall(Holder{Run: "x", Token: 1}), testBudget); len(wrong) > 0 {
		t.Errorf("a right history: %v", wrong)
	}
	if wrong, _ := Linearize(stall(Holder{Run: "y", Token: 2}), testBudget); !broken(wrong, NoOrder) {
		t.Errorf("a wrong history: %v", wrong)
	}
}

func TestOneAppliedAcquireAmongManyUnansweredOnesIsFound(t *testing.T) {
	s := new(script)
	for i := range 40 {
		s.acquire("r:top/a", fmt.Sprint("x", i), 0, shared, unknown)
	}
	// Only y explains the refusal, which does not name it.
	s.acquire("r:top/b", "y", 0, unknown).acquire("r:top/b", "z", 0, by()).read("r:top/a")
	if wrong, _ := Linearize(s.ops, testBudget); len(wrong) > 0 {
		t.Error(wrong)
	}
}

func TestUnansweredAcquiresThatShowOnlyAsBlockedNamesAreFound(t *testing.T) {
	s := new(script)
	for i := range 40 {
		s.acquire("r:top/a", fmt.Sprint("x", i), 0, shared, unknown)
	}
	s.session(Open, "s").acquire("r:top/b", "y", 0, in("s"), delayed, unknown)
	s.acquire("r:top/c", "z", 0, in("s"), delayed, unknown).pause(3 * second)
	s.read("r:top/b", Holder{Token: 1}).read("r:top/c", Holder{Token: 2}).read("r:top/a")
	if wrong, _ := Linearize(s.ops, testBudget); len(wrong) > 0 {
		t.Error(wrong)
	}
}

func TestOneBlockedNameAmongManyUnansweredAcquiresWithADelayIsExplained(t *testing.T) {
	for _, isWrong := range []bool{false, true} {
		s := new(script)
		for i := range 40 {
			s.acquire("r:top/a", fmt.Sprint("x", i), 0, shared, delayed, unknown)
		}
		s.session(Open, "s").acquire("r:top/b", "y", 0, in("s"), delayed, unknown).pause(3 * second)
		s.read("r:top/b", Holder{Token: 1}).read("r:top/a")
		if isWrong {
			s.read("r:top/c", Holder{Token: 2}) // no run has asked for it
		}
		if wrong, _ := Linearize(s.ops, testBudget); len(wrong) > 0 != isWrong {
			t.Errorf("Linearize finds %v", wrong)
		}
	}
}

func TestARefusalNeedsEnoughUnansweredAcquiresToReachTheLimit(t *testing.T) {
	for count, isWrong := range []bool{true, true, false} {
		s := new(script)
		for i := range count {
			s.acquire(a, fmt.Sprint("x", i), 0, limit(2), unknown)
		}
		wrong, _ := Linearize(s.acquire(a, "z", 0, limit(2), by()).ops, testBudget)
		if broken(wrong, NoOrder) != isWrong || broken(wrong, Undecided) {
			t.Errorf("with %d unanswered acquires, Linearize finds %v", count, wrong)
		}
	}
}

func TestRefusedAcquiresWithADelayDoNotSlowTheSearch(t *testing.T) {
	s := new(script).session(Open, "s").acquire(a, "x", 1)
	for i := range 200 {
		s.acquire(a, fmt.Sprint("y", i), 0, in("s"), delayed, by()).pause(second)
	}
	if wrong, _ := Linearize(s.ops, testBudget); len(wrong) > 0 {
		t.Error(wrong)
	}
}

func TestSeveralBlockedNamesAreExplainedByTheirTokens(t *testing.T) {
	s := new(script).session(Open, "s").session(Open, "t").acquire("r:top/b", "first", 1)
	for i := range 40 {
		s.acquire("r:top/a", fmt.Sprint("x", i), 0, shared, delayed, unknown)
	}
	s.acquire("r:top/c", "y", 0, in("s"), delayed, unknown).acquire("r:top/d", "z", 0, in("t"), delayed, unknown)
	s.pause(3*second).read("r:top/c", Holder{Token: 2}).read("r:top/d", Holder{Token: 3}).read("r:top/a")
	if wrong, _ := Linearize(s.ops, testBudget); len(wrong) > 0 {
		t.Error(wrong)
	}
}
