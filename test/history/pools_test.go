package history

import "slices"

const p1, p2, p3 = Name("r:p/1"), Name("r:p/2"), Name("r:p/3")

// anyOf makes an acquire one for n names of the pool p1, p2 and p3.
func anyOf(n int) func(*Op) {
	return func(op *Op) {
		op.Any, op.Pool = n, []Want{{Name: p1}, {Name: p2}, {Name: p3}}
		if op.Outcome != OK {
			op.Wants = slices.Clone(op.Pool)
		}
	}
}

// also adds a name to a grant.
func also(name Name, token uint64) func(*Op) {
	return func(op *Op) { op.Wants = append(op.Wants, Want{Name: name, Token: token}) }
}

// slot returns a history in which x holds p1 with limit 2.
func slot() *script { return new(script).acquire(p1, "x", 1, shared, limit(2)) }

// unanswered returns a history in which x has asked for n names of the pool, and got no answer.
func unanswered(n int) *script { return new(script).acquire(p1, "x", 0, unknown, anyOf(n)) }

func goodPools() map[string]*script {
	return map[string]*script{
		"a full reference refuses a reader": slot().acquire(p1, "y", 2, shared).acquire(p1, "z", 0, shared,
			by(Holder{Name: p1, Run: "x", Token: 1}, Holder{Name: p1, Run: "y", Token: 2})),
		"a limit ends with its hold": slot().acquire(p1, "y", 2, shared).release(p1, "x", 1).
			acquire(p1, "z", 3, shared).acquire(p1, "w", 4, shared),
		"two runs share a pool": new(script).acquire(p2, "x", 1, anyOf(1)).acquire(p1, "y", 2, also(p3, 3), anyOf(2)),
		"an unanswered pool": unanswered(2).read(p3, Holder{Run: "x", Token: 2}).acquire(p1, "y", 3, anyOf(1)).
			read(p2, Holder{Run: "x", Token: 1}),
	}
}

func badPools() []badHistory {
	x1, x2 := Holder{Run: "x", Token: 1}, Holder{Run: "x", Token: 2}
	return []badHistory{
		{"a reader too many", slot().acquire(p1, "y", 2, shared).acquire(p1, "z", 3, shared), Exclusion, false},
		{"a limit below the holders", new(script).acquire(p1, "x", 1, shared).acquire(p1, "y", 2, shared).
			acquire(p1, "z", 3, shared, limit(2)), Exclusion, false},
		{"a held name of a pool", new(script).acquire(p1, "x", 1).acquire(p1, "y", 2, anyOf(1)), Exclusion, false},
		{"too few names", new(script).acquire(p1, "x", 1, anyOf(2)), PoolSize, false},
		{"too many names", new(script).acquire(p1, "x", 1, also(p2, 2), anyOf(1)), PoolSize, false},
		{"a name outside the pool", new(script).acquire("r:p/4", "x", 1, anyOf(1)), PoolSize, false},
		{"too many names without an answer", unanswered(1).read(p1, x1).read(p2, x2), PoolSize, false},
		{"a name of an unanswered pool", unanswered(1).read(p2, x1).acquire(p2, "y", 2), Exclusion, false},
		{"a later run takes from a pool", new(script).pause(second).acquire(p2, "z", 1).
			acquire(p1, "y", 2, anyOf(1), waiting(second/2), since(second)), Order, true},
		{"a reader passes a limit", slot().pause(second).acquire(p1, "z", 2, shared).release(p1, "x", 1).
			acquire(p1, "y", 3, shared, limit(2), waiting(second/2), since(second)), Order, true},
	}
}
