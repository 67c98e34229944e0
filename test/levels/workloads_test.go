package levels

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/gate"
)

// A workload is a kind of log.
type workload struct {
	name string
	// since is the first level that has it.
	since uint32
	play  func(*log)
}

// upgrade is the workload that begins one level lower.
const upgrade = "upgrade"

var workloads = []workload{
	{"few-names", 1, crowd{entries: 300, devices: 12, runs: 40, width: 3, pools: 3, selectors: 2}.play},
	{"wide-requests", 1, crowd{entries: 100, devices: 150, runs: 80, width: 64, pools: 3}.play},
	{"many-waiters", 1, crowd{entries: 150, devices: 80, runs: 600, width: 2, pools: 2, selectors: 1}.play},
	{"own-trees", 1, crowd{entries: 150, devices: 24, runs: 20, width: 4, pools: 3, selectors: 1, ownHolds: 128}.play},
	{"large-run", 1, largeRun},
	{"knot", 1, knot{crowd{runs: 14}}.play},
	{"small-knot", 1, knot{crowd{runs: 4}}.play},
	{"shared-name", 2, sharedName},
	{"pools", 2, crowd{entries: 150, devices: 30, runs: 150, width: 10, pools: 8}.play},
	{upgrade, 2, func(l *log) {
		crowd{entries: 100, devices: 30, runs: 60, width: 6, pools: 5, selectors: 1, upgradeTo: l.level + 1}.play(l)
	}},
	{"selectors", 3, crowd{entries: 150, devices: 60, runs: 150, width: 8, pools: 2, selectors: 6}.play},
	{"large-lab", 3, crowd{entries: 100, devices: 600, runs: 200, width: 4, pools: 1, selectors: 6}.play},
	{"largest-lab", 3, largestLab},
	{"deep-freeze", 4, deepFreeze},
	{"long-history", 4, longHistory},
	{"outdated-builds", 5, outdatedBuilds},
	{"clock-steps", 5, clockSteps},
	{"duplicates", 6, duplicates},
	{"broken-jobs", 6, brokenJobs},
	{"nested-ring", 6, nestedRing},
	{"metered-lab", 7, meteredLab{devices: 1000, selectors: 200}.play},
	{"nested-lab", 7, meteredLab{devices: 600, isNested: true}.play},
	{"kept-breaks", 7, keptBreaks},
	{"unnamed-waits", 7, unnamedWaits},
}

func workloadsOf(level uint32) []workload {
	return slices.DeleteFunc(slices.Clone(workloads), func(w workload) bool { return w.since > level })
}

func (w workload) write(t *testing.T, level uint32, seed uint64) *log {
	if w.name == upgrade {
		level--
	}
	l := &log{Replica: NewReplica(fmt.Sprint(w.name, "-", seed)), t: t, level: level,
		random: rand.New(rand.NewPCG(seed, uint64(level)))}
	l.do(&gate.StartTerm{Term: 1, Leader: "n1"})
	l.do(&gate.RaiseLevel{Level: level})
	w.play(l)
	return l
}

// largeRun lets a run grow, hold by hold, past what a search may spend on a tree, and on going first.
func largeRun(l *log) {
	session, door := l.openSession(), []gate.Want{{Name: ref("door")}}
	l.holdAll("keeper", door)
	l.entry(&gate.Command{Session: session, Op: &gate.Acquire{Run: "waiter", Wants: door, Wait: time.Minute}})
	names := below("deep"+strings.Repeat("/d", gate.MaxSegments-2), gate.MaxSearch+2)
	const last = 5
	l.holdAll("large", names[last:])
	for _, w := range names[:last] {
		l.holdAll("large", []gate.Want{w})
		l.entry(&gate.Command{Session: session, Op: &gate.Acquire{
			Run: "large", Wants: door, Wait: time.Minute, Reason: "urgent", Attributes: gate.Attributes{First: true},
		}})
		l.do(&gate.Release{Run: "large", Gives: []gate.Give{{Name: door[0].Name}}})
		l.do(&gate.Acquire{Run: "large", Wants: tree(ref("deep"))})
		l.do(&gate.Release{Run: "large", Gives: []gate.Give{{Name: ref("deep")}}})
	}
	// Earlier commands of the entry decide whether its refusal says to try again.
	for _, size := range []int{gate.MaxSearch / 10, gate.MaxSearch/10 + 1} {
		run := fmt.Sprint("earlier", size)
		l.holdAll(run, below(run, size))
		l.entry(&gate.Command{Op: &gate.Acquire{Run: run, Wants: tree(ref("%s", run))}},
			&gate.Command{Op: &gate.Acquire{Run: "large", Wants: tree(ref("deep"))}})
	}
	// It grows past the bound again, while it waits for its tree.
	l.do(&gate.ReleaseRun{Run: "large"})
	l.holdAll("keeper", []gate.Want{{Name: ref("deep")}})
	l.do(&gate.ReleaseRun{Run: "waiter"})
	l.entry(&gate.Command{Session: session, Op: &gate.Acquire{Run: "large", Wants: tree(ref("deep")), Wait: time.Minute}})
	l.holdAll("large", names[:2*gate.MaxSteps])
	l.do(&gate.ReleaseRun{Run: "keeper"})
}

// sharedName hides a persistent hold behind more holds than a review looks at, and then lets it come into sight.
func sharedName(l *log) {
	session, pool := l.openSession(), below("lab", 2)
	shared := []gate.Want{{Name: pool[0].Name, Mode: gate.Shared}}
	for i := range gate.MaxListed + 1 {
		l.entry(&gate.Command{Session: session, Op: &gate.Acquire{Run: fmt.Sprint("r", i), Wants: shared}})
	}
	l.holdAll("repair", shared)
	for i := range 4 {
		op := &gate.Acquire{Run: fmt.Sprint("job", i), Wants: pool, Wait: time.Minute, Attributes: gate.Attributes{Any: 2}}
		l.entry(&gate.Command{Session: session, Op: op})
		l.do(&gate.ReleaseRun{Run: fmt.Sprint("r", i)})
	}
}

// largestLab makes the scans of resources run into their bounds.
func largestLab(l *log) {
	session, devices := l.openSession(), below("lab/a", gate.MaxResources-1)
	spare := gate.Resource{Name: ref("lab/spare"), Labels: "\nos=spare\n"}
	commands := []*gate.Command{{Op: &gate.SetResource{Resource: spare}}}
	for _, w := range devices {
		commands = append(commands, &gate.Command{Op: &gate.SetResource{Resource: gate.Resource{Name: w.Name}}})
	}
	l.entry(commands...)
	selecting := func(run string, conditions ...string) *gate.Command {
		op := &gate.Acquire{
			Run: run, Wants: []gate.Want{{Name: ref("lab")}}, Wait: time.Minute, Attributes: gate.Attributes{Any: 1},
		}
		op.Select, _ = gate.ParseSelector(conditions)
		return &gate.Command{Session: session, Op: op}
	}
	l.entry(selecting("holder", "os=spare"))
	// None of these selectors matches below lab/a, but with each the tree lock must look at more resources.
	for i := range 4 {
		l.entry(selecting(fmt.Sprint("waiter", i), "os=spare", fmt.Sprint("rack!=", i)))
		l.do(&gate.Acquire{Run: "rack", Wants: tree(ref("lab/a"))})
		l.do(&gate.ReleaseRun{Run: "rack"})
	}
	// The holder finds its relabelled device again, until it has too many other holds.
	l.do(&gate.SetResource{Resource: gate.Resource{Name: spare.Name}})
	const last = 4
	l.holdAll("holder", devices[last:])
	for _, w := range devices[:last] {
		l.holdAll("holder", []gate.Want{w})
		l.entry(selecting("holder", "os=spare"))
	}
}

// outdatedBuilds has more builds refused in their turn than one entry has steps for.
func outdatedBuilds(l *log) {
	session, shop := l.openSession(), []gate.Want{{Name: ref("shop")}}
	l.holdAll("keeper", shop)
	const builds = 3 * gate.MaxSteps
	for n := builds; n > 0; n-- {
		op := &gate.Acquire{Run: fmt.Sprint("build", n), Wants: shop, Wait: gate.MaxLongWait}
		op.BuildNumber = uint64(n)
		l.entry(&gate.Command{Session: session, Op: op})
	}
	l.do(&gate.ReleaseRun{Run: "keeper"})
	l.do(&gate.ReleaseRun{Run: fmt.Sprint("build", builds)})
	l.do(&gate.ResetBuildNumber{Name: shop[0].Name})
}

// clockSteps moves windows, kept failures, retries and freezes, on both sides of the step's inherited token.
func clockSteps(l *log) {
	const minute = gate.Wall(60_000)
	var inherited uint64
	for i, by := range []gate.Wall{-minute, -minute - 1, 5000, minute, minute + 1, -60 * minute} {
		for j, w := range below(fmt.Sprint("jobs", i), 4) {
			run, wants := w.Name.Text, []gate.Want{w}
			op := &gate.Acquire{Run: run, Wants: wants, TTL: time.Minute, Nonce: 1}
			if j == 0 {
				op.MinHold = time.Hour
			} else {
				op.KeepOnFailure = time.Hour
			}
			l.do(op)
			if j >= 2 {
				l.do(&gate.Release{Run: run, Gives: []gate.Give{{Name: w.Name}}, Failure: "exit 1"})
			}
			if j == 3 {
				l.do(&gate.Acquire{Run: run, Wants: wants, TTL: time.Minute, Nonce: 2})
			}
		}
		l.do(&gate.SetFreeze{Name: ref("timed%d", i), ID: "f", Reason: "stop", For: time.Hour})
		l.freeze(ref("endless%d", i))
		l.do(&gate.StepClock{By: by, Inherited: inherited})
		inherited += 3
	}
}
