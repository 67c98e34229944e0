package gate

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"
)

// deep is the name of a reference with many others above it.
var deep = strings.Repeat("deep/", 31)

// crowd returns 63 names.
func crowd(m Mode) (wants []Want) {
	for i := range 63 {
		wants = append(wants, Want{Name: ref(fmt.Sprint("s", i)), Mode: m})
	}
	return MergeWants(wants)
}

// devices returns a pool of 64 names.
func devices(prefix string, m Mode) (wants []Want) {
	for i := range MaxWants {
		wants = append(wants, Want{Name: ref(fmt.Sprintf("%s/%02d", prefix, i)), Mode: m})
	}
	return wants
}

// costly is a command and the table that makes it costly.
type costly struct {
	fill func(acquire func(run string, wait time.Duration, wants ...Want))
	op   Op
	// times is how often the entry has the command, if more than once.
	times int
	// pools says that fill's waiting requests for 64 names want any 2.
	pools bool
	// each, if it is set, takes the place of op.
	each func(i int) Op
}

var costliest = map[string]costly{
	"end of a session with 300000 holds": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i := range 300_000 {
				acquire("big", 0, Want{Name: ref(fmt.Sprint("a/", i))})
			}
		},
		op: &CloseSession{},
	},
	"release above 30000 waiting requests": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			acquire("freeze", 0, Want{Name: ref("a"), Scope: Tree})
			for i := range 30_000 {
				acquire(fmt.Sprint("r", i), time.Hour, Want{Name: ref(fmt.Sprint("a/", i))})
			}
		},
		op: give("freeze", "a"),
	},
	"end of a session with 250 requests of 63 names": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i := range 251 {
				acquire(fmt.Sprint("r", i), time.Hour, crowd(Exclusive)...)
			}
		},
		op: &CloseSession{},
	},
	"250 tries of a tree over 9999 own holds": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			acquire("other", 0, Want{Name: ref("z")})
			for i := range 9999 {
				acquire("big", 0, Want{Name: ref(fmt.Sprint(deep, i))})
			}
		},
		op: &Acquire{Run: "big", Wants: []Want{{Name: ref("deep"), Scope: Tree}, {Name: ref("z")}}}, times: 250,
	},
	"wait of a run with 10000 holds": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			acquire("other", 0, Want{Name: ref("a")}, Want{Name: ref("b/b")})
			for i := range 10_000 {
				acquire("big", 0, Want{Name: ref(fmt.Sprint(deep, i))})
				acquire(fmt.Sprint("r", i), time.Hour, Want{Name: ref("a")}, Want{Name: ref(fmt.Sprint("b/", i)), Scope: Tree})
			}
			acquire("first", time.Hour, Want{Name: ref("b"), Mode: Shared, Scope: Tree})
		},
		op: take("big", time.Hour, "b/b"),
	},
	"wait for runs with 60 names each": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			acquire("other", 0, Want{Name: ref("a")})
			acquire("me", 0, Want{Name: ref("me")})
			acquire("first", time.Hour, Want{Name: ref("me")})
			for i := range MaxMoved / 60 {
				run := fmt.Sprint("r", i)
				acquire(run, 0, Want{Name: ref(fmt.Sprint("b/", i))})
				wants := []Want{{Name: ref("a")}}
				for j := range 59 {
					wants = append(wants, Want{Name: ref(fmt.Sprint("c/", i, "/", j))})
				}
				acquire(run, time.Hour, wants...)
			}
		},
		op: &Acquire{Run: "me", Wait: time.Hour, Wants: []Want{{Name: ref("b"), Scope: Tree}}},
	},
	"250 requests that close a cycle of 10000 runs": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			name := func(i int) Want { return Want{Name: ref(fmt.Sprint("own/", i))} }
			for i := range 10_000 {
				acquire(fmt.Sprint("r", i), 0, name(i))
			}
			for i := range 9999 {
				acquire(fmt.Sprint("r", i), time.Hour, name(i+1))
			}
		},
		op: take("r9999", time.Hour, "own/0"), times: 250,
	},
	"250 requests for names that 1700 runs share": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i := range 1700 {
				acquire(fmt.Sprint("r", i), 0, crowd(Shared)...)
			}
			acquire("me", 0, Want{Name: ref("me")})
			acquire("other", time.Hour, Want{Name: ref("me")})
		},
		op: &Acquire{Run: "me", Wait: time.Hour, Wants: crowd(Exclusive)}, times: 250,
	},
	"250 tries of a key with 10000 holders": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i := range MaxLimit {
				acquire(fmt.Sprint("r", i), 0, Want{Name: Name{Key, "slots"}, Mode: Shared})
			}
		},
		op: &Acquire{Run: "me", Limit: 10_000, Wants: []Want{{Name: Name{Key, "slots"}}}}, times: 250,
	},
	"grant of the last slot of 10000": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i := range MaxLimit - 1 {
				acquire(fmt.Sprint("r", i), 0, Want{Name: Name{Key, "slots"}})
			}
		},
		op: &Acquire{Run: "me", Limit: MaxLimit, Wants: []Want{{Name: Name{Key, "slots"}}}},
	},
	// 1650 runs share 63 names, one wants them all and f, and a thousand wait for f.
	"release that a thousand wait for": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i := range 1650 {
				acquire(fmt.Sprint("r", i), 0, crowd(Shared)...)
			}
			acquire("f", 0, Want{Name: ref("f")})
			acquire("all", time.Hour, append(crowd(Exclusive), Want{Name: ref("f")})...)
			for i := range 1000 {
				acquire(fmt.Sprint("r", i), time.Hour, Want{Name: ref("f")})
			}
		},
		op: give("f", "f"),
	},
	"the last of 64 holders asks for more of their pool": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i, w := range devices("lab", Exclusive) {
				acquire(fmt.Sprint("r", i), 0, w)
			}
			for i := range MaxWants - 2 {
				acquire(fmt.Sprint("r", i), time.Hour, devices("lab", Exclusive)...)
			}
		},
		pools: true, times: 4,
		op: &Acquire{Run: "r62", Wait: time.Hour, Wants: devices("lab", Exclusive), Attributes: Attributes{Any: 2}},
	},
	"250 names for a run that waits for a pool of crowded names": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			for i := range MaxListed {
				acquire(fmt.Sprint("r", i), 0, devices("lab", Shared)...)
			}
			acquire("me", time.Hour, devices("lab", Exclusive)...)
		},
		pools: true, times: 250,
		each: func(i int) Op { return take("me", 0, fmt.Sprint("own/", i)) },
	},
	"release of a tree above 1000 parked requests": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			acquire("job", 0, Want{Name: ref("lab"), Mode: Shared, Scope: Tree})
			acquire("persistent", 0, Want{Name: ref("lab"), Mode: Shared, Scope: Tree})
			for i := range 1000 {
				acquire(fmt.Sprint("r", i), time.Hour, devices(fmt.Sprint("lab/", i), Exclusive)...)
			}
		},
		pools: true, op: give("job", "lab"),
	},
	"end of a freeze above 1000 parked requests": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			acquire("persistent", 0, Want{Name: ref("lab"), Scope: Tree})
			for i := range 1000 {
				acquire(fmt.Sprint("r", i), time.Hour, devices("lab", Exclusive)...)
			}
		},
		pools: true, op: give("persistent", "lab"),
	},
	"a freeze that goes first above 1000 waiting holders": {
		fill: func(acquire func(string, time.Duration, ...Want)) {
			acquire("busy", 0, devices("lab", Exclusive)...)
			for i := range 1000 {
				acquire(fmt.Sprint("r", i), 0, Want{Name: ref(fmt.Sprint("lab/jobs/", i))})
				acquire(fmt.Sprint("r", i), time.Hour, devices("lab", Exclusive)...)
			}
		},
		pools: true,
		op: &Acquire{
			Run: "ops", Wait: time.Hour, Wants: []Want{{Name: ref("lab"), Scope: Tree}}, Attributes: Attributes{First: true},
		},
	},
}

func TestASearchFollowsAChainOfAbout2000Runs(t *testing.T) {
	for runs, want := range map[int]Code{2000: Deadlock, 2200: Overloaded} {
		table := New()
		table.Apply(&Command{Op: &RaiseLevel{Level: MaxLevel}}, 1)
		session := table.Apply(&Command{Op: &OpenSession{TTL: time.Hour, Nonce: 1}}, 1).Result.Session
		var last Code
		for next, wait := range []time.Duration{0, time.Hour} {
			for i := range runs {
				op := take(fmt.Sprint("r", i), wait, fmt.Sprint("own/", (i+next)%runs))
				last = table.Apply(&Command{Session: session, Op: op}, 1).Result.Code
			}
		}
		if last != want {
			t.Errorf("the request that closes a cycle of %d runs gets code %d, want %d", runs, last, want)
		}
	}
}

// BenchmarkCostliestEntries applies single commands that clients have made as costly as the
// limits allow: none may delay the commands of others for more than some milliseconds. Each
// needs a large table, so run it with -benchtime 5x.
func BenchmarkCostliestEntries(b *testing.B) {
	for name, x := range costliest {
		b.Run(name, func(b *testing.B) {
			for range b.N {
				b.StopTimer()
				t := New()
				t.Apply(&Command{Op: &RaiseLevel{Level: MaxLevel}}, 1)
				session := t.Apply(&Command{Op: &OpenSession{TTL: time.Hour, Nonce: 1}}, 1).Result.Session
				x.fill(func(run string, wait time.Duration, wants ...Want) {
					acquire := &Acquire{Run: run, Wait: wait, Wants: MergeWants(wants), Persistent: run == "persistent"}
					if x.pools && wait > 0 && len(wants) == MaxWants {
						acquire.Any = 2
					}
					if wants[0].Name.Kind == Key {
						acquire.Limit = MaxLimit
					}
					cmd := &Command{Session: session, Op: acquire}
					if code := t.Apply(cmd, 1).Result.Code; code != Acquired && code != Queued {
						b.Fatalf("%s: code %d", run, code)
					}
				})
				runtime.GC()
				b.StartTimer()
				commands := make([]*Command, max(1, x.times))
				for i := range commands {
					commands[i] = &Command{Session: session, Op: x.op}
					if x.each != nil {
						commands[i].Op = x.each(i)
					}
				}
				t.ApplyEntry(commands, 1)
			}
		})
	}
}
