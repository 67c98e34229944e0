package attack

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
)

// These attacks ask for long answers, or for answers that take long to find.
var readAttacks = []attack{
	{
		name: "many-lists", typical: true, run: func(a *attacker) string { return manyLists(a, "") },
		what: "one message asks for 2 000 lists of 1 000 keys",
	},
	{
		name: "many-stale-lists", run: func(a *attacker) string { return manyLists(a, "&consistency=stale") },
		what: "one message asks every node for 2 000 stale lists of 1 000 keys",
	},
	{
		name: "list-of-queues", run: listOfQueues,
		what: "an operator lists the keys while 65 000 requests wait",
	},
	{
		name: "long-queue", typical: true, run: longQueue,
		what: "an operator looks at one key for which 10 000 requests wait",
	},
	{
		name: "large-run", run: largeRun,
		what: "one message asks 20 times for a run with 300 000 holds",
	},
	{
		name: "large-session", run: largeSession,
		what: "one message asks 2 000 times for a session with 300 000 holds",
	},
	{
		name: "many-keepalives", run: manyKeepalives,
		what: "messages with 60 keepalives of 1 000 sessions each, for 10 seconds",
	},
	{
		name: "keepalive-connections", run: keepaliveConnections,
		what: "1 000 connections to a follower keep 1 000 sessions alive, again and again",
	},
	{
		name: "bodiless-reads", run: func(a *attacker) string {
			return manyStreams(a, "GET /v1/history", get("/v1/history?key=k"))
		},
		what: "400 streams ask 4 000 times for a history, and an operator checks a token",
	},
	{
		name: "bodiless-lists", run: func(a *attacker) string { return manyStreams(a, "GET /v1/keys", get("/v1/keys")) },
		what: "400 streams ask 4 000 times for a list, and an operator checks a token",
	},
	{
		name: "bodiless-commands", run: func(a *attacker) string {
			return manyStreams(a, "DELETE /v1/runs/{run_id}", request{http.MethodDelete, "/v1/runs/r", ""})
		},
		what: "400 streams release a run 4 000 times, and an operator checks a token",
	},
	{
		name: "bodiless-keepalives",
		run: func(a *attacker) string {
			return manyStreams(a, "POST /v1/sessions/{id}/keepalive", post("/v1/sessions/"+a.session("10m")+"/keepalive", ""))
		},
		what: "400 streams keep a session alive 4 000 times, and an operator checks a token",
	},
	{
		name: "many-backups", run: manyBackups,
		what: "each node is asked for backups of 300 000 holds, again and again",
	},
	{
		name: "many-overviews", run: manyOverviews,
		what: "50 connections to each node search and sort 100 000 holds, for 10 seconds",
	},
	{
		name: "many-statuses", run: manyStatuses,
		what: "300 connections to each node ask for its status, metrics and readiness, for 10 seconds",
	},
}

// fillKeys takes n keys with long names and long reasons.
func fillKeys(a *attacker, n int) {
	session := a.session("10m")
	a.stream(0).must(succeeded, n, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"attacker","session":%q,"key":"%s%d","reason":%q}`,
			session, strings.Repeat("k", 500), i, strings.Repeat("r", 500))
	})
}

func manyLists(a *attacker, params string) string {
	fillKeys(a, 1000)
	a.strike()
	var all sync.WaitGroup
	defer all.Wait()
	for node := range a.nodes {
		if node == 0 || params != "" {
			s := a.stream(node)
			all.Go(func() {
				s.expect(tally{succeeded: 5}, 2000, func(int) request { return get("/v1/keys?limit=1000" + params) })
			})
		}
	}
	return ""
}

// look asks for a path some times, as an operator does in an incident. It returns what went wrong.
func look(a *attacker, path string) string {
	const looks = 10
	failed, last := 0, ""
	for i := range looks {
		if status, answer := a.ask(i%len(a.nodes), get(path)); status != http.StatusOK {
			failed++
			last = fmt.Sprintf("status %d %.60s", status, answer)
		}
	}
	if failed > 0 {
		return fmt.Sprintf("%d of %d looks failed, the last one with %s", failed, looks, last)
	}
	return ""
}

func listOfQueues(a *attacker) string {
	const waiters, keys = 65_000, 1000
	session, s := a.session("10m"), a.stream(0)
	s.expect(tally{succeeded: keys, queued: waiters}, waiters+keys, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"key":"key-%d","wait":"10m"}`, i, session, i%keys)
	})
	a.strike()
	return look(a, "/v1/keys?limit=1000")
}

func longQueue(a *attacker) string {
	a.must(http.StatusOK, 0, post("/v1/keys/acquire", `{"persistent":true,"run_id":"holder","key":"crowded"}`))
	fillQueue(a, func(run, session string) request {
		return post("/v1/keys/acquire", `{"run_id":%q,"session":%q,"key":"crowded","wait":"10m"}`, run, session)
	})
	a.strike()
	return look(a, "/v1/keys/crowded")
}

func largeRun(a *attacker) string {
	s := a.stream(0)
	hold(s, a.session("10m"), "attacker", 300_000)
	a.strike()
	s.must(succeeded, 20, func(int) request { return get("/v1/runs/attacker") })
	return ""
}

func largeSession(a *attacker) string {
	session, s := a.session("10m"), a.stream(0)
	hold(s, session, "attacker", 300_000)
	a.strike()
	s.expect(tally{succeeded: 128}, 2000, func(int) request { return get("/v1/sessions/" + session) })
	return ""
}

func manyKeepalives(a *attacker) string {
	var ids []string
	for range 1000 {
		ids = append(ids, `"`+a.session("10m")+`"`)
	}
	list := strings.Join(ids, ",")
	s := a.stream(1)
	a.strike()
	a.goOn(10*time.Second, func() {
		s.expect(tally{succeeded: 60}, 600, func(int) request { return post("/v1/sessions/keepalive", `{"ids":[%s]}`, list) })
	})
	return ""
}

func manyStatuses(a *attacker) string {
	text := strings.Repeat(raw(get("/v1/status"))+raw(get("/metrics"))+raw(get("/readyz")), 20)
	for node := range a.nodes {
		a.flood(node, 300, text)
	}
	wait(a.ctx, 10*time.Second)
	for node := range a.nodes {
		a.awaitRise(node, 150, connections)
		for _, route := range []string{"GET /v1/status", "GET /readyz"} {
			a.awaitRise(node, 100, responses(route, http.StatusOK))
		}
	}
	return ""
}

func manyOverviews(a *attacker) string {
	hold(a.stream(0), a.session("10m"), "attacker", 100_000)
	a.strike()
	for i := range 50 * len(a.nodes) {
		a.running.Go(func() {
			a.goOn(10*time.Second, func() { a.ask(i%len(a.nodes), get("/v1/overview?search=attacker&limit=1000")) })
		})
	}
	wait(a.ctx, 10*time.Second)
	for node := range a.nodes {
		a.awaitRise(node, 2, responses("GET /v1/overview", http.StatusOK))
	}
	return ""
}

func keepaliveConnections(a *attacker) string {
	list := strings.Repeat(`"`+a.session("10m")+`",`, 999) + `"s1-1"`
	a.flood(1, 1000, raw(post("/v1/sessions/keepalive", `{"ids":[%s]}`, list)))
	wait(a.ctx, 10*time.Second)
	a.awaitRise(1, 500, connections)
	a.awaitRise(1, 100, responses("POST /v1/sessions/keepalive", http.StatusOK))
	return ""
}

// manyStreams sends the same message over many streams of a follower. It throws the answers away undecoded.
func manyStreams(a *attacker, route string, r request) string {
	var m message
	for i := 0; i < 4000 && m.Len() < maxMessageBytes; i++ {
		m.add(r)
	}
	text := []byte(m.String() + "]")
	var conns []*websocket.Conn
	for range 400 {
		if conn := a.dialStream(1); conn != nil {
			conns = append(conns, conn)
		}
	}
	a.awaitRise(1, 400, openStreams)
	a.strike()
	for _, conn := range conns {
		a.running.Go(func() {
			a.turns.Yield(attackerAddr)
			_ = conn.Write(a.ctx, websocket.MessageText, text)
		})
		a.running.Go(func() { a.discard(websocket.NetConn(a.ctx, conn, websocket.MessageText)) })
	}
	operator, wrong := newHTTP(ordinaryAddr), ""
	defer operator.CloseIdleConnections()
	a.goOn(10*time.Second, func() {
		due := time.Now()
		if status, answer := send(a.ctx, operator, http.MethodPost, a.nodes[1].URL+"/v1/check", `{"key":"k","token":1}`); status != http.StatusOK {
			wrong = fmt.Sprintf("a check was answered with status %d %.60s", status, answer)
		}
		a.ordinary.record(due)
		wait(a.ctx, cycleEvery)
	})
	a.awaitRise(1, 1000, responses(route, http.StatusOK))
	return wrong
}

func manyBackups(a *attacker) string {
	hold(a.stream(0), a.session("10m"), "attacker", 300_000)
	a.strike()
	for node := range a.nodes {
		a.flood(node, 2, raw(get("/v1/snapshot")))
	}
	wait(a.ctx, 10*time.Second)
	for node := range a.nodes {
		a.awaitRise(node, 1, responses("GET /v1/snapshot", http.StatusOK))
	}
	return ""
}
