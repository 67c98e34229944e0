package sim

import (
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// README.md explains these environment variables.
const (
	seedsVar      = "LOCKD_SIM_SEEDS"
	firstVar      = "LOCKD_SIM_FIRST"
	operationsVar = "LOCKD_SIM_OPERATIONS"
	timeVar       = "LOCKD_SIM_TIME"
	seedVar       = "LOCKD_SIM_SEED"
	shrinkVar     = "LOCKD_SIM_SHORTEN"
)

const (
	defaultSeeds      = 10_000
	defaultOperations = 2000
	defaultTime       = 20 * time.Second
	defaultShrinkTime = 30 * time.Second
	// checkEvery is the number of entries between two full checks of each table.
	checkEvery = 512
)

// A simulation allocates little and ends soon. Collecting garbage less often takes 300 MB and saves a
// third of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(2000)
	os.Exit(m.Run())
}

func TestPromisesAreKeptUnderFaults(t *testing.T) {
	if os.Getenv(seedVar) != "" {
		t.Skipf("%s is set: TestOneSeed runs", seedVar)
	}
	seeds, limit := numberVar(t, seedsVar, defaultSeeds), durationVar(t, timeVar, defaultTime)
	shrinkTime := durationVar(t, shrinkVar, defaultShrinkTime)
	if testing.Short() || raceDetector {
		seeds = min(seeds, 200)
	}
	operations := numberVar(t, operationsVar, defaultOperations)
	config := func(seed uint64) Config { return Config{Seed: seed, Operations: operations, CheckEvery: checkEvery} }
	var total Stats
	failed := false
	began := time.Now()
	done := runSeeds(numberVar(t, firstVar, 0), seeds, limit, config, func(seed uint64, out Outcome) bool {
		total.Add(&out.Stats)
		if out.Failure != nil {
			failed = true
			t.Errorf("seed %d: %v\n%s", seed, out.Failure, shrunkTrace(config(seed), out.Failure, shrinkTime))
		}
		return failed
	})
	t.Logf("%d seeds of %d operations in %v: %+v", done, operations, time.Since(began).Round(time.Second), total)
	if done < seeds && !failed {
		t.Logf("stopped after %v and %d of %d seeds; set %s to run longer", limit, done, seeds, timeVar)
	}
	rare := []int{
		total.LostUpdates, total.Fenced, total.Installs, total.Resumes, total.Retries,
		total.Superseded, total.Windows, total.Rotations, total.EntriesWithTasks, total.LeftOverBroken,
		total.Slots, total.PoolGrants, total.PoolRepeats, total.ParkedPassed,
		total.Ends, total.Extensions, total.Promotions, total.Kept, total.Hotfixes, total.Selected,
		total.FreezesPassed, total.Nested, total.Takeovers, total.Lifts, total.Reserved,
		total.Duplicates, total.Admitted, total.LetGo, total.ToldLater, total.NestedCycles, total.KeptBroken,
	}
	if done >= 100 && slices.Contains(rare, 0) {
		t.Errorf("the simulation is too tame, one of these never happened: %+v", total)
	}
}

// runSeeds runs simulations on all cores until the time limit, or until stop returns true for an
// outcome. It returns the number of simulations.
func runSeeds(first, seeds int, limit time.Duration, config func(seed uint64) Config, stop func(seed uint64, out Outcome) bool) int {
	var (
		workers sync.WaitGroup
		next    atomic.Int64
		mu      sync.Mutex
		stopped bool
		done    int
	)
	end := time.Now().Add(limit)
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for {
				i := int(next.Add(1)) - 1
				if i >= seeds || time.Now().After(end) {
					return
				}
				seed := uint64(first + i)
				out := Run(config(seed))
				mu.Lock()
				if !stopped {
					done++
					stopped = stop(seed, out)
				}
				over := stopped
				mu.Unlock()
				if over {
					return
				}
			}
		})
	}
	workers.Wait()
	return done
}

// shrunkTrace shrinks a failing history and returns the end of its trace.
func shrunkTrace(config Config, failure *Failure, limit time.Duration) string {
	config.Skip = Shrink(config, failure, limit)
	var trace strings.Builder
	config.Trace = &trace
	out := Run(config)
	lines := strings.Split(strings.TrimSpace(trace.String()), "\n")
	const maxLines = 150
	if len(lines) > maxLines {
		lines = append([]string{"..."}, lines[len(lines)-maxLines:]...)
	}
	return strings.Join(lines, "\n") + "\n" + out.Failure.Error() +
		"\n\nthe whole history: " + seedVar + "=" + strconv.FormatUint(config.Seed, 10) + " go test -v -run TestOneSeed ./test/sim"
}

func TestOneSeed(t *testing.T) {
	if os.Getenv(seedVar) == "" {
		t.Skipf("%s is not set", seedVar)
	}
	var trace strings.Builder
	out := Run(Config{
		Seed: uint64(numberVar(t, seedVar, 0)), Operations: numberVar(t, operationsVar, defaultOperations), CheckEvery: 1, Trace: &trace,
	})
	t.Logf("%s%+v", trace.String(), out.Stats)
	if out.Failure != nil {
		t.Error(out.Failure)
	}
}

func TestASeedAlwaysGivesTheSameHistory(t *testing.T) {
	for seed := range uint64(5) {
		var traces [2]strings.Builder
		config := Config{Seed: seed, Operations: 500, CheckEvery: checkEvery}
		untraced := Run(config)
		for i := range traces {
			config.Trace = &traces[i]
			if out := Run(config); out.Digest != untraced.Digest || out.Stats != untraced.Stats {
				t.Errorf("seed %d: digest %x with %+v, then %x with %+v", seed, untraced.Digest, untraced.Stats, out.Digest, out.Stats)
			}
		}
		if traces[0].String() != traces[1].String() {
			t.Errorf("seed %d: two histories", seed)
		}
	}
	a, b := Run(Config{Seed: 1, Operations: 500}), Run(Config{Seed: 2, Operations: 500})
	if a.Digest == b.Digest {
		t.Error("two seeds have the same history")
	}
}

// If the environment of the lock table has a bug, the check that is made for it must fail.
// Some bugs show in few seeds, so each search begins with the seed that showed it last time.
func TestBugsOfTheEnvironmentAreDetected(t *testing.T) {
	if raceDetector {
		t.Skip("a simulation runs in one goroutine")
	}
	for _, test := range []struct {
		name   string
		bug    Bug
		from   int
		checks []string
	}{
		{"keepalives and reads without a read index", NoReadIndex, 7, []string{"expiry", "client exclusion", "reads"}},
		{"leadership confirmed from when the response arrives", LeaseFromResponse, 370, []string{"expiry", "client exclusion", "reads"}},
		{"keepalives acknowledged during an expiry", AckDuringExpiry, 144, []string{"expiry", "client exclusion"}},
		{"reads and keepalives served before the leader is ready", ServeBeforeReady, 84, []string{"expiry", "client exclusion", "reads"}},
		{"entries committed without a quorum", CommitWithoutQuorum, 1, []string{"log", "replicas differ"}},
		{"forwarded commands applied twice", ForwardTwice, 1, []string{"copies"}},
		{"client leases that start with the answer", ClientLeaseFromAnswer, 1312, []string{"client exclusion", "expiry"}},
		{"a lease margin smaller than the difference of clocks", SmallMargin, 851, []string{"client exclusion"}},
		{"storage that ignores tokens", NoFencing, 39, []string{"fencing"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var detected *Failure
			config := func(seed uint64) Config { return Config{Seed: seed, Operations: defaultOperations, Bug: test.bug} }
			done := runSeeds(test.from, 3000, 3*time.Minute, config, func(seed uint64, out Outcome) bool {
				if out.Failure != nil && slices.Contains(test.checks, out.Failure.Check) {
					detected = out.Failure
					t.Logf("seed %d: %v", seed, detected)
				}
				return detected != nil
			})
			if detected == nil {
				t.Fatalf("not detected in %d seeds", done)
			}
		})
	}
}

// The bug must be a frequent one. A rare one needs most of the history that has led to it.
func TestAShrunkHistoryFailsTheSameCheck(t *testing.T) {
	config := Config{Seed: 3, Operations: 400, Bug: ForwardTwice}
	for ; ; config.Seed++ {
		out := Run(config)
		if out.Failure == nil || out.Failure.Check != "copies" {
			continue
		}
		config.Skip = Shrink(config, out.Failure, time.Minute)
		again := Run(config)
		if again.Failure == nil || again.Failure.Check != out.Failure.Check {
			t.Errorf("seed %d: %v became %v", config.Seed, out.Failure, again.Failure)
		}
		if all := len(plan(config.Operations)); all-len(config.Skip) > all/2 {
			t.Errorf("seed %d: %d of %d actions remain", config.Seed, all-len(config.Skip), all)
		}
		return
	}
}

func numberVar(t *testing.T, name string, otherwise int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func durationVar(t *testing.T, name string, otherwise time.Duration) time.Duration {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return d
}
