package clients

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

var (
	crowdSeed = flag.Uint64("seed", 1, "decides the calls of the crowd test and the order of its faults")
	crowdOnly = flag.String("round", "", "limits the crowd test to the rounds whose name contains this text")
)

const (
	// Python, TypeScript and Java give each of fewCallers a connection, and move manyCallers to a stream.
	fewCallers  = 12
	manyCallers = 48
	// rotationGap is the time between two rotations. It is twice the longest poll of a waiting request.
	rotationGap = 20 * time.Second
)

var crowdPrograms = map[string][]string{
	"Go":         {"./crowd"},
	"Python":     {python, "crowd.py"},
	"TypeScript": {"node", "--expose-gc", "crowd.mjs"},
	"Java":       {"java", "@java/crowd.args"},
}

var crowdRounds = []struct {
	name string
	run  func(*crowdRun)
}{
	{"late acquires, few callers", func(c *crowdRun) { c.underLoad(fewCallers, c.delayAcquires) }},
	{"late acquires, many callers", func(c *crowdRun) { c.underLoad(manyCallers, c.delayAcquires) }},
	{"leader kill, few callers", func(c *crowdRun) { c.underLoad(fewCallers, c.killLeader) }},
	{"leader kill, many callers", func(c *crowdRun) { c.underLoad(manyCallers, c.killLeader) }},
	{"silence, many callers", func(c *crowdRun) { c.underLoad(manyCallers, c.silenceBusyConnections) }},
	{"silence, idle connections", (*crowdRun).silenceIdleConnections},
	{"token rotations", func(c *crowdRun) { c.underLoad(manyCallers, c.rotateTwice) }},
	{"growth", (*crowdRun).repeatBatches},
}

// The four crowds keep two cores busy, so this test is not parallel to others.
func TestCrowdSurvivesFaults(t *testing.T) {
	needDrivers(t)
	if runtime.GOOS != "linux" {
		t.Skip("this test counts threads and files in /proc")
	}
	for language, command := range crowdPrograms {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			c := startCrowd(&trial{T: t, command: command})
			var samples []crowdUsage
			for range real.ByLength(2*growthSamples, 1) {
				c.runRounds()
				samples = append(samples, c.measure())
			}
			if real.Long() { // this finds what leaks with each fault, and not with each call
				c.judge.checkGrowth(samples, crowdUsage{"heap": 200_000, "tasks": 3, "threads": 3, "files": 3})
			}
		})
	}
}

func (c *crowdRun) runRounds() {
	for _, i := range c.random.Perm(len(crowdRounds)) {
		round := crowdRounds[i]
		if !strings.Contains(round.name, *crowdOnly) {
			continue
		}
		began := time.Now()
		starved := c.watchStarvation()
		c.judge.setStarved(starved)
		round.run(c)
		c.checkNothingIsLeft()
		c.Logf("%s: %v in %.0f s, of which %.0f s without a CPU",
			round.name, c.judge.takeEvents(), time.Since(began).Seconds(), starved().Seconds())
		if c.Failed() {
			c.Fatalf("the round %q has failed with -seed %d", round.name, *crowdSeed)
		}
	}
}

// underLoad injects a fault while half of the callers make random calls. The others are older: they wait through
// the whole fault, and must get their lock afterwards.
func (c *crowdRun) underLoad(callers int, fault func()) {
	const ref = "crowd/blocked"
	blocker := c.occupy(ref)
	var waiters []*crowdCall
	for range callers / 2 {
		waiters = append(waiters, c.begin(&crowdCall{ref: ref, wait: time.Hour})...)
	}
	c.Await(patience, "the older calls are queued", func() bool {
		state, err := c.admin.LockGet(c.Context(), ref)
		return err == nil && len(state.Waiters) == len(waiters)
	})

	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(c.Context())
	defer stop()
	for range callers / 2 {
		random := rand.New(rand.NewPCG(*crowdSeed, c.random.Uint64()))
		running.Go(func() {
			for ctx.Err() == nil && !c.Failed() {
				c.finish(c.begin(randomCall(random), randomCall(random), randomCall(random)))
			}
		})
	}
	c.idle(time.Second + randomTime(c.random, time.Second))
	fault()
	c.idle(time.Second)
	stop()
	running.Wait()
	c.must(blocker.Release(c.Context()))
	c.finish(waiters)
}

// randomCall holds its lock long enough that the crowd leaves CPU time for other tests.
func randomCall(random *rand.Rand) *crowdCall {
	call := freeCall(random)
	call.hold = randomTime(random, time.Second)
	if random.IntN(2) == 0 {
		call.ref = fmt.Sprint("crowd/contended/", random.IntN(3))
		call.mayBeOccupied = true
		call.wait = []time.Duration{0, 300 * time.Millisecond, 2 * time.Second}[random.IntN(3)]
		call.hold /= 4
	}
	if random.IntN(2) == 0 {
		within := []time.Duration{10 * time.Millisecond, maxLateness / 2}[random.IntN(2)]
		call.cancel = time.Millisecond + randomTime(random, within)
	}
	return call
}

// freeCall locks a name that no other call uses.
func freeCall(random *rand.Rand) *crowdCall {
	return &crowdCall{ref: fmt.Sprintf("crowd/free/%x", random.Uint64()), wait: ampleWait}
}

func randomTime(random *rand.Rand, below time.Duration) time.Duration {
	return time.Duration(random.Int64N(below.Milliseconds())) * time.Millisecond
}

func (c *crowdRun) delayAcquires() {
	before := c.network.delayed.Load()
	c.network.delaysAcquires.Store(true)
	defer c.network.delaysAcquires.Store(false)
	c.idle(3 * time.Second)
	c.Await(patience, "30 acquires were delayed", func() bool { return c.network.delayed.Load() >= before+30 })
}

// silenceBusyConnections first lets the client replace a stream that the previous round has cut. A silence between
// two streams may cost 35 s (clients/DESIGN.md). A client that takes too long gets the silence anyway.
func (c *crowdRun) silenceBusyConnections() {
	before := c.network.streamed.Load()
	real.Poll(leaveSilent, func() bool { return c.network.streamed.Load() > before })
	c.network.silence()
	c.idle(leaveSilent)
}

// silenceIdleConnections fills the client's pool. A lone caller must not try those connections one by one.
func (c *crowdRun) silenceIdleConnections() {
	c.network.onlyNode.Store(c.Leader()) // or the client could escape to a node for which it has no pool
	defer c.network.onlyNode.Store(nil)
	c.network.delaysAcquires.Store(true) // so that the calls overlap
	c.runBatch(2*fewCallers, 1)
	c.network.delaysAcquires.Store(false)
	c.network.silence()
	c.judge.setStarved(func() time.Duration { return 0 }) // a lone caller needs hardly any CPU time
	c.runBatch(1, 3)
}

// rotateTwice revokes the API token with which the older calls began.
func (c *crowdRun) rotateTwice() {
	for _, gap := range []time.Duration{rotationGap, rereadTime} {
		credentials, err := c.admin.UserRotate(c.Context(), "crowd", false)
		c.must(err)
		text, err := api.Marshal(credentials)
		c.must(err)
		c.must(os.WriteFile(c.credentials+".new", text, 0o600))
		c.must(os.Rename(c.credentials+".new", c.credentials))
		c.idle(gap)
	}
}

// repeatBatches finds what leaks with each call.
func (c *crowdRun) repeatBatches() {
	const callsEach = 4
	const calls = manyCallers * callsEach
	var samples []crowdUsage
	for range growthSamples {
		c.runBatch(manyCallers, callsEach)
		c.checkNothingIsLeft()
		samples = append(samples, c.measure())
	}
	c.judge.checkGrowth(samples,
		crowdUsage{"heap": 1000 * calls, "tasks": calls / 8, "threads": calls / 8, "files": calls / 8})
}

// runBatch locks free names. Every fourth call of a caller is cancelled.
func (c *crowdRun) runBatch(callers, callsEach int) {
	var all []*crowdCall
	for range callers {
		calls := make([]*crowdCall, callsEach)
		for i := range calls {
			calls[i] = freeCall(c.random)
			if i%4 == 3 {
				calls[i].cancel = time.Millisecond + randomTime(c.random, 20*time.Millisecond)
			}
		}
		all = append(all, c.begin(calls...)...)
	}
	c.finish(all)
}
