package gate_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"lockd/gate"
)

// farmStops are the commands that stop a farm, and let it go on.
var farmStops = map[string][2]gate.Op{
	"tree-lock": {&gate.Acquire{Run: "ops", Wants: []gate.Want{{Name: farmRoot, Scope: gate.Tree}}},
		&gate.ReleaseRun{Run: "ops"}},
	"freeze": {&gate.SetFreeze{Name: farmRoot, ID: "f", Reason: "x"}, &gate.Unfreeze{Name: farmRoot}},
}

// crowds return the acquire of the i-th job, apart from its run and its wait.
func crowds() map[string]func(i int) *gate.Acquire {
	selecting := func(count uint32, mode gate.Mode, limit uint32, conditions func(int) []string) func(int) *gate.Acquire {
		return func(i int) *gate.Acquire {
			attributes := gate.Attributes{Any: count, Select: selectorOf(conditions(i)...)}
			return &gate.Acquire{Wants: []gate.Want{{Name: farmRoot, Mode: mode}}, Limit: limit, Attributes: attributes}
		}
	}
	all := map[string]func(int) *gate.Acquire{
		"pairs":  selecting(2, gate.Exclusive, 0, farmSelectors["equal"]),
		"shared": selecting(1, gate.Shared, 0, farmSelectors["equal"]),
		"slots":  selecting(1, gate.Shared, 2, farmSelectors["equal"]),
	}
	for name, conditions := range farmSelectors {
		all[name] = selecting(1, gate.Exclusive, 0, conditions)
	}
	return all
}

func newIdleFarm(tb testing.TB, size int) *farm {
	f := newFarm(tb, 0)
	f.each(size, gate.Done, f.add)
	return f
}

// serveCrowd stops the farm, queues jobs for size runners, and lets them go. It returns the entries from then on.
func (f *farm) serveCrowd(size int, stop [2]gate.Op, ask func(int) *gate.Acquire) (entries int) {
	jobs := size / int(ask(0).Any)
	f.apply(&gate.Command{Op: stop[0]})
	f.each(jobs, gate.Queued, func(i int) gate.Op {
		op := ask(i)
		op.Run, op.Wait = fmt.Sprint("w", i), time.Hour
		return op
	})
	f.entries, f.longest = 0, 0
	f.apply(&gate.Command{Op: stop[1]})
	f.each(0, gate.Done, nil)
	if len(f.granted) < jobs-1 { // the last may exclude the runner that is left
		f.Fatalf("%d of %d jobs have a runner", len(f.granted), jobs)
	}
	return f.entries
}

func TestACrowdOfSelectorsIsServedInFewEntries(t *testing.T) {
	for stopName, stop := range farmStops {
		for name, ask := range crowds() {
			f := newIdleFarm(t, 1000)
			if entries := f.serveCrowd(1000, stop, ask); entries > 30 {
				t.Errorf("%s after a %s: %d entries", name, stopName, entries)
			}
			if err := f.table.Check(); err != nil {
				t.Error(err)
			}
		}
	}
}

// The first job excludes the runner, so finding the second takes a look at more lines than an entry has steps for.
func TestARunnerFindsItsJobAmongThousandsOfDifferentSelectors(t *testing.T) {
	f := newFarm(t, 2)
	f.queue(2000, farmSelectors["excluding"])
	if f.each(1, gate.Released, releaseRunner); !slices.Equal(f.granted, []string{"w1"}) {
		t.Errorf("%v have a runner", f.granted)
	}
}

// BenchmarkCrowds measures the arrival and the grants of all jobs. Ten times the size may take twenty times as long.
func BenchmarkCrowds(b *testing.B) {
	for _, name := range []string{"equal", "racks", "pinned", "excluding", "pairs", "shared", "slots"} {
		for _, size := range []int{1000, 10_000} {
			b.Run(fmt.Sprint(name, "/", size), func(b *testing.B) {
				for b.Loop() {
					b.StopTimer()
					f := newIdleFarm(b, size)
					b.StartTimer()
					b.ReportMetric(float64(f.serveCrowd(size, farmStops["freeze"], crowds()[name])), "entries")
					b.ReportMetric(f.longest.Seconds()*1000, "ms-longest")
				}
			})
		}
	}
}

func TestJobsInTurnUseAllRunnersOfALargePoolAlike(t *testing.T) {
	for size, slack := range map[int]int{64: 0, 300: 3} {
		const rounds = 5
		f, uses := newIdleFarm(t, size), make(map[gate.Name]int)
		for range rounds * size {
			op := crowds()["equal"](0)
			op.Run = "job"
			uses[f.apply(&gate.Command{Op: op})[0].Result.Grants[0].Name]++
			f.apply(&gate.Command{Op: &gate.ReleaseRun{Run: op.Run}})
		}
		for i := range size {
			if n := uses[runner(i)]; n < rounds-slack || n > rounds+slack {
				t.Fatalf("runner %d of %d had %d jobs", i, size, n)
			}
		}
	}
}

// The model knows neither shortlists nor sweeps, and they choose other resources. So each command is also
// applied to a copy of the table without them, and must get the same verdict. Check finds a request that was not woken.
func TestShortlistsAndSweepsDecideAsWholePoolsDo(t *testing.T) {
	for seed := range rounds(t, 60) {
		h := newHistory(seeded{rand.New(rand.NewPCG(uint64(seed), 4))})
		h.hasLab = true
		table := h.table.WithLargePools().WithSteps(1 + seed%8)
		for range 100 {
			cmd := h.next()
			h.pair.model.Apply(cmd, 1)
			want, got := table.Copy().WithoutTasks().Apply(cmd, 1).Result, table.Apply(cmd, 1).Result
			if got.Code != want.Code || len(got.Conflicts) != len(want.Conflicts) {
				t.Fatalf("seed %d: %s: got %s, want %s", seed, commandText(cmd), resultText(got), resultText(want))
			}
			for entries := 0; len(slices.Collect(table.Snapshot().AllTasks())) > 0; entries++ {
				if table.Apply(&gate.Command{Op: &gate.Expire{}}, 1); entries > 1000 {
					t.Fatalf("seed %d: %s: the tasks do not end", seed, commandText(cmd))
				}
			}
			requests := slices.Collect(table.Snapshot().AllRequests())
			if err := table.Check(); err != nil || slices.ContainsFunc(requests, table.IsWronglyParked) {
				t.Fatalf("seed %d: %s: a request is wrongly parked, or %v", seed, commandText(cmd), err)
			}
			h.pair.model.counters.Number = max(h.pair.model.counters.Number, table.Counters().Number)
		}
	}
}
