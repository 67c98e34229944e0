package sim

import (
	"fmt"
	"maps"
	"runtime/debug"
	"time"

	"lockd/gate"
)

// Stats counts what happened in a simulation.
type Stats struct {
	// Operations are those of the clients, Calls the commands that they sent, and Retries
	// the copies of commands that they sent again.
	Operations, Calls, Retries, Reads int
	Events                            int
	// Entries and Commands are those of the log.
	Entries, Commands int
	Terms             int
	Faults            int
	// Snapshots were written, Installs were sent to a follower. Resumes are the queued requests
	// that a node presented to a new leader.
	Snapshots, Installs, Resumes int
	// TableChecks are full checks of a table. ClientHolds are the holds that clients relied on.
	TableChecks, ClientHolds int
	// Writes are those to the storage. LostUpdates happened in the storage that ignores tokens,
	// and Fenced is the number of requests that the other storage refused.
	Writes, LostUpdates, Fenced int
	// Superseded are the requests that a newer one has ended, Windows the names that a window has kept
	// closed, and Rotations those of the API token.
	Superseded, Windows, Rotations int
	// EntriesWithTasks have left work for later entries. LeftOverBroken are the holds that were broken
	// after their session had expired.
	EntriesWithTasks, LeftOverBroken int
	// Slots are the grants of a reference's slots after the first. PoolGrants are the grants of pools, and
	// PoolRepeats those to a run that asked again. ParkedPassed are the grants that passed a parked request.
	Slots, PoolGrants, PoolRepeats, ParkedPassed int
	// Ends are the holds whose hold_for was over, and Hotfixes the grants that overlap a hold.
	Ends, Extensions, Promotions, Kept, KeptBroken, Hotfixes int
	// Selected are the grants to a selector.
	Selected int
	// FreezesPassed are the grants below a freeze, Nested those to a nested run, and Takeovers those of a kept failure.
	FreezesPassed, Nested, Takeovers int
	// Lifts are the holds that an operator has released, and Reserved the sessions that an acquire has opened.
	Lifts, Reserved int
	// Duplicates are the acquires that met their run at another client, and Admitted those that were queued later.
	Duplicates, Admitted int
	// LetGo are the holders that let go after a break. ToldLater are the grants that were told of a writer's bad
	// ending although another hold had ended well since. NestedCycles are the deadlocks of nested runs.
	LetGo, ToldLater, NestedCycles int
}

// Outcome is the result of a simulation.
type Outcome struct {
	Stats Stats
	// Digest is equal for equal histories.
	Digest uint64
	// Failure is nil if all checks passed.
	Failure *Failure
}

// Run runs a simulation: all operations and faults, then the recovery, then the release of
// everything that is still held.
func Run(config Config) (out Outcome) {
	w := newWorld(config)
	defer func() {
		if p := recover(); p != nil {
			w.fail("panic", "%v\n%s", p, debug.Stack())
		}
		out = Outcome{Stats: w.stats, Digest: w.digest, Failure: w.failure}
	}()
	if !w.run(maxTime, func() bool { return w.active == 0 }) {
		w.fail("liveness", "%s", w.unfinished())
		return out
	}
	w.heal()
	if !w.run(w.now+recoveryTime, w.converged) {
		w.fail("liveness", "the nodes do not agree %v after the last fault: %s", recoveryTime, w.unfinished())
		return out
	}
	w.cleanUp()
	return out
}

// action is an operation of a client or a fault. Its number and the seed decide what it does.
type action struct {
	number int
	// worker is the index of a worker, or faultWorker.
	worker int
}

const (
	faultWorker = -1
	// operationsPerFault is the ratio of operations to faults.
	operationsPerFault = 20
)

// clientKinds are the clients of every world, with the number of their workers.
var clientKinds = []struct {
	kind    clientKind
	workers int
	user    gate.User
}{
	{withSeq, 3, userID}, {withSeq, 3, gate.Nobody}, {withSession, 2, userID},
	{withoutSession, 2, gate.Nobody}, {withTTL, 2, userID}, {operator, 1, gate.Nobody},
}

// plan lists all actions of a simulation.
func plan(operations int) []action {
	workers := 0
	for _, k := range clientKinds {
		workers += k.workers
	}
	var actions []action
	for i := range operations {
		actions = append(actions, action{number: len(actions), worker: i % workers})
		if i%operationsPerFault == 0 {
			actions = append(actions, action{number: len(actions), worker: faultWorker})
		}
	}
	return actions
}

func newWorld(config Config) *world {
	r := newRNG(config.Seed)
	w := &world{
		config: config, params: newParameters(r, config.Bug), trace: config.Trace,
		rng: newRNG(config.Seed, 1), storage: make(storage),
	}
	if config.Bug != NoBug { // large sessions, limits on references and pools help to find none of these
		w.params.ballast, w.params.refLimit, w.params.pool = 0, 0, 0
	}
	w.checker = newChecker(w)
	for i := range w.params.nodes {
		n := &node{rng: newRNG(config.Seed, 2, uint64(i))}
		w.addProcess(&n.process, fmt.Sprint("n", i+1), rng(r.uint64()))
		w.nodes = append(w.nodes, n)
	}
	var workers []*worker
	for i, k := range clientKinds {
		c := &client{kind: k.kind, user: k.user, rng: newRNG(config.Seed, 3, uint64(i)), home: w.nodes[i%len(w.nodes)]}
		w.addProcess(&c.process, fmt.Sprint("c", i+1), rng(r.uint64()))
		w.clients = append(w.clients, c)
		for range k.workers {
			x := &worker{client: c, number: len(c.workers) + 1}
			x.newRun()
			c.workers = append(c.workers, x)
			workers = append(workers, x)
		}
	}
	w.active = len(workers)
	var faults []action
	for _, a := range plan(config.Operations) {
		if a.worker == faultWorker {
			faults = append(faults, a)
		} else {
			workers[a.worker].actions = append(workers[a.worker].actions, a)
		}
	}
	w.cut = make([]uint64, len(w.processes))
	for _, n := range w.nodes {
		n.start()
	}
	for _, c := range w.clients {
		c.start()
	}
	w.scheduleElections()
	w.scheduleFaults(faults)
	return w
}

// converged reports whether a leader is ready and every node has applied the whole log.
func (w *world) converged() bool {
	last := uint64(len(w.checker.log))
	ready := false
	for _, n := range w.nodes {
		ready = ready || n.leading != nil && n.leading.ready
		if n.applied != last || n.last() != last {
			return false
		}
	}
	return ready
}

// cleanUp releases all holds without a session and lets all sessions expire. The table must
// then be empty on every node.
func (w *world) cleanUp() {
	x := &worker{client: w.clients[len(w.clients)-1], number: -1, rng: newRNG(w.config.Seed, 9)}
	var release func()
	release = func() {
		for _, h := range w.checker.holds {
			if h.run != "" && h.session == 0 {
				cmd := &gate.Command{Caller: w.caller(h.user), Op: &gate.ReleaseRun{Run: h.run}}
				x.call(cmd, func(*gate.Result, *attempt) { release() })
				return
			}
		}
		w.schedule(nil, tick, release)
	}
	release()
	for _, c := range w.clients {
		if c.session != nil {
			c.session.over = true // ends its keepalives
		}
	}
	empty := func() bool {
		k := w.checker
		return len(k.holds)+len(k.requests)+len(k.sessions)+len(k.freezes) == 0 && w.converged()
	}
	if !w.run(w.now+cleanupTime, empty) {
		w.fail("liveness", "the table is not empty after %v: %s", cleanupTime, w.unfinished())
		return
	}
	for _, n := range w.nodes {
		w.checker.checkTable(n)
		if size := n.view().Size(); size.Holds+size.Requests+size.Sessions > 0 {
			w.fail("table", "%s still has %+v", n.name, size)
		}
	}
}

// unfinished describes what has not ended.
func (w *world) unfinished() string {
	text := ""
	for _, n := range w.nodes {
		text += fmt.Sprintf("%s term %d applied %d of %d leads %v; ", n.name, n.term, n.applied, n.last(), n.leading != nil)
	}
	for _, c := range w.clients {
		for _, x := range c.workers {
			if !x.done {
				text += fmt.Sprintf("%s has done %d of %d operations; ", x.name(), x.next, len(x.actions))
			}
			if x.current != nil {
				text += commandText(x.current.cmd) + "; "
			}
		}
	}
	for _, h := range w.checker.holds {
		text += fmt.Sprintf("%s holds %s in session %d; ", h.run, wantText(h.want), h.session)
	}
	for _, q := range w.checker.requests {
		text += fmt.Sprintf("%s waits as request %d; ", q.run, q.number)
	}
	return text + fmt.Sprintf("%d sessions", len(w.checker.sessions))
}

// Shrink looks for a shorter history that fails the same check, for at most limit. It
// returns the actions that can be left out, for Config.Skip.
func Shrink(config Config, failure *Failure, limit time.Duration) map[int]bool {
	end := time.Now().Add(limit)
	config.Trace = nil
	skipped := make(map[int]bool)
	maps.Copy(skipped, config.Skip)
	var kept []int
	for _, a := range plan(config.Operations) {
		if !skipped[a.number] {
			kept = append(kept, a.number)
		}
	}
	for size := max(1, len(kept)/2); ; size = max(1, size/2) {
		for from := 0; from < len(kept) && time.Now().Before(end); {
			to := min(len(kept), from+size)
			config.Skip = maps.Clone(skipped)
			for _, number := range kept[from:to] {
				config.Skip[number] = true
			}
			if out := Run(config); out.Failure != nil && out.Failure.Check == failure.Check {
				skipped = config.Skip
				kept = append(append([]int(nil), kept[:from]...), kept[to:]...)
			} else {
				from = to
			}
		}
		if size == 1 || time.Now().After(end) {
			return skipped
		}
	}
}

// Add adds the counts of another simulation.
func (s *Stats) Add(o *Stats) {
	s.Operations += o.Operations
	s.Calls += o.Calls
	s.Retries += o.Retries
	s.Reads += o.Reads
	s.Events += o.Events
	s.Entries += o.Entries
	s.Commands += o.Commands
	s.Terms += o.Terms
	s.Faults += o.Faults
	s.Snapshots += o.Snapshots
	s.Installs += o.Installs
	s.Resumes += o.Resumes
	s.TableChecks += o.TableChecks
	s.ClientHolds += o.ClientHolds
	s.Writes += o.Writes
	s.LostUpdates += o.LostUpdates
	s.Fenced += o.Fenced
	s.Superseded += o.Superseded
	s.Windows += o.Windows
	s.Rotations += o.Rotations
	s.EntriesWithTasks += o.EntriesWithTasks
	s.LeftOverBroken += o.LeftOverBroken
	s.Slots += o.Slots
	s.PoolGrants += o.PoolGrants
	s.PoolRepeats += o.PoolRepeats
	s.ParkedPassed += o.ParkedPassed
	s.Ends += o.Ends
	s.Extensions += o.Extensions
	s.Promotions += o.Promotions
	s.Kept += o.Kept
	s.KeptBroken += o.KeptBroken
	s.Hotfixes += o.Hotfixes
	s.Selected += o.Selected
	s.FreezesPassed += o.FreezesPassed
	s.Nested += o.Nested
	s.Takeovers += o.Takeovers
	s.Lifts += o.Lifts
	s.Reserved += o.Reserved
	s.Duplicates += o.Duplicates
	s.Admitted += o.Admitted
	s.LetGo += o.LetGo
	s.ToldLater += o.ToldLater
	s.NestedCycles += o.NestedCycles
}
