package httpapi_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
)

// nameKinds has the path and the field of the name "n", as a key and as a reference.
var nameKinds = []struct{ path, field string }{{"/v1/keys", `"key":"n"`}, {"/v1/locks", `"ref":"n"`}}

// A worker sends the commands of the run "task" for one name. Its session may be empty.
type worker struct {
	h                    *harness
	path, field, session string
}

// withWorkers runs the test for a key and for a reference. anonymous has no session and no client id.
func withWorkers(t *testing.T, test func(t *testing.T, h *harness, anonymous worker)) {
	for _, kind := range nameKinds {
		t.Run(kind.path[len("/v1/"):], func(t *testing.T) {
			withNode(t, func(t *testing.T, h *harness) { test(t, h, worker{h: h, path: kind.path, field: kind.field}) })
		})
	}
}

func (w worker) as(clientID string) worker {
	w.h = w.h.as(clientID)
	return w
}

// inSession returns the worker with a new session, whose TTL is a minute.
func (w worker) inSession() worker {
	w.h.t.Helper()
	w.session = w.h.open("1m")
	return w
}

func (w worker) body(fields string) string {
	if w.session != "" {
		fields += fmt.Sprintf(`,"session":%q`, w.session)
	}
	return "{" + w.field + `,"run_id":"task"` + fields + "}"
}

func (w worker) acquire(fields string) *answer {
	w.h.t.Helper()
	return w.h.post(w.path+"/acquire", lasting(w.body(fields)))
}

func (w worker) release(fields string) *answer {
	w.h.t.Helper()
	return w.h.post(w.path+"/release", w.body(fields))
}

// token returns the fencing token of a grant.
func (a *answer) token() uint64 {
	a.t.Helper()
	var grant struct {
		Token uint64 `json:"token"`
		Locks []struct {
			Token uint64 `json:"token"`
		} `json:"locks"`
	}
	if err := api.Unmarshal(a.is(200).body, &grant); err != nil {
		a.t.Fatal(err)
	}
	if len(grant.Locks) > 0 {
		return grant.Locks[0].Token
	}
	return grant.Token
}

func (a *answer) isSameRun(code api.Code) {
	a.t.Helper()
	a.problem(code)
	a.shows(`"same_run":true`, "the same run is at work elsewhere")
}

// holds fails the test unless the name is held with token, in the worker's session.
func (w worker) holds(token uint64) {
	w.h.t.Helper()
	w.h.get(w.path + "/n").shows(fmt.Sprintf(`"session":%q,"token":%d,`, w.session, token))
}

func TestADuplicateIsRefusedAndItsCleanUpReleasesNothing(t *testing.T) {
	withWorkers(t, func(_ *testing.T, h *harness, anonymous worker) {
		first, second := anonymous.inSession(), anonymous.inSession()
		token := first.acquire("").token()
		second.acquire("").isSameRun(api.CodeOccupied)
		second.acquire(`,"wait":"2s"`).isSameRun(api.CodeOccupied)
		anonymous.acquire("").isSameRun(api.CodeOccupied)
		anonymous.acquire(`,"ttl":"1m"`).isSameRun(api.CodeOccupied)

		second.release("").isSameRun(api.CodeNotHeld)
		anonymous.release("").isSameRun(api.CodeNotHeld)
		h.delete("/v1/runs/task").isSameRun(api.CodeNotHeld)
		h.delete("/v1/runs?run_id=task&session=" + second.session).isSameRun(api.CodeNotHeld)
		h.delete("/v1/sessions/" + second.session).is(200).shows(`"released":0`)
		h.delete("/v1/runs/task?session=" + second.session).problem(api.CodeSessionNotFound)

		first.holds(token)
		h.post("/v1/sessions/"+first.session+"/keepalive", "").is(200).shows(`"lost":0`)
	})
}

func TestAHoldIsReleasedByItsSessionItsTokenOrItsClient(t *testing.T) {
	withWorkers(t, func(_ *testing.T, h *harness, anonymous worker) {
		holder := anonymous.as(clientA).inSession()
		for _, release := range []func(token uint64) *answer{
			func(uint64) *answer { return holder.as("").release("") },
			func(token uint64) *answer { return anonymous.release(`,"token":` + text(token)) },
			func(uint64) *answer { return anonymous.as(clientA).release("") },
			func(uint64) *answer { return h.delete("/v1/runs/task?session=" + holder.session) },
			func(uint64) *answer { return h.delete("/v1/runs?run_id=task&session=" + holder.session) },
			func(uint64) *answer { return h.as(clientA).delete("/v1/runs/task") },
		} {
			token := holder.acquire("").token()
			anonymous.as(clientB).release("").isSameRun(api.CodeNotHeld)
			release(token).is(200)
			h.get(holder.path + "/n").shows(`"holder_count":0`)
		}
	})
}

func TestWaitingDuplicatesAreGrantedOneAtATime(t *testing.T) {
	withWorkers(t, func(t *testing.T, h *harness, anonymous worker) {
		h.post(anonymous.path+"/acquire", "{"+anonymous.field+`,"persistent":true,"run_id":"other"}`).is(200)
		first, second := anonymous.inSession(), anonymous.inSession()
		var queued api.QueuedAnswer
		if first.acquire(andWait).is(202).read(&queued); queued.SameRun {
			t.Errorf("the original: %+v", queued)
		}
		second.acquire("").isSameRun(api.CodeOccupied)
		second.acquire(andWait).is(202).shows(`"same_run":true`)
		h.get(first.path+"/n").shows(`"waiter_count":2`, `"same_run":true`)
		var run api.RunState
		h.get("/v1/runs/task").is(200).read(&run)
		if run.Request.Session != first.session || len(run.Duplicates) != 1 || run.Duplicates[0].Session != second.session {
			t.Errorf("%+v", run)
		}

		polls := []<-chan *answer{
			h.later(t.Context(), first.path+"/acquire", first.body(`,"wait":"1h"`)),
			h.later(t.Context(), second.path+"/acquire", second.body(`,"wait":"1h"`)),
		}
		h.post(anonymous.path+"/release", "{"+anonymous.field+`,"run_id":"other"}`).is(200)
		token := (<-polls[0]).token()
		time.Sleep(time.Second)
		if len(polls[1]) > 0 {
			t.Fatalf("the duplicate was told, too: %s", (<-polls[1]).body)
		}
		first.release("").is(200)
		next := (<-polls[1]).token()
		if second.holds(next); next <= token {
			t.Errorf("token %d follows %d", next, token)
		}
	})
}

func TestADuplicateThatGivesUpWithdrawsOnlyItsOwnRequest(t *testing.T) {
	withWorkers(t, func(_ *testing.T, h *harness, anonymous worker) {
		first, second := anonymous.inSession(), anonymous.inSession()
		token := first.acquire("").token()
		for _, giveUp := range []func() *answer{
			func() *answer { return second.release("") },
			func() *answer { return h.delete("/v1/runs/task?session=" + second.session) },
		} {
			second.acquire(andWait).is(202)
			giveUp().is(200)
			h.get(first.path + "/n").shows(`"waiter_count":0`)
			first.holds(token)
		}
	})
}

func TestARunThatRestartsAfterACrashWaitsForItsOldLease(t *testing.T) {
	withWorkers(t, func(t *testing.T, _ *harness, anonymous worker) {
		anonymous.inSession().acquire("").is(200)
		time.Sleep(50 * time.Second)
		restarted, began := anonymous.inSession(), time.Now()
		restarted.acquire(`,"wait":"1h"`).is(200).shows(`"previous":{"run_id":"task","end":"expired"}`)
		if waited := time.Since(began); waited < 10*time.Second {
			t.Errorf("granted after %v, with 10 s of the old lease left", waited)
		}
	})
}

func TestReentryKeepsTheToken(t *testing.T) {
	withWorkers(t, func(t *testing.T, _ *harness, anonymous worker) {
		for _, c := range []struct {
			w      worker
			fields string
		}{{anonymous.inSession(), ""}, {anonymous, ""}, {anonymous, `,"ttl":"1m"`}} {
			token, again := c.w.acquire(c.fields).token(), c.w.acquire(c.fields)
			if again.shows(`"reentrant":true`); again.token() != token {
				t.Errorf("after token %d: %s", token, again.body)
			}
			c.w.release("").is(200)
		}
	})
}

func TestASessionTakesOverFromAPrivateSessionOrItsOwnClient(t *testing.T) {
	withWorkers(t, func(t *testing.T, _ *harness, anonymous worker) {
		token := anonymous.acquire(`,"ttl":"1m"`).token()
		// The header that opened a session counts for its later commands.
		for _, next := range []worker{anonymous.as(clientA).inSession(), anonymous.as(clientA).inSession().as("")} {
			moved := next.acquire("").token()
			if next.holds(moved); moved <= token {
				t.Errorf("token %d follows %d", moved, token)
			}
			token = moved
		}
		anonymous.as(clientB).inSession().acquire("").isSameRun(api.CodeOccupied)
		anonymous.inSession().acquire("").isSameRun(api.CodeOccupied)
		anonymous.as(clientA).acquire("").is(200).shows(`"reentrant":true`)
	})
}

func TestAMalformedClientIDIsRefused(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		s := h.serve()
		for _, id := range []string{
			"a1", clientA + "0", "0000000000000000", "0x000000000000a1", "+0000000000000a1", "000000000000000g",
		} {
			refusal := h.as(id).post("/v1/sessions", `{"ttl":"1m"}`)
			refusal.problem(api.CodeInvalidRequest)
			refusal.shows(api.HeaderClientID)
			options := &websocket.DialOptions{HTTPClient: s.client, HTTPHeader: h.as(id).header()}
			_, response, err := websocket.Dial(t.Context(), "ws://n1/v1/stream", options)
			if err == nil || response.StatusCode != http.StatusBadRequest {
				t.Fatalf("a stream with the id %q: %v", id, err)
			}
		}
		h.get("/v1/sessions").shows(`"sessions":[]`)
	})
}

func TestTheClientIDOfAHandshakeCountsForTheWholeStream(t *testing.T) {
	withWorkers(t, func(t *testing.T, h *harness, anonymous worker) {
		own, other := h.as(clientA).serve().openStream(), h.as(clientB).serve().openStream()
		send := func(k *streamClient, w worker, verb, fields string) {
			k.send(fmt.Sprintf(`[{"id":1,"path":"%s/%s","body":%s}]`, w.path, verb, w.body(fields)))
		}
		open := func(k *streamClient) worker {
			k.send(`[{"id":1,"path":"/v1/sessions","body":{"ttl":"1m"}}]`)
			var opened api.SessionOpened
			(&answer{t: t, body: k.is(1, 201).Body}).read(&opened)
			return worker{h: h, path: anonymous.path, field: anonymous.field, session: opened.ID}
		}
		anonymous.as(clientA).inSession().acquire("").is(200)
		send(own, open(own), "acquire", "")
		own.is(1, 200)

		duplicate := open(other)
		send(other, anonymous, "release", "")
		if p := other.problem(1, api.CodeNotHeld); !p.SameRun {
			t.Errorf("%+v", p)
		}
		send(other, duplicate, "acquire", `,"wait":"1h"`)
		(&answer{t: t, body: other.is(1, 202).Body}).shows(`"same_run":true`)
		send(own, anonymous, "release", "")
		duplicate.holds((&answer{t: t, status: 200, body: other.is(1, 200).Body}).token())
		own.conn.CloseNow()
		other.conn.CloseNow()
	})
}
