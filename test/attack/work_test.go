package attack

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"lockd/gate"
)

// These attacks let one command, or the commands of one message, take long to apply.
var workAttacks = []attack{
	{
		name: "crowded-queue", typical: true, short: true, run: func(a *attacker) string { return crowdedQueue(a, false) },
		what: "1 650 runs share 63 references, one request wants them all and `f`, 999 more wait for `f`, and one of them gives up",
	},
	{
		name: "crowded-cycle", run: func(a *attacker) string { return crowdedQueue(a, true) },
		what: "the same, and the runs that share also wait for each other's names",
	},
	{
		name: "close-session", typical: true, run: closeSession,
		what: "a session with 300 000 holds is closed",
	},
	{
		name: "release-run", run: releaseRun,
		what: "a run with 300 000 holds is released at once",
	},
	{
		name: "expire-session", run: expireSession,
		what: "a session with 300 000 holds expires, and a second later all their lock delays end",
	},
	{
		name: "release-tree", run: releaseTree,
		what: "a tree lock with 99 000 requests below it is released",
	},
	{
		name: "resumed-waiters", run: resumedWaiters,
		what: "the leader changes while 99 000 requests wait",
	},
	{
		name: "dropped-waiters", run: droppedWaiters,
		what: "the streams of 99 000 waiting requests break at the same time",
	},
	{
		name: "renewed-waiters", typical: true, run: renewedWaiters,
		what: "90 000 requests would wait with a TTL of 1 s, and each node must renew the 1 000 that it admits",
	},
	{
		name: "tree-comes-and-goes", run: treeComesAndGoes,
		what: "a request for a tree with 20 000 locked and awaited references joins the queue and leaves it, 2 000 times",
	},
	{
		name: "crowded-names", run: crowdedNames,
		what: "1 000 runs that hold something ask for 64 references that 1 700 runs share",
	},
	{
		name: "long-cycle", run: longCycle,
		what: "3 000 requests would each close a cycle: of 1 000 runs, a deadlock, or of 10 000, too long to search",
	},
	{
		name: "semaphore-timeouts", run: semaphoreTimeouts,
		what: "the waits of 10 000 requests for a semaphore with 10 000 holders end in the same second",
	},
	{
		name: "closed-names", run: closedNames,
		what: "50 000 keys are released within their min_hold, which ends for all at once",
	},
	{
		name: "joined-requests", run: joinedRequests,
		what: "2 000 waiting requests are sent 60 times each, of which 8 may wait, and one release grants them",
	},
	{
		name: "numbered-waiters", run: numberedWaiters,
		what: "50 000 numbered commands of one session would wait, and one release grants the 10 000 that may",
	},
	{
		name: "done-lists", run: doneLists,
		what: "every command names 4 000 sequence numbers as done, with 1 000 gaps",
	},
	{
		name: "deep-references", run: deepReferences,
		what: "commands name 64 references of 32 segments each, below a reference with 1 000 shared tree locks on every level",
	},
}

// hold lets a run take at least n references.
func hold(s *stream, session, run string, n int) {
	s.must(succeeded, (n+63)/64, acquire64(session, run))
}

// acquire64 returns commands that each take 64 references below the name of the run.
func acquire64(session, run string) func(i int) request {
	return func(i int) request {
		var refs []string
		for j := range 64 {
			refs = append(refs, fmt.Sprintf(`{"ref":"%s/%d/%d"}`, run, i, j))
		}
		return post("/v1/locks/acquire", `{"run_id":%q,"session":%q,"refs":[%s]}`, run, session, strings.Join(refs, ","))
	}
}

// namesOf returns n references for the field refs of an acquire.
func namesOf(n int, mode string) string {
	var refs []string
	for i := range n {
		refs = append(refs, fmt.Sprintf(`{"ref":"crowd/%d","mode":%q}`, i, mode))
	}
	return strings.Join(refs, ",")
}

func crowdedQueue(a *attacker, cycle bool) string {
	const runs = 1650
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, runs, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"refs":[%s,{"ref":"own/%[1]d"}]}`, i, session, namesOf(63, "shared"))
	})
	if cycle {
		s.must(queued, runs-1, func(i int) request {
			return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"ref":"own/%d","wait":"10m"}`, i, session, i+1)
		})
	}
	s.must(succeeded, 1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"all","session":%q,"ref":"something"}`, session)
	})
	s.must(queued, 1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"all","session":%q,"wait":"10m","refs":[%s,{"ref":"f"}]}`, session, namesOf(63, "exclusive"))
	})
	s.must(queued, queueShare-1, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"ref":"f","wait":"10m"}`, i, session)
	})
	a.strike()
	s.must(succeeded, 1, func(int) request { return post("/v1/locks/release", `{"run_id":"waiter-0","ref":"f"}`) })
	return ""
}

func closeSession(a *attacker) string {
	session := a.session("10m")
	hold(a.stream(0), session, "attacker", 300_000)
	a.awaitRise(0, 300_000, holds)
	a.strike()
	// The response may time out before the last hold ends.
	a.ask(0, request{http.MethodDelete, "/v1/sessions/" + session, ""})
	a.awaitGone(0, holds)
	return ""
}

func releaseRun(a *attacker) string {
	hold(a.stream(0), a.session("10m"), "attacker", 300_000)
	a.awaitRise(0, 300_000, holds)
	a.strike()
	a.ask(0, request{http.MethodDelete, "/v1/runs/attacker", ""}) // the response may time out before the last hold ends
	a.awaitGone(0, holds)
	return ""
}

func expireSession(a *attacker) string {
	session := a.session("10s")
	renewer := *a
	var stop context.CancelFunc
	renewer.ctx, stop = context.WithCancel(a.ctx)
	a.running.Go(func() {
		for wait(renewer.ctx, time.Second) {
			renewer.ask(0, post("/v1/sessions/"+session+"/keepalive", ""))
		}
	})
	hold(a.stream(0), session, "attacker", 300_000)
	stop()
	a.strike()
	a.awaitGone(0, holds)
	a.awaitRise(0, 300_000, expiredHolds)
	return ""
}

const treeWaiters = 99_000

func waitBelowATree(a *attacker) (streams []*stream) {
	session := a.session("10m")
	a.must(http.StatusOK, 0, post("/v1/locks/acquire", `{"run_id":"attacker","session":%q,"ref":"tree","scope":"tree"}`, session))
	for node := range a.nodes {
		streams = append(streams, a.stream(node))
		streams[node].must(queued, treeWaiters/len(a.nodes), func(i int) request {
			return post("/v1/locks/acquire", `{"run_id":"waiter-%d-%d","session":%q,"ref":"tree/%[1]d/%[2]d","wait":"10m"}`, node, i, session)
		})
	}
	return streams
}

func droppedWaiters(a *attacker) string {
	streams := waitBelowATree(a)
	for node := range a.nodes {
		a.awaitRise(node, treeWaiters/len(a.nodes), waitingCalls)
	}
	a.strike()
	for _, s := range streams {
		_ = s.conn.CloseNow()
	}
	wait(a.ctx, 3*time.Second)
	for node := range a.nodes {
		a.awaitGone(node, waitingCalls)
	}
	return ""
}

func resumedWaiters(a *attacker) string {
	waitBelowATree(a)
	a.strike()
	a.must(http.StatusOK, 0, post("/v1/leader/transfer", `{}`))
	wait(a.ctx, 15*time.Second)
	a.awaitRise(0, 1, term)
	a.awaitRise(0, treeWaiters, requests)
	return ""
}

func renewedWaiters(a *attacker) string {
	a.must(http.StatusOK, 0, post("/v1/locks/acquire", `{"persistent":true,"run_id":"attacker","ref":"tree","scope":"tree"}`))
	for node := range a.nodes {
		a.stream(node).expect(tally{queued: 1000, overloaded: 1}, 30_000, func(i int) request {
			return post("/v1/locks/acquire", `{"run_id":"waiter-%d-%d","ttl":"1s","ref":"tree/%[1]d/%[2]d","wait":"10m"}`, node, i)
		})
	}
	a.strike()
	wait(a.ctx, 30*time.Second) // the renewals go on all that time; in a shorter one, one slow fsync would be the p99
	// On a busy machine, some sessions of 1 s expire.
	a.awaitRise(0, 500, requests)
	return ""
}

func releaseTree(a *attacker) string {
	streams := waitBelowATree(a)
	a.strike()
	a.must(http.StatusOK, 0, post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`))
	a.awaitFinal(treeWaiters, succeeded, streams...)
	return ""
}

func treeComesAndGoes(a *attacker) string {
	const names = 20_000
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, names, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"holder-%d","session":%q,"ref":"tree/%[1]d"}`, i, session)
	})
	s.must(queued, names, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"ref":"tree/%[1]d","wait":"10m"}`, i, session)
	})
	// A run that both holds and waits makes the table look at all waiting requests.
	s.must(queued, 1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"holder-0","session":%q,"ref":"tree/1","wait":"10m"}`, session)
	})
	a.strike()
	s.expect(tally{queued: 2000, succeeded: 2000}, 4000, func(i int) request {
		if i%2 == 0 {
			return post("/v1/locks/acquire", `{"run_id":"attacker","session":%q,"ref":"tree","scope":"tree","wait":"10m"}`, session)
		}
		return post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`)
	})
	return ""
}

func crowdedNames(a *attacker) string {
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, 1700, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"refs":[%s]}`, i, session, namesOf(64, "shared"))
	})
	s.must(succeeded, 1000, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"ref":"own/%[1]d"}`, i, session)
	})
	a.strike()
	s.must(queued, 1000, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"wait":"10m","refs":[%s]}`, i, session, namesOf(64, "exclusive"))
	})
	return ""
}

func longCycle(a *attacker) string {
	const runs = 10_000
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, runs, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"key":"own-%[1]d"}`, i, session)
	})
	s.must(queued, runs-1, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"key":"own-%d","wait":"10m"}`, i, session, i+1)
	})
	sessions := []string{a.session("10m"), a.session("10m"), a.session("10m")}
	a.strike()
	// A search may need a log entry for itself, so the attack does not wait for all responses.
	a.running.Go(func() {
		s.send(3000, func(i int) request {
			first := []int{runs - 1000, 0}[i%2]
			return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"seq":%d,"key":"own-%d","wait":"10m"}`,
				runs-1, sessions[i%3], i/3+1, first)
		})
	})
	wait(a.ctx, 20*time.Second)
	a.awaitRise(0, 20, refusals(deadlock))
	a.awaitRise(0, 20, overloads)
	return ""
}

// fillQueue lets gate.MaxQueue requests wait for one name, and returns their streams. That takes
// several addresses, because each gets only its share of a queue.
func fillQueue(a *attacker, acquire func(run, session string) request) (streams []*stream) {
	for client := range gate.Share {
		accomplice := a.from(fmt.Sprintf("127.0.0.%d", 10+client))
		session, s := accomplice.session("10m"), accomplice.stream(0)
		s.must(queued, queueShare, func(i int) request {
			return acquire(fmt.Sprintf("waiter-%d-%d", client, i), session)
		})
		streams = append(streams, s)
	}
	return streams
}

func semaphoreTimeouts(a *attacker) string {
	const holders = 10_000
	session, s := a.session("10m"), a.stream(0)
	began := time.Now()
	s.must(succeeded, holders, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"holder-%d","session":%q,"key":"slots","limit":%d,"reason":%q}`, i, session, holders, strings.Repeat("r", 500))
	})
	end := time.Now().Add(4*time.Second + 3*time.Since(began)) // a slow machine needs longer to fill the queue
	a.strike()
	streams := fillQueue(a, func(run, session string) request {
		return post("/v1/keys/acquire", `{"run_id":%q,"session":%q,"key":"slots","limit":%d,"wait":%q}`,
			run, session, holders, max(time.Second, time.Until(end)))
	})
	a.check(time.Now().Before(end), "the first waits timed out before the queue was full")
	wait(a.ctx, time.Until(end))
	a.awaitFinal(gate.MaxQueue, occupied, streams...)
	return ""
}

// closedNames leaves names closed, whose windows then end at about the same time.
func closedNames(a *attacker) string {
	const keys = 50_000
	session, s := a.session("10m"), a.stream(0)
	release := func(i int) request { return post("/v1/keys/release", `{"run_id":"r","key":"once-%d"}`, i) }
	// The windows must outlast two commands for each key, on a machine of any speed.
	began := time.Now()
	s.must(notHeld, keys, release)
	end := time.Now().Add(4*time.Second + 6*time.Since(began))
	s.must(succeeded, keys, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"r","session":%q,"key":"once-%d","min_hold":%q}`, session, i, max(time.Second, time.Until(end)))
	})
	a.strike()
	s.must(succeeded, keys, release)
	a.awaitRise(0, keys-ordinaryUse, holds)
	wait(a.ctx, time.Until(end))
	a.awaitGone(0, holds)
	return ""
}

func joinedRequests(a *attacker) string {
	const waiters, repeats = 2000, 60
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, 1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"attacker","session":%q,"ref":"tree","scope":"tree"}`, session)
	})
	var sessions []string
	for range waiters * repeats / 1000 {
		sessions = append(sessions, a.session("10m"))
	}
	const joined = waiters * gate.MaxJoins
	s.expect(tally{queued: joined, overloaded: waiters*repeats - joined}, waiters*repeats, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"seq":%d,"ref":"tree/%[1]d","wait":"10m"}`,
			i%waiters, sessions[i/1000], i%1000+1)
	})
	a.strike()
	s.must(succeeded, 1, func(int) request { return post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`) })
	a.awaitFinal(joined, succeeded, s)
	return ""
}

func numberedWaiters(a *attacker) string {
	const commands = 50_000
	session, s := a.session("10m"), a.stream(0)
	a.must(http.StatusOK, 0, post("/v1/locks/acquire", `{"persistent":true,"run_id":"attacker","ref":"tree","scope":"tree"}`))
	s.expect(tally{queued: gate.MaxReplies, overloaded: commands - gate.MaxReplies}, commands, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"seq":%d,"ref":"tree/%[1]d","wait":"10m"}`, i, session, i+1)
	})
	a.strike()
	a.must(http.StatusOK, 0, post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`))
	a.awaitFinal(gate.MaxReplies, succeeded, s)
	return ""
}

func doneLists(a *attacker) string {
	var done []string
	for i := range 4000 {
		done = append(done, fmt.Sprint(10+i+i/4))
	}
	list := strings.Join(done, ",")
	var sessions []string
	for range 40 {
		sessions = append(sessions, a.session("10m"))
	}
	s := a.stream(0)
	a.strike()
	a.goOn(10*time.Second, func() {
		s.must(notHeld, 1000, func(i int) request {
			return post("/v1/keys/release", `{"run_id":"attacker","session":%q,"key":"k","done":[%s]}`, sessions[i%len(sessions)], list)
		})
	})
	return ""
}

func deepReferences(a *attacker) string {
	const levels = 30
	session, s := a.session("10m"), a.stream(0)
	s.must(succeeded, 1000*levels, func(i int) request {
		ref := "deep" + strings.Repeat("/x", i%levels)
		return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"ref":%q,"mode":"shared","scope":"tree"}`, i/levels, session, ref)
	})
	var refs []string
	for i := range 64 {
		refs = append(refs, fmt.Sprintf(`{"ref":"deep%s/%d","mode":"shared"}`, strings.Repeat("/x", levels-1), i))
	}
	list := strings.Join(refs, ",")
	a.strike()
	a.goOn(10*time.Second, func() {
		s.expect(tally{succeeded: 500, occupied: 500}, 1000, func(i int) request {
			if i%2 == 0 {
				return post("/v1/locks/acquire", `{"persistent":true,"run_id":"attacker","refs":[%s]}`, list)
			}
			return post("/v1/locks/acquire", `{"run_id":"other","session":%q,"refs":[%s]}`, session, strings.ReplaceAll(list, "shared", "exclusive"))
		})
	})
	return ""
}
