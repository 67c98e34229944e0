package attack

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// These attacks let one command, or the commands of one message, take long to apply.
var workAttacks = []attack{
	{
		name: "crowded-queue", typical: true, short: true, run: func(a *attacker) string { return crowdedQueue(a, false) },
		what: "1 650 runs share 63 references, one request wants them all and `f`, 1 000 requests wait for `f`, and one of them gives up",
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
		what: "90 000 requests wait with a TTL of 1 s, so that the nodes must renew their sessions",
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
		what: "3 000 requests would each close a cycle of 10 000 runs, and are refused as deadlocks",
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
		what: "2 000 waiting requests are repeated 60 times each, and are all granted by one release",
	},
	{
		name: "numbered-waiters", run: numberedWaiters,
		what: "50 000 numbered commands of one session would wait, and are all granted by one release",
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

// hold lets a run take n references. They are below its name, 64 in each command.
func hold(s *stream, session, run string, n int) {
	s.send(n/64, func(i int) request {
		var refs []string
		for j := range 64 {
			refs = append(refs, fmt.Sprintf(`{"ref":"%s/%d/%d"}`, run, i, j))
		}
		return post("/v1/locks/acquire", `{"run_id":%q,"session":%q,"refs":[%s]}`, run, session, strings.Join(refs, ","))
	})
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
	s.send(runs, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"refs":[%s,{"ref":"own/%[1]d"}]}`, i, session, namesOf(63, "shared"))
	})
	if cycle {
		s.send(runs-1, func(i int) request {
			return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"ref":"own/%d","wait":"10m"}`, i, session, i+1)
		})
	}
	s.send(1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"all","session":%q,"ref":"something"}`, session)
	})
	s.send(1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"all","session":%q,"wait":"10m","refs":[%s,{"ref":"f"}]}`, session, namesOf(63, "exclusive"))
	})
	s.send(1000, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"ref":"f","wait":"10m"}`, i, session)
	})
	a.strike()
	s.send(1, func(int) request { return post("/v1/locks/release", `{"run_id":"waiter-0","ref":"f"}`) })
	return ""
}

func closeSession(a *attacker) string {
	session := a.session("10m")
	hold(a.stream(0), session, "attacker", 300_000)
	a.strike()
	a.ask(0, request{http.MethodDelete, "/v1/sessions/" + session, ""})
	return ""
}

func releaseRun(a *attacker) string {
	hold(a.stream(0), a.session("10m"), "attacker", 300_000)
	a.strike()
	a.ask(0, request{http.MethodDelete, "/v1/runs/attacker", ""})
	return ""
}

func expireSession(a *attacker) string {
	session := a.session("10s")
	hold(a.stream(0), session, "attacker", 300_000)
	a.strike()
	wait(a.ctx, 12*time.Second)
	return ""
}

func waitBelowATree(a *attacker) (streams []*stream) {
	const waiters = 99_000
	session := a.session("10m")
	a.ask(0, post("/v1/locks/acquire", `{"run_id":"attacker","session":%q,"ref":"tree","scope":"tree"}`, session))
	for node := range a.nodes {
		streams = append(streams, a.stream(node))
		streams[node].send(waiters/len(a.nodes), func(i int) request {
			return post("/v1/locks/acquire", `{"run_id":"waiter-%d-%d","session":%q,"ref":"tree/%[1]d/%[2]d","wait":"10m"}`, node, i, session)
		})
	}
	return streams
}

func droppedWaiters(a *attacker) string {
	streams := waitBelowATree(a)
	a.strike()
	for _, s := range streams {
		_ = s.conn.CloseNow()
	}
	wait(a.ctx, 3*time.Second)
	return ""
}

func resumedWaiters(a *attacker) string {
	waitBelowATree(a)
	a.strike()
	a.ask(0, post("/v1/leader/transfer", `{}`))
	wait(a.ctx, 15*time.Second)
	return ""
}

func renewedWaiters(a *attacker) string {
	a.ask(0, post("/v1/locks/acquire", `{"run_id":"attacker","ref":"tree","scope":"tree"}`))
	for node := range a.nodes {
		a.stream(node).send(30_000, func(i int) request {
			return post("/v1/locks/acquire", `{"run_id":"waiter-%d-%d","ttl":"1s","ref":"tree/%[1]d/%[2]d","wait":"10m"}`, node, i)
		})
	}
	a.strike()
	wait(a.ctx, 40*time.Second) // the renewals go on all that time; in a shorter one, one slow fsync would be the p99
	return ""
}

func releaseTree(a *attacker) string {
	waitBelowATree(a)
	a.strike()
	a.ask(0, post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`))
	return ""
}

func treeComesAndGoes(a *attacker) string {
	const names = 20_000
	session, s := a.session("10m"), a.stream(0)
	s.send(names, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"holder-%d","session":%q,"ref":"tree/%[1]d"}`, i, session)
	})
	s.send(names, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"ref":"tree/%[1]d","wait":"10m"}`, i, session)
	})
	// A run that both holds and waits makes the table look at all waiting requests.
	s.send(1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"holder-0","session":%q,"ref":"tree/1","wait":"10m"}`, session)
	})
	a.strike()
	s.send(4000, func(i int) request {
		if i%2 == 0 {
			return post("/v1/locks/acquire", `{"run_id":"attacker","session":%q,"ref":"tree","scope":"tree","wait":"10m"}`, session)
		}
		return post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`)
	})
	return ""
}

func crowdedNames(a *attacker) string {
	session, s := a.session("10m"), a.stream(0)
	s.send(1700, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"sharer-%d","session":%q,"refs":[%s]}`, i, session, namesOf(64, "shared"))
	})
	s.send(1000, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"ref":"own/%[1]d"}`, i, session)
	})
	a.strike()
	s.send(1000, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"wait":"10m","refs":[%s]}`, i, session, namesOf(64, "exclusive"))
	})
	return ""
}

func longCycle(a *attacker) string {
	const runs = 10_000
	session, s := a.session("10m"), a.stream(0)
	s.send(runs, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"key":"own-%[1]d"}`, i, session)
	})
	s.send(runs-1, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"key":"own-%d","wait":"10m"}`, i, session, i+1)
	})
	sessions := []string{a.session("10m"), a.session("10m"), a.session("10m")}
	a.strike()
	s.send(3000, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"seq":%d,"key":"own-0","wait":"10m"}`, runs-1, sessions[i%3], i/3+1)
	})
	return ""
}

func semaphoreTimeouts(a *attacker) string {
	const holders = 10_000
	session, s := a.session("10m"), a.stream(0)
	s.send(holders, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"holder-%d","session":%q,"key":"slots","limit":%d,"reason":%q}`, i, session, holders, strings.Repeat("r", 500))
	})
	a.strike()
	s.send(holders, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"waiter-%d","session":%q,"key":"slots","limit":%d,"wait":"4s"}`, i, session, holders)
	})
	wait(a.ctx, 10*time.Second)
	return ""
}

// closedNames leaves names closed, whose windows then end at about the same time.
func closedNames(a *attacker) string {
	session, end := a.session("10m"), time.Now().Add(8*time.Second)
	a.stream(0).send(50_000, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"r","session":%q,"key":"once-%d","min_hold":%q}`, session, i, max(time.Second, time.Until(end)))
	})
	a.strike()
	a.stream(0).send(50_000, func(i int) request { return post("/v1/keys/release", `{"run_id":"r","key":"once-%d"}`, i) })
	wait(a.ctx, time.Until(end)+3*time.Second)
	return ""
}

func joinedRequests(a *attacker) string {
	const waiters, repeats = 2000, 60
	session, s := a.session("10m"), a.stream(0)
	s.send(1, func(int) request {
		return post("/v1/locks/acquire", `{"run_id":"attacker","session":%q,"ref":"tree","scope":"tree"}`, session)
	})
	var sessions []string
	for range waiters * repeats / 1000 {
		sessions = append(sessions, a.session("10m"))
	}
	s.send(waiters*repeats, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"seq":%d,"ref":"tree/%[1]d","wait":"10m"}`,
			i%waiters, sessions[i/1000], i%1000+1)
	})
	a.strike()
	s.send(1, func(int) request { return post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`) })
	return ""
}

func numberedWaiters(a *attacker) string {
	session := a.session("10m")
	a.ask(0, post("/v1/locks/acquire", `{"run_id":"attacker","ref":"tree","scope":"tree"}`))
	a.stream(0).send(50_000, func(i int) request {
		return post("/v1/locks/acquire", `{"run_id":"waiter-%d","session":%q,"seq":%d,"ref":"tree/%[1]d","wait":"10m"}`, i, session, i+1)
	})
	a.strike()
	a.ask(0, post("/v1/locks/release", `{"run_id":"attacker","ref":"tree"}`))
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
		s.send(1000, func(i int) request {
			return post("/v1/keys/release", `{"run_id":"attacker","session":%q,"key":"k","done":[%s]}`, sessions[i%len(sessions)], list)
		})
	})
	return ""
}

func deepReferences(a *attacker) string {
	const levels = 30
	session, s := a.session("10m"), a.stream(0)
	s.send(1000*levels, func(i int) request {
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
		s.send(1000, func(i int) request {
			if i%2 == 0 {
				return post("/v1/locks/acquire", `{"run_id":"attacker","refs":[%s]}`, list)
			}
			return post("/v1/locks/acquire", `{"run_id":"other","session":%q,"refs":[%s]}`, session, strings.ReplaceAll(list, "shared", "exclusive"))
		})
	})
	return ""
}
