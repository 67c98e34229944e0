package virtual

import (
	"net/http"
	"time"

	"lockd/api"
)

// fault is one way to break the cluster. The caller repairs it when do returns.
type fault struct {
	name string
	// weight is how often the fault is chosen, relative to the others.
	weight int
	// partition says that the fault cuts connections between nodes.
	partition bool
	do        func(w *world, a, b, c string)
}

// The nodes a, b and c are in random order; a is the leader in two of three cases.
func faults() []fault {
	return []fault{
		{"isolate", 6, true, func(w *world, a, _, _ string) { w.isolate(a); w.letItLast() }},
		{"split", 2, true, func(w *world, a, b, _ string) { w.isolate(a); w.isolate(b); w.letItLast() }},
		{"deaf", 4, true, func(w *world, a, b, c string) { w.network.cut(b, a); w.network.cut(c, a); w.letItLast() }},
		{"mute", 4, true, func(w *world, a, b, c string) { w.network.cut(a, b); w.network.cut(a, c); w.letItLast() }},
		{"one way", 4, true, func(w *world, a, b, _ string) { w.network.cut(a, b); w.letItLast() }},
		{"bridge", 5, true, func(w *world, a, b, _ string) { w.network.cut(a, b); w.network.cut(b, a); w.letItLast() }},
		{"flap", 3, true, (*world).flap},
		{"isolate and crash", 3, true, (*world).isolateAndCrash},
		{"isolate while busy", 5, true, (*world).isolateBusy},
		{"crash of a lagging store", 3, true, (*world).crashLagging},
		{"isolate for long", 2, true, (*world).isolateUntilSnapshot},
		{"transfer while cut", 2, true, func(w *world, a, b, c string) { w.network.cut(a, b); w.transfer(a, c); w.letItLast() }},
		{"loss", 2, false, func(w *world, _, _, _ string) { w.network.worsen(0.2, usualLeast, usualMost); w.letItLast() }},
		{"delay", 2, false, func(w *world, _, _, _ string) {
			w.network.worsen(0, w.network.scale*25*time.Millisecond, w.network.scale*125*time.Millisecond)
			w.letItLast()
		}},
		{"late answers", 2, false, func(w *world, _, _, _ string) {
			w.network.worsen(0.05, usualLeast, w.network.scale*1500*time.Millisecond)
			w.letItLast()
		}},
		{"crash", 3, false, func(w *world, a, _, _ string) { w.crash(a); w.letItLast() }},
		{"crash two", 1, false, func(w *world, a, b, _ string) { w.crash(a); w.crash(b); w.letItLast() }},
		{"crash all", 1, false, func(w *world, a, b, c string) { w.crash(a); w.crash(b); w.crash(c); w.letItLast() }},
		{"restart", 2, false, func(w *world, a, _, _ string) { w.stop(a); w.letItLast() }},
		{"rolling restart", 1, false, (*world).rollingRestart},
		{"transfer", 2, false, func(w *world, a, b, _ string) { w.transfer(a, b); w.letItLast() }},
		{"slow store", 2, false, func(w *world, a, _, _ string) { w.slow(a, 20*time.Millisecond, 300*time.Millisecond); w.letItLast() }},
		{"slow stores", 3, false, (*world).slowAll},
		{"stall", 2, false, (*world).stallAll},
		{"stall of one", 2, false, func(w *world, a, _, _ string) { w.stall(a); w.letItLast(); w.letItLast() }},
		{"pause", 2, false, func(w *world, a, _, _ string) { w.pauseOften(a) }},
		{"pause of all", 1, false, func(w *world, a, b, c string) { w.pauseOften(a, b, c) }},
		{"long links", 2, false, func(w *world, _, _, _ string) { w.lengthenLinks(); w.letItLast() }},
		{"kill", 4, false, func(w *world, a, _, _ string) { w.kill(a); w.letItLast() }},
		{"kill during a vote", 3, false, (*world).killDuringVote},
		{"reset", 3, false, (*world).resetOften},
		{"failing store", 2, false, (*world).failStore},
		{"hanging store", 1, false, (*world).hangStore},
		{"replace", 4, false, (*world).replace},
		{"shrink and grow", 2, false, (*world).shrink},
	}
}

func (w *world) isolate(name string) {
	for _, m := range w.members {
		if m != name {
			w.network.cut(name, m)
			w.network.cut(m, name)
		}
	}
}

func (w *world) letItLast() {
	w.sleep(time.Duration(w.scale) * time.Duration(300+w.rng.IntN(4000)) * time.Millisecond)
}

func (w *world) shortPause() {
	w.sleep(time.Duration(w.scale) * time.Duration(w.rng.IntN(400)) * time.Millisecond)
}

func (w *world) flap(a, b, c string) {
	for range 2 + w.rng.IntN(8) {
		w.isolate(a)
		w.shortPause()
		for _, other := range []string{b, c} {
			w.network.mend(a, other)
			w.network.mend(other, a)
		}
		w.shortPause()
	}
}

func (w *world) isolateAndCrash(a, b, _ string) {
	w.isolate(a)
	w.shortPause()
	w.crash(a)
	w.shortPause()
	w.crash(b)
	w.letItLast()
}

// isolateBusy isolates a leader whose main loop is busy, so that it steps down late.
// The others elect a new leader meanwhile.
func (w *world) isolateBusy(a, b, c string) {
	busy := time.Duration(w.scale) * busyLoop
	w.blockRaft(a, busy)
	w.shortPause()
	w.isolate(a)
	w.sleep(busy)
	if w.rng.IntN(2) == 0 {
		for _, other := range []string{b, c} {
			w.network.mend(a, other)
			w.network.mend(other, a)
		}
	}
	w.shortPause()
}

// blockRaft keeps the main loop of a node's raft busy, if the node runs.
func (w *world) blockRaft(name string, long time.Duration) {
	if p := w.process(name); p != nil {
		w.work.Go(func() { p.port.raft.block(long) })
	}
}

// crashLagging crashes a leader during a write that one follower has received. The
// leader restarts and elects the next one together with the other follower.
func (w *world) crashLagging(a, b, c string) {
	stall := time.Duration(w.scale) * busyLoop
	w.isolate(c)
	w.shortPause()
	w.disks[a].slow(func() time.Duration { return stall })
	w.shortPause()
	w.crash(a)
	w.disks[a].mend()
	w.isolate(b)
	w.network.mend(a, c)
	w.network.mend(c, a)
	w.start(a)
	w.letItLast()
}

// isolateUntilSnapshot isolates a node until the log no longer has the entries that it
// needs.
func (w *world) isolateUntilSnapshot(a, b, c string) {
	w.isolate(a)
	w.letItLast()
	for range trailingLogs {
		w.flood(b, 1)
		w.flood(c, 1)
	}
	w.sleep(time.Duration(w.rng.IntN(10)) * time.Second)
}

// flood takes and releases keys, which writes two entries for each.
func (w *world) flood(node string, cycles int) {
	for n := 0; n < cycles && !w.isOver(); n++ {
		run := w.run("flood")
		w.send(node, http.MethodPost, "/v1/keys/acquire", api.KeyAcquire{Key: run, Persistent: true, RunID: run}, time.Second)
		w.send(node, http.MethodPost, "/v1/keys/release", api.KeyRelease{Key: run, RunID: run}, time.Second)
	}
}

func (w *world) followers(leader string) []string {
	var names []string
	for _, m := range w.members {
		if m != leader {
			names = append(names, m)
		}
	}
	return names
}

func (w *world) rollingRestart(a, b, c string) {
	for _, name := range []string{a, b, c} {
		w.stop(name)
		w.shortPause()
		w.start(name)
		w.sleep(2 * w.election())
	}
}

func (w *world) transfer(from, to string) {
	w.trace("transfer to %s through %s", to, from)
	w.send(from, http.MethodPost, "/v1/leader/transfer", api.LeaderTransfer{To: w.id(to)}, time.Second)
}

func (w *world) slow(name string, least, most time.Duration) {
	rng := w.rng.Uint64()
	w.disks[name].slow(func() time.Duration {
		rng = rng*6364136223846793005 + 1442695040888963407
		return least + time.Duration(rng>>33)%(most-least)
	})
}

// slowAll gives each node an fsync of up to 2 s.
func (w *world) slowAll(a, b, c string) {
	for _, name := range []string{a, b, c} {
		most := []time.Duration{50 * time.Millisecond, 500 * time.Millisecond, 2 * time.Second}[w.rng.IntN(3)]
		w.slow(name, most/2, most)
	}
	w.letItLast()
	w.letItLast()
}

// stall lets the node's disk stand still until it is mended.
func (w *world) stall(name string) {
	w.disks[name].slow(func() time.Duration { return time.Hour })
}

// stallAll lets all disks stand still, a few moments apart. A session that is kept alive must survive.
func (w *world) stallAll(a, b, c string) {
	w.awaitVoters()
	w.sleep(2 * w.election()) // until the earlier faults have had their effects
	l := w.openSession(a, time.Duration(w.scale)*3*time.Second)
	for _, name := range []string{a, b, c} {
		w.stall(name)
		w.sleep(time.Duration(w.rng.IntN(100)) * time.Millisecond)
	}
	for end := time.Now().Add(time.Duration(w.rng.Int64N(int64(longestStall)))); l != nil && time.Now().Before(end); {
		node := w.members[w.rng.IntN(3)]
		k := w.send(node, http.MethodPost, "/v1/sessions/"+l.id+"/keepalive", nil, time.Second)
		if w.checker.kept(l, k.sent, k.ok()); !k.ok() {
			w.violated("a keepalive through %s fails while the disks stand still: %s", node, k.Body)
		}
		if !w.sleep(time.Second) {
			return
		}
	}
}

// openSession returns nil if the node opens none.
func (w *world) openSession(node string, ttl time.Duration) *lease {
	a := w.send(node, http.MethodPost, "/v1/sessions", api.SessionOpen{TTL: api.Duration(ttl)}, time.Second)
	if !a.ok() {
		return nil
	}
	var s api.SessionOpened
	a.into(w, &s)
	return w.checker.opened(s.ID, ttl, a.sent)
}

// pauseOften pauses the nodes a few times, for shorter and for longer than the others wait. A paused
// node sends and receives nothing, and nothing is lost. Its timers run on.
func (w *world) pauseOften(names ...string) {
	for range 1 + w.rng.IntN(4) {
		long := time.Duration(w.rng.Int64N(int64(2 * w.timing.Heartbeat)))
		w.network.pause(long, names...)
		w.sleep(long)
		w.shortPause()
	}
}

// lengthenLinks gives all links a round trip of about 300 ms.
func (w *world) lengthenLinks() { w.network.worsen(0, 140*time.Millisecond, 160*time.Millisecond) }

// killDuringVote kills a node while the others are slow, and then one of those while it may write its vote.
func (w *world) killDuringVote(a, b, c string) {
	w.slow(b, time.Millisecond, 400*time.Millisecond)
	w.slow(c, time.Millisecond, 400*time.Millisecond)
	w.kill(a)
	w.shortPause()
	w.kill(b)
	w.start(a)
	w.start(b)
	w.letItLast()
}

// resetOften breaks the connections of a node again and again. Some look like the end of its process.
func (w *world) resetOften(a, b, c string) {
	for range 1 + w.rng.IntN(10) {
		w.network.reset(a)
		w.network.reportStop(w.id(a), []string{b, c}[:w.rng.IntN(3)]...)
		w.shortPause()
	}
}

// mixIn may add slow disks or long links to the next fault.
func (w *world) mixIn() {
	switch w.rng.IntN(12) {
	case 0:
		w.trace("with long links")
		w.lengthenLinks()
	case 1, 2:
		w.trace("with slow disks")
		for _, name := range w.members {
			w.slow(name, time.Millisecond, []time.Duration{40 * time.Millisecond,
				500 * time.Millisecond}[w.rng.IntN(2)])
		}
	}
}

func (w *world) failStore(a, _, _ string) {
	w.disks[a].failNext()
	w.endNode(a, "failed write")
}

func (w *world) hangStore(a, _, _ string) {
	w.disks[a].hangAll()
	w.endNode(a, "hanging write")
}

// endNode waits until the node ends because of its disk.
func (w *world) endNode(name, why string) {
	p := w.process(name)
	if p == nil {
		return
	}
	limit := time.Now().Add(w.timing.StuckWrite + time.Duration(w.scale)*10*time.Second)
	for !p.fatal.Load() && w.sleep(100*time.Millisecond) {
		if time.Now().After(limit) {
			w.violated("%s goes on in spite of a %s", name, why)
		}
	}
	w.shortPause()
}

// injectFaults breaks and repairs the cluster until the run ends.
func (w *world) injectFaults(length time.Duration) {
	menu := faults()
	total := 0
	for _, f := range menu {
		total += f.weight
	}
	for w.now() < length && !w.isOver() {
		pick := w.rng.IntN(total)
		i := 0
		for ; pick >= menu[i].weight; i++ {
			pick -= menu[i].weight
		}
		order := []string{"n1", "n2", "n3"}
		w.rng.Shuffle(3, func(x, y int) { order[x], order[y] = order[y], order[x] })
		if leader := w.leader(); w.rng.IntN(3) > 0 && leader != "" {
			for x := range order {
				if order[x] == leader {
					order[0], order[x] = order[x], order[0]
				}
			}
		}
		w.setHealthy(false)
		w.trace("%s %v, leader %s", menu[i].name, order, w.leader())
		if menu[i].name != "stall" { // which expects keepalives of a cluster that is otherwise well
			w.mixIn()
		}
		menu[i].do(w, order[0], order[1], order[2])
		w.counters.faults.Add(1)
		if menu[i].partition {
			w.counters.partitions.Add(1)
		}
		w.recover(menu[i].name)
		if w.rng.IntN(4) == 0 {
			w.sleep(time.Duration(w.rng.IntN(20)) * time.Second)
		} else {
			w.sleep(time.Duration(w.rng.IntN(4000)) * time.Millisecond)
		}
	}
}

// recover repairs everything and checks how soon a new lock is granted.
func (w *world) recover(after string) { w.recoverAt(w.members, after) }

// recoverAt is recover for a cluster in which only those nodes are still members.
func (w *world) recoverAt(nodes []string, after string) {
	w.network.heal()
	for _, m := range w.members {
		w.disks[m].mend()
		if w.process(m) == nil && !w.isOver() {
			w.start(m)
			w.counters.restarts.Add(1)
		}
	}
	w.trace("healed")
	healed := time.Now()
	limit := 2*w.election() + time.Second
	for key := w.run("probe"); !w.isOver(); {
		node := nodes[w.rng.IntN(len(nodes))]
		a := w.send(node, http.MethodPost, "/v1/keys/acquire", api.KeyAcquire{Key: key, Persistent: true, RunID: key}, 500*time.Millisecond)
		if a.ok() {
			took := time.Since(healed)
			w.slowestOf(took)
			w.trace("first grant after %v", took)
			if took > limit {
				w.violated("after %s: the first grant took %v, more than %v", after, took, limit)
			}
			w.send(node, http.MethodDelete, "/v1/runs/"+key, nil, time.Second)
			break
		}
		if time.Since(healed) > 10*limit {
			w.violated("after %s: no grant for %v", after, time.Since(healed))
		}
		w.sleep(20 * time.Millisecond)
	}
	w.setHealthy(true)
}

func (w *world) slowestOf(took time.Duration) {
	for {
		old := w.counters.slowest.Load()
		if int64(took) <= old || w.counters.slowest.CompareAndSwap(old, int64(took)) {
			return
		}
	}
}
