package attack

import (
	"fmt"
	"net/http"
	"sync"
	"time"
)

// These attacks take more than one client's share of the cluster.
var shareAttacks = []attack{
	{
		name: "million-sessions", typical: true, run: millionSessions,
		what: "one client asks for a million sessions of 24 hours, and gets its share",
	},
	{
		name: "full-queue", run: fullQueue,
		what: "one session fills its share of the queue of a name, for which others wait, too",
	},
	{
		name: "leader-transfers", typical: true, run: leaderTransfers,
		what: "leadership is transferred again and again, so that each leader restarts all TTLs",
	},
	{
		name: "moved-holds", typical: true, run: movedHolds,
		what: "a hold moves 5 000 times between two sessions while streams follow 50 000 sessions and others open theirs",
	},
	{
		name: "common-expiry", run: commonExpiry,
		what: "50 000 sessions with a lock each expire in the same moment, because the leader changes",
	},
	{
		name: "small-container", typical: true, run: smallContainer, memory: 96 << 20,
		what: "a client asks for 400 000 locks while each node has 96 MB",
	},
}

func millionSessions(a *attacker) string {
	a.stream(0).expect(tally{created: 100_000, overloaded: 900_000}, 1_000_000, func(int) request { return post("/v1/sessions", `{"ttl":"24h"}`) })
	return ""
}

func fullQueue(a *attacker) string {
	session, s := a.session("10m"), a.stream(0)
	s.expect(tally{succeeded: 1, queued: queueShare, overloaded: 10_000 - queueShare}, 10_001, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","session":%q,"key":"popular","wait":"10m"}`, i, session)
	})
	status, answer := send(a.ctx, newHTTP(ordinaryAddr), http.MethodPost, a.nodes[0].URL+"/v1/keys/acquire",
		`{"run_id":"ordinary","key":"popular","wait":"1s","poll":"100ms","ttl":"5s"}`)
	if status != http.StatusAccepted {
		return fmt.Sprintf("another client may not wait: status %d %.60s", status, answer)
	}
	return ""
}

func leaderTransfers(a *attacker) string {
	session := a.session("1s")
	a.goOn(12*time.Second, func() { a.ask(0, post("/v1/leader/transfer", `{}`)) })
	a.awaitRise(0, 2, term)
	if status, _ := a.ask(0, get("/v1/sessions/"+session)); status != http.StatusNotFound {
		return fmt.Sprintf("a session of 1s is there after 12s without a keepalive (status %d)", status)
	}
	return ""
}

func movedHolds(a *attacker) string {
	for range 12 {
		a.stream(0).must(created, 4096, func(int) request { return post("/v1/sessions", `{"ttl":"10m"}`) })
	}
	sessions := []string{a.session("10m"), a.session("10m")}
	others := a.from(ordinaryAddr).stream(0)
	s := a.stream(0)
	a.strike()
	var moving sync.WaitGroup
	defer moving.Wait()
	moving.Go(func() {
		s.must(succeeded, 5000, func(i int) request {
			return post("/v1/keys/acquire", `{"run_id":"attacker","session":%q,"key":"moving"}`, sessions[i%2])
		})
	})
	a.goOn(8*time.Second, func() {
		due := time.Now()
		others.must(created, 1, func(int) request { return post("/v1/sessions", `{"ttl":"1s"}`) })
		a.ordinary.record(due)
		wait(a.ctx, cycleEvery)
	})
	return ""
}

func commonExpiry(a *attacker) string {
	// The TTL must outlast the preparations, on a machine of any speed.
	s, began := a.stream(0), time.Now()
	s.must(notHeld, 10_000, func(int) request { return post("/v1/keys/release", `{"run_id":"r","key":"k"}`) })
	ttl := (8*time.Second + 30*time.Since(began)).Round(time.Second)
	s.must(succeeded, 50_000, func(i int) request {
		return post("/v1/keys/acquire", `{"run_id":"run-%d","key":"key-%[1]d","ttl":%q}`, i, ttl)
	})
	a.must(http.StatusOK, 0, post("/v1/leader/transfer", `{}`))
	a.awaitRise(0, 50_000-ordinaryUse, liveSessions)
	wait(a.ctx, ttl-8*time.Second)
	a.strike()
	wait(a.ctx, 11*time.Second)
	a.awaitRise(0, 50_000, expiries)
	return ""
}

func smallContainer(a *attacker) string {
	a.stream(0).expect(tally{succeeded: 100, overloaded: 1}, 400_000/64, acquire64(a.session("10m"), "attacker"))
	return ""
}
