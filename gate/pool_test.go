package gate_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"lockd/gate"
)

// crowded makes a command of a history in which most runs hold something and wait for more.
func (g *generator) crowded() *gate.Command {
	if len(g.model.sessions) == 0 {
		return &gate.Command{Op: &gate.OpenSession{TTL: time.Minute}}
	}
	if g.chance(25) {
		return g.release()
	}
	a := &gate.Acquire{Run: g.run(), Wait: time.Minute, Persistent: g.chance(15)}
	if g.chance(5) {
		return g.promote()
	}
	g.references(a)
	if g.stopping(a); a.Extend {
		return g.release()
	}
	return &gate.Command{Session: g.model.sessions[0].ID, Op: a}
}

// The other random histories seldom have a cycle through a pool or a slot. Here a run takes nothing while it
// waits, so no deadlock may remain: every request that was accepted is granted in the end.
func TestPoolsAndLimitsLeaveNoDeadlock(t *testing.T) {
	refused, parked := 0, 0
	for seed := range rounds(t, 60) {
		h := newHistory(seeded{rand.New(rand.NewPCG(uint64(seed), 4))})
		h.thorough = 1000
		apply := func(cmd *gate.Command) gate.Result {
			h.told = append(h.told, commandText(cmd))
			out, err := h.apply(cmd, 1)
			if err != nil {
				t.Fatalf("seed %d: %v\n%s", seed, err, h.story())
			}
			return out.Result
		}
		for range 60 {
			cmd := h.crowded()
			if a, isAcquire := cmd.Op.(*gate.Acquire); isAcquire {
				if r, waits := h.pair.model.waiting(a.Run); waits {
					if r.Parked {
						parked++
					}
					continue
				}
			}
			if apply(cmd).Code == gate.Deadlock {
				refused++
			}
		}
		for range 2 * len(universeRuns) { // a run may need one round for an expiry, and one for its release
			for _, run := range universeRuns {
				holds, request := h.pair.model.run(run)
				if request == nil && len(holds) > 0 {
					apply(&gate.Command{Session: h.pair.model.sessions[0].ID, Op: &gate.ReleaseRun{Run: run}})
				}
				for _, hold := range holds {
					if request != nil && avoids(*request, *hold) { // its pool waits for the expiry (rule 24)
						apply(&gate.Command{Op: &gate.Expire{Windows: []uint64{hold.Window.Token}}})
					}
				}
			}
		}
		if left := h.table.Snapshot().Size().Requests; left > 0 {
			t.Fatalf("seed %d: %d requests wait for ever\n%s", seed, left, h.story())
		}
	}
	if refused == 0 || parked == 0 {
		t.Errorf("%d deadlocks were refused, and %d requests were parked", refused, parked)
	}
}

// atLevels runs a test at each level that has pools.
func atLevels(t *testing.T, test func(t *testing.T, level uint32)) {
	for level := uint32(2); level <= gate.MaxLevel; level++ {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) { test(t, level) })
	}
}

func TestParkingManyRequestsIsSpreadOverEntries(t *testing.T) { atLevels(t, parkManyRequests) }

func parkManyRequests(t *testing.T, level uint32) {
	const waiters = 500
	table := gate.New()
	apply := func(session gate.SessionID, op gate.Op) gate.Outcome {
		return table.Apply(&gate.Command{Session: session, Op: op}, 1)
	}
	var pool []gate.Want
	for _, text := range []string{"a", "b", "c"} {
		pool = append(pool, gate.Want{Name: gate.Name{Kind: gate.Reference, Text: text}})
	}
	countParked := func() (count int) {
		for r := range table.Snapshot().AllRequests() {
			if r.Parked {
				count++
			}
		}
		return count
	}
	// finish lets the table do its tasks, and checks that each entry does a part.
	finish := func(before, want int) {
		t.Helper()
		for range waiters {
			now := countParked()
			if change := max(now-before, before-now); change > gate.MaxSteps {
				t.Fatalf("one entry has changed %d requests", change)
			}
			before = now
			apply(gate.SessionID{}, &gate.Expire{})
		}
		if err := table.Check(); err != nil || before != want {
			t.Fatalf("%d requests are parked, want %d: %v", before, want, err)
		}
	}
	apply(gate.SessionID{}, &gate.RaiseLevel{Level: level})
	session := apply(gate.SessionID{}, &gate.OpenSession{TTL: time.Minute}).Result.Session
	apply(gate.SessionID{}, &gate.Acquire{Run: "broken", Wants: pool[:1]})
	apply(session, &gate.Acquire{Run: "job", Wants: pool[1:2]})
	apply(session, &gate.Acquire{Run: "repair", Wants: pool[1:2], Wait: time.Minute, Persistent: true})
	for i := range waiters {
		apply(session, &gate.Acquire{Run: fmt.Sprint("w", i), Wants: pool, Wait: time.Minute, Attributes: gate.Attributes{Any: 2}})
	}
	finish(0, 0)
	apply(session, &gate.ReleaseRun{Run: "job"})
	finish(0, waiters)
	if got := apply(session, &gate.Acquire{Run: "single", Wants: pool[2:]}).Result.Code; got != gate.Acquired {
		t.Errorf("the free name is kept from others: %v", got)
	}
	apply(gate.SessionID{}, &gate.ReleaseRun{Run: "broken"})
	finish(waiters, 0)
	ended := apply(session, &gate.ReleaseRun{Run: "single"}).EndedRequests
	if len(ended) != 1 || ended[0].Result.Run != "w0" {
		t.Errorf("the first waiter has lost its place: %+v", ended)
	}
}

func TestTheNewFieldsNeedLevelTwo(t *testing.T) {
	ref, key := []gate.Want{{Name: gate.Name{Kind: gate.Reference}}}, []gate.Want{{Name: gate.Name{Kind: gate.Key}}}
	for op, want := range map[gate.Op]uint32{
		&gate.Acquire{Wants: key, Limit: 2}:                                1,
		&gate.Acquire{Wants: ref}:                                          1,
		&gate.Break{Token: 1}:                                              1,
		&gate.Acquire{Wants: ref, Limit: 2}:                                2,
		&gate.Acquire{Wants: ref, Attributes: gate.Attributes{Any: 1}}:     2,
		&gate.Acquire{Wants: ref, Attributes: gate.Attributes{HoldFor: 1}}: 2,
		&gate.Break{Request: 1}:                                            2,
	} {
		if got := (&gate.Command{Op: op}).Level(); got != want {
			t.Errorf("%+v needs level %d, want %d", op, got, want)
		}
	}
}

// poolTable is a table with the real bound on an entry's work, and a session.
type poolTable struct {
	*gate.Table
	session gate.SessionID
}

func newPoolTable(level uint32) poolTable {
	table := gate.New()
	table.Apply(&gate.Command{Op: &gate.RaiseLevel{Level: level}}, 1)
	return poolTable{table, table.Apply(&gate.Command{Op: &gate.OpenSession{TTL: time.Minute}}, 1).Result.Session}
}

// ask waits for count of the words, which are written as in a scenario, or with 0 for all.
func (x poolTable) ask(run string, count uint32, words ...string) {
	op := &gate.Acquire{Run: run, Wait: time.Minute, Persistent: run == "ops", Attributes: gate.Attributes{Any: count}}
	for _, word := range words {
		want, _ := parseWant(word)
		op.Wants = append(op.Wants, want)
	}
	x.Apply(&gate.Command{Session: x.session, Op: op}, 1)
}

func TestAPoolAmongManyReadersHidesNoneOfThem(t *testing.T) { atLevels(t, poolAmongReaders) }

func poolAmongReaders(t *testing.T, level uint32) {
	x := newPoolTable(level)
	x.ask("writer", 0, "a", "b")
	x.ask("other", 0, "c")
	x.ask("pool", 2, "a:shared", "b:shared", "c:shared")
	for i := range gate.MaxSteps {
		x.ask(fmt.Sprint("reader", i), 0, "a:shared")
	}
	x.ask("late", 0, "b:shared")
	x.Apply(&gate.Command{Session: x.session, Op: &gate.ReleaseRun{Run: "writer"}}, 1)
	for range 10 {
		x.Apply(&gate.Command{Op: &gate.Expire{}}, 1)
	}
	if left := x.Snapshot().Size().Requests; left != 0 {
		t.Errorf("%d requests still wait: %v", left, x.Check())
	}
}

func TestALargePoolDoesNotDelayTheReturnOfAnother(t *testing.T) { atLevels(t, largePoolAndAnother) }

func largePoolAndAnother(t *testing.T, level uint32) {
	x := newPoolTable(level)
	var large []string
	for i := range 20 {
		large = append(large, fmt.Sprintf("lab/a%02d", i))
	}
	x.ask("ops", 0, "lab:tree")
	x.ask("large", 2, large...)
	x.ask("small", 2, "lab/y", "lab/z")
	if ended := x.Apply(&gate.Command{Op: &gate.ReleaseRun{Run: "ops"}}, 1).EndedRequests; len(ended) != 2 {
		t.Errorf("the end of the freeze has granted %d of 2 requests", len(ended))
	}
}

// The model has no tasks. Check finds a request that they have left behind although it is grantable.
func TestTasksForgetNoRequestForAPoolOrASlot(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	atLevels(t, tasksOfPools)
}

func tasksOfPools(t *testing.T, level uint32) {
	for seed := range rounds(t, 200) {
		g := newGenerator(seeded{rand.New(rand.NewPCG(uint64(seed), 5))}, newModel())
		x := newPoolTable(level)
		x.WithSteps(1 + seed%8).WithLooseHolds(seed % 5)
		for step := range 80 {
			run := fmt.Sprint("r", g.n(12))
			cmd := &gate.Command{Op: &gate.ReleaseRun{Run: run}}
			if g.chance(65) {
				a := &gate.Acquire{Run: run, Wait: time.Minute, Persistent: g.chance(25)}
				if g.references(a); level >= 3 {
					g.stopping(a)
				}
				if a.Persistent && g.chance(50) {
					a.HoldFor = time.Hour
				}
				cmd = &gate.Command{Session: x.session, Op: a}
			}
			x.Apply(cmd, 1)
			for range g.n(3) * 10 {
				x.Apply(&gate.Command{Op: &gate.Expire{}}, 1)
			}
			if err := x.Check(); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
			for r := range x.Snapshot().AllRequests() {
				if x.IsWronglyParked(r) {
					t.Fatalf("seed %d, step %d: request %d has Parked %t", seed, step, r.Number, r.Parked)
				}
			}
		}
	}
}

func TestAParkedRequestComesBackInAnEntryThatDoesOtherWork(t *testing.T) {
	for _, holds := range []int{gate.MaxSteps * 3 / 5, gate.MaxSteps} {
		l := newLab(t, 2)
		var others []gate.Want
		for i := range holds {
			others = append(others, gate.Want{Name: gate.Name{Kind: gate.Reference, Text: fmt.Sprint("other/", i)}})
		}
		l.want("large", 0, others, gate.Acquired)
		l.do(&gate.Acquire{Run: "repair", Wants: l.devices})
		l.want("first", 2, l.devices, gate.Queued)
		l.want("second", 1, l.devices, gate.Queued)
		out := l.table.ApplyEntry([]*gate.Command{{Op: &gate.ReleaseRun{Run: "large"}}, {Op: &gate.ReleaseRun{Run: "repair"}}}, 1)
		if ended := out[1].EndedRequests; len(ended) != 1 || ended[0].Result.Run != "first" {
			t.Errorf("beside %d holds that end: granted %+v", holds, ended)
		}
	}
}
