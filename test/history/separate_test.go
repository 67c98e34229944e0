package history

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

var pair = []Name{"r:top/a", "r:top/b"}

// A repeater writes the history of one call of run x for both names of pair. It repeats its request, so it gets
// anew what it has lost, and keeps the rest (rule 3).
type repeater struct {
	script
	random *rand.Rand
	tokens [2]uint64 // zero for a name that x does not hold
	last   uint64
}

func (r *repeater) ask() {
	r.last += 10 // other runs have got other names
	for i := range pair {
		if r.tokens[i] == 0 {
			r.last++
			r.tokens[i] = r.last
		}
	}
}

func (r *repeater) holders(listedUnder Name, names ...int) (holders []Holder) {
	for _, i := range names {
		if r.tokens[i] != 0 {
			holders = append(holders, Holder{Name: listedUnder, Run: "x", Token: r.tokens[i]})
		}
	}
	return holders
}

// step lets x or another client do something.
func (r *repeater) step() {
	i, other := r.random.IntN(2), fmt.Sprint("y", len(r.ops))
	switch chance := r.random.IntN(10); {
	case chance < 3:
		r.ask()
	case chance < 4:
		r.tokens = [2]uint64{} // the session has expired
	case chance < 6:
		r.read(pair[i], r.holders(pair[i], i)...)
	case r.tokens[i] == 0:
		r.last++
		r.acquire(pair[i], other, r.last).release(pair[i], other, r.last)
	case chance < 8:
		r.read(pair[i], r.holders(pair[i], i)...).breaks(pair[i], "x", r.tokens[i])
		r.tokens[i] = 0
	case chance < 9:
		r.acquire(pair[i], other, 0, by(r.holders(pair[i], i)...))
	default:
		r.acquire("r:top", other, 0, tree, by(r.holders("r:top", 0, 1)...))
	}
}

// finish records the call. Without an answer, the client releases in the background.
func (r *repeater) finish(isAnswered bool) []Op {
	call := Op{Kind: Acquire, Run: "x", Again: true, Wants: []Want{{Name: pair[0]}, {Name: pair[1]}}}
	if isAnswered {
		r.ask()
		call.Wants[0].Token, call.Wants[1].Token = r.tokens[0], r.tokens[1]
		return r.add(call, all([]func(*Op){unplaced, since(second)})).ops
	}
	r.add(call, all([]func(*Op){unknown, since(second)}))
	call.Kind = Release
	return r.add(call, all([]func(*Op){unknown, since(second)})).read(pair[0]).read(pair[1]).ops
}

func repeatedCall(seed uint64, isAnswered bool) []Op {
	r := &repeater{random: rand.New(rand.NewPCG(seed, 0))}
	r.ask()
	for range 1 + seed%16 {
		r.step()
	}
	return r.finish(isAnswered)
}

func violations(ops []Op) []Violation {
	ops = SeparateAcquires(ops)
	wrong, _ := Linearize(ops, 100*testBudget)
	return append(wrong, Replay(ops)...)
}

func TestACallThatGetsNamesAnewIsAcceptedWithAndWithoutAnAnswer(t *testing.T) {
	for seed := range uint64(1000) {
		for _, isAnswered := range []bool{true, false} {
			ops := repeatedCall(seed, isAnswered)
			if wrong := violations(ops); len(wrong) > 0 {
				t.Fatalf("seed %d: %v\nin %v", seed, wrong[0], Violation{Ops: ops})
			}
		}
	}
}

func TestACallThatGetsNamesAnewHidesNoSecondHolder(t *testing.T) {
	tried := 0
	for seed := range uint64(300) {
		for _, isAnswered := range []bool{true, false} {
			r := &repeater{random: rand.New(rand.NewPCG(seed, 0))}
			for range 12 {
				r.step()
			}
			i := slices.IndexFunc(r.tokens[:], func(token uint64) bool { return token != 0 })
			if i < 0 {
				continue
			}
			tried++
			r.last++
			r.read(pair[i], r.holders(pair[i], i)...).acquire(pair[i], "z", r.last).release(pair[i], "z", r.last).
				read(pair[i], r.holders(pair[i], i)...)
			ops := r.finish(isAnswered)
			if wrong, _ := Linearize(SeparateAcquires(ops), 100*testBudget); !broken(wrong, NoOrder) {
				t.Fatalf("seed %d: Linearize finds %v in %v", seed, wrong, Violation{Ops: ops})
			}
		}
	}
	if tried < 300 {
		t.Errorf("x held a name in only %d histories", tried)
	}
}

func TestALateCopyIsAcceptedOnlyIfTheAcquireWasResentAndItsHoldHasEnded(t *testing.T) {
	granted := func(isResent bool) *script {
		return new(script).private(a, "x", 1, func(op *Op) { op.Again, op.Resent = true, isResent })
	}
	takenAgain := func(s *script) []Op { return s.read(a, Holder{Run: "x", Token: 3}).breaks(a, "x", 3).ops }
	if wrong := violations(takenAgain(granted(true).release(a, "x", 1))); len(wrong) > 0 {
		t.Errorf("a late copy: %v", wrong)
	}
	for name, ops := range map[string][]Op{
		"it was sent once":       takenAgain(granted(false).release(a, "x", 1)),
		"the first hold remains": takenAgain(granted(true)),
		"another run has it":     takenAgain(granted(true).release(a, "x", 1).acquire(a, "y", 2)),
		"the old token returns":  granted(true).release(a, "x", 1).read(a, Holder{Run: "x", Token: 1}).ops,
	} {
		if wrong := violations(ops); len(wrong) == 0 {
			t.Errorf("%s, and nothing is wrong", name)
		}
	}
}
