package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster"
	"lockd/fsm/membership"
	"lockd/internal/memberid"
)

const (
	// The promise of docs/GUARANTEES.md: progressTime, and the fsyncs of an election and of a command.
	progressTime, progressSyncs = 10 * time.Second, electionSyncs + 4
	// It allows one more election if the first is won by a voter whose fsyncs can exceed verySlowSync.
	electionTime, electionSyncs = 2 * time.Second, 7
	verySlowSync                = 2 * time.Second
	// roundLength is how long the faults of a round last after the last one has begun.
	roundLength   = 25 * time.Second
	roundsPerSeed = 12
)

func TestAHealthyMajorityServesWhateverTheOthersDo(t *testing.T) { runSeeds(t, 2, (*round).run) }

func runSeeds(t *testing.T, perHour float64, play func(*round) time.Duration) {
	first, runs := *firstSeed, max(1, uint64(*hours*perHour))
	if *seed != 0 {
		first, runs = *seed, 1
	} else if testing.Short() {
		runs = 2
	}
	for seed := first; seed < first+runs; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { runRounds(t, seed, play) })
		})
	}
}

// runRounds has 3 or 5 voters, and one member without a vote or none, as the seed says.
func runRounds(t *testing.T, seed uint64, play func(*round) time.Duration) {
	w := newWorld(t, seed, 1, logs())
	w.timing.StuckWrite = cluster.DefaultTiming().StuckWrite
	for range seed % 2 * 2 {
		w.founders = append(w.founders, w.addMachine())
	}
	if seed%4 >= 2 {
		w.addMachine()
	}
	w.startAll()
	w.startClients()
	var longest time.Duration
	for i := 0; i < roundsPerSeed && !w.isOver(); i++ {
		w.awaitVoters()
		w.sleep(2 * w.election())
		longest = max(longest, play(newRound(w)))
	}
	t.Logf("with fast disks, no command succeeded for %v at most", longest.Round(time.Millisecond))
	w.awaitVoters()
	w.finishClients()
	w.stopAll()
}

// A round breaks some members in several ways at once, and watches the rest.
type round struct {
	*world
	// healthy is a bare majority of the voters, and others has all other members.
	healthy, others []string
	// sync is the time of the slowest fsync among the healthy.
	sync time.Duration
	// removed has the ids of the members that are to leave.
	removed []string
	ended   chan struct{}
	running sync.WaitGroup

	mu sync.Mutex
	// through has the nodes that clients use.
	through []string
	// served is when a command last succeeded, or the last fault began.
	served  time.Time
	longest time.Duration
	// successes has the start of the round, and the time of each command that has succeeded since.
	successes []time.Time
	// slowSyncs has the slowest fsync of each of the others whose disk is slow.
	slowSyncs map[string]time.Duration
}

func emptyRound(w *world) *round {
	return &round{
		world: w, ended: make(chan struct{}), slowSyncs: make(map[string]time.Duration),
		successes: []time.Time{time.Now()},
	}
}

// newRound chooses the healthy members at random.
func newRound(w *world) *round {
	r := emptyRound(w)
	leader := w.leader()
	p := w.process(leader)
	if p == nil {
		w.violated("no leader, and nothing is broken")
		return r
	}
	members := p.node.Status(context.Background()).Members
	w.rng.Shuffle(len(members), func(a, b int) { members[a], members[b] = members[b], members[a] })
	sparesLeader := w.rng.IntN(4) == 0
	for _, m := range members {
		name := memberid.Name(m.ID)
		if m.State == membership.Voter && len(r.healthy) <= len(w.founders)/2 && (name != leader || sparesLeader) {
			r.healthy = append(r.healthy, name)
		} else {
			r.others = append(r.others, name)
		}
	}
	r.through = r.healthy
	w.trace("ROUND: healthy %v, others %v, leader %s", r.healthy, r.others, leader)
	return r
}

// run returns the longest time without a command, or zero if disks were slow.
func (r *round) run() time.Duration {
	if r.isOver() {
		return 0
	}
	jobs := []*job{r.startJob(defaultTTL, r.network.dial), r.startJob(longTTL, r.network.dial)}
	r.setHealthy(false)
	r.burdenTheHealthy()
	r.begins("the round")
	for _, j := range jobs {
		r.running.Go(func() { r.watchJob(j) })
	}
	r.running.Go(r.watch)
	for i := range r.members {
		r.running.Go(func() { r.sendCommands(i) })
	}
	switch kind := r.rng.IntN(8); {
	case kind == 0:
		r.removeBesideTheDead()
	case kind == 1 && len(r.founders) == 5:
		r.loseLeaderDuringRemoval()
	default:
		r.breakOthers()
	}
	return r.finish()
}

// finish lets the faults last, and then mends them. It returns what run does.
func (r *round) finish() time.Duration {
	r.sleep(roundLength + progressSyncs*r.sync)
	close(r.ended)
	r.recoverAt(r.staying(), "the round")
	r.running.Wait()
	r.refill()
	if r.sync > 0 {
		return 0
	}
	return r.longest
}

func (r *round) burdenTheHealthy() {
	if r.rng.IntN(3) == 0 {
		r.trace("with doubled messages")
		r.network.double(0.2)
	}
	if r.rng.IntN(4) == 0 {
		r.sync = []time.Duration{40 * time.Millisecond, 800 * time.Millisecond}[r.rng.IntN(2)]
		r.trace("with an fsync of %v on %s", r.sync, r.healthy[0])
		r.slow(r.healthy[0], r.sync-time.Millisecond, r.sync)
	}
}

// begins gives the cluster its full time again, because a fault begins.
func (r *round) begins(format string, args ...any) {
	r.trace("fault: "+format, args...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.served = time.Now()
}

// pause returns false when the round is over.
func (r *round) pause(long time.Duration) bool {
	select {
	case <-r.ended:
		return false
	case <-time.After(long):
		return !r.isOver()
	}
}

func (r *round) node(i int) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.through[i%len(r.through)]
}

// sendCommands waits for each response, because a command that succeeds slowly is not an outage.
func (r *round) sendCommands(node int) {
	for r.pause(500 * time.Millisecond) {
		if r.serves(r.node(node), patience) {
			r.mu.Lock()
			r.served, r.successes = time.Now(), append(r.successes, time.Now())
			r.mu.Unlock()
		}
	}
}

func (r *round) watch() {
	for r.pause(monitorInterval) {
		r.mu.Lock()
		waited, limit := time.Since(r.served), r.outageLimit()
		r.longest = max(r.longest, waited)
		r.mu.Unlock()
		if waited > limit {
			r.violated("%v are healthy, and no command has succeeded for %v", r.healthy, waited)
		}
	}
}

// outageLimit returns how long after r.served a command must succeed. The caller holds r.mu.
func (r *round) outageLimit() time.Duration {
	limit := progressTime + progressSyncs*r.sync
	if winner := r.network.elections.firstWinnerAfter(r.served); r.slowSyncs[winner] > verySlowSync {
		limit += electionTime + electionSyncs*r.sync
	}
	return limit
}

// breakOthers gives each of the others one or two faults.
func (r *round) breakOthers() {
	for _, name := range r.others {
		for range 1 + r.rng.IntN(2) {
			r.breakOne(name)
		}
		r.sleep(time.Duration(r.rng.IntN(3)*r.rng.IntN(1000)) * time.Millisecond)
	}
}

const faultKinds, replacement = 12, 1

func (r *round) breakOne(name string) { r.breakBy(r.rng.IntN(faultKinds), name) }

func (r *round) breakBy(kind int, name string) {
	switch kind {
	case 0:
		r.begins("%s crashes", name)
		r.crash(name)
	case replacement:
		r.begins("%s is replaced", name)
		r.crash(name)
		r.disks[name].mend()
		r.noteSync(name, 0)
		r.changeMembers(&membership.Replace{Name: name}, slices.Clone(r.healthy)...)
		r.joinEmpty(name, slices.Clone(r.healthy)...)
	case 2, 3, 4:
		r.begins("the disk of %s hangs", name)
		r.stall(name)
	case 5:
		r.slowDown(name, time.Duration(1+r.rng.IntN(20))*time.Second)
	case 6:
		r.begins("a firewall closes the port of %s", name)
		r.network.wall(name)
	case 7:
		r.begins("the main loop of %s hangs", name)
		r.blockRaft(name, roundLength-5*time.Second)
	case 8:
		r.begins("the links of %s come and go", name)
		rng := rand.New(rand.NewPCG(r.rng.Uint64(), 1))
		r.running.Go(func() { r.flapLinks(name, rng) })
	default:
		r.begins("cuts %v", r.cutSome(name, r.rng))
	}
}

func (r *round) slowDown(name string, long time.Duration) {
	r.begins("an fsync of %s takes %v", name, long)
	r.slow(name, long/2, long)
	r.noteSync(name, long)
}

func (r *round) noteSync(name string, slowest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.slowSyncs[name] = slowest
}

// cutSome cuts some directions from and to the node, and returns them.
func (r *round) cutSome(name string, rng *rand.Rand) (cuts [][2]string) {
	for _, other := range r.followers(name) {
		for _, way := range [][2]string{{name, other}, {other, name}} {
			if rng.IntN(3) == 0 {
				r.network.cut(way[0], way[1])
				cuts = append(cuts, way)
			}
		}
	}
	return cuts
}

func (r *round) flapLinks(name string, rng *rand.Rand) {
	for goesOn := true; goesOn; {
		cuts := r.cutSome(name, rng)
		r.trace("cuts %v", cuts)
		goesOn = r.pause(time.Duration(rng.IntN(4000)) * time.Millisecond)
		for _, way := range cuts {
			r.network.mend(way[0], way[1])
		}
	}
}

// removeBesideTheDead removes any two members while the others cannot write. The cluster must refuse that, or go on.
func (r *round) removeBesideTheDead() {
	for _, name := range r.others {
		if r.rng.IntN(4) == 0 {
			r.begins("%s crashes", name)
			r.crash(name)
		} else {
			r.begins("the disk of %s hangs", name)
			r.stall(name)
		}
	}
	r.shortPause()
	order := r.rng.Perm(len(r.members))
	r.remove(r.members[order[0]], r.members[order[1]])
}

// loseLeaderDuringRemoval lets a change of the voters reach only one member before its leader crashes.
func (r *round) loseLeaderDuringRemoval() {
	leader := r.leader()
	if leader == "" {
		return
	}
	followers := r.followers(leader)
	r.rng.Shuffle(len(followers), func(a, b int) { followers[a], followers[b] = followers[b], followers[a] })
	left, informed := 1+r.rng.IntN(2), followers[r.rng.IntN(3)]
	configured := func() {
		if left--; left > 0 {
			return
		}
		r.disks[leader].configured.Store(nil)
		r.begins("%s is lost, and only %s has the change", leader, informed)
		for _, name := range followers {
			if name != informed {
				r.network.cut(leader, name)
			}
		}
		time.AfterFunc(20*time.Millisecond, func() { r.crash(leader) })
	}
	r.disks[leader].configured.Store(&configured)
	r.remove(followers[0], followers[1])
	r.sleep(time.Second)
	r.disks[leader].configured.Store(nil)
}

// remove asks until the answer is certain.
func (r *round) remove(a, b string) {
	r.mu.Lock()
	r.through = r.members
	r.mu.Unlock()
	op := &membership.Remove{Names: []string{r.id(a), r.id(b)}}
	for i := 0; !r.isOver(); i++ {
		p := r.process(r.healthy[i%len(r.healthy)])
		if p == nil {
			continue
		}
		result, err := p.node.ChangeMembers(context.Background(), op)
		r.trace("remove %s and %s: %s %v", a, b, result.Message, err)
		if err == nil && result.Code == membership.Accepted {
			r.removed = op.Names
		}
		if err == nil {
			return
		}
		r.sleep(100 * time.Millisecond)
	}
}

func (r *round) staying() []string {
	return slices.DeleteFunc(slices.Clone(r.members), func(name string) bool {
		return slices.Contains(r.removed, r.id(name))
	})
}

// refill has empty machines join in the places of the removed ones.
func (r *round) refill() {
	stay := r.staying()
	for began := time.Now(); !r.haveLeft(stay[0], r.removed) && r.sleep(100*time.Millisecond); {
		if time.Since(began) > r.memberLimit() {
			r.violated("%v do not leave", r.removed)
		}
	}
	r.setHealthy(false)
	for _, id := range r.removed {
		r.crash(memberid.Name(id))
	}
	for _, id := range r.removed {
		r.joinEmpty(memberid.Name(id), slices.Clone(stay)...)
	}
	r.awaitVoters()
	r.recover("the change of members")
}
