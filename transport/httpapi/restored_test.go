package httpapi_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"lockd/api"
	"lockd/fsm"
	"lockd/gate"
	"lockd/transport/httpapi"
)

// withRestored runs the test against an empty cluster at level that is restored and not yet thawed.
func withRestored(t *testing.T, level uint32, test func(t *testing.T, h *harness)) {
	former := fsm.New(fsm.Config{})
	raise := fsm.AppendCommand(nil, &gate.Command{Op: &gate.RaiseLevel{Level: level}})
	former.Apply(&raft.Log{Index: 1, Term: 1, Data: fsm.AppendBatch(nil, &fsm.Batch{Commands: [][]byte{raise}})})
	state, err := former.SuccessorState(0, 100, 1)
	if err != nil {
		t.Fatal(err)
	}
	stores := emptyStores()
	alone := raft.Configuration{Servers: []raft.Server{{ID: memberID, Address: memberID}}}
	_, addresses := raft.NewInmemTransport("")
	sink, err := stores.Snapshots.Create(raft.SnapshotVersionMax, state.Index, 1, alone, state.Index, addresses)
	if err == nil {
		err = errors.Join(state.Write(sink), sink.Close(), stores.Stable.SetUint64([]byte("CurrentTerm"), 1))
	}
	if err != nil {
		t.Fatal(err)
	}
	withStores(t, stores, func(*httpapi.Config) {}, test)
}

func TestAFreezeCanBeSetBeforeTheThawAndOutlastsIt(t *testing.T) {
	withRestored(t, 4, func(_ *testing.T, h *harness) {
		h.freeze("prod", "a")
		h.freeze("test", "a")
		h.unfreeze(`"ref":"test"`).is(200)
		h.acquire(`"ref":"test","run_id":"r"`).is(503).shows("was restored")
		h.post("/v1/thaw", `{"now":true}`).is(200)
		h.until("grant", func() bool { return h.acquire(`"ref":"test","run_id":"r"`).status == 200 })
		h.acquire(`"ref":"prod/db","run_id":"r"`).is(409).shows("prod is frozen")
	})
}

func TestAContestedNodeSendsClientsAwayEvenOnOpenStreams(t *testing.T) {
	var isContested atomic.Bool
	withConfig(t, func(c *httpapi.Config) { c.IsContested = isContested.Load }, func(t *testing.T, h *harness) {
		const freeze = `{"ref":"prod","reason":"why"}`
		s := h.serve()
		requests, events := s.openStream(), s.stream("", "")
		isContested.Store(true)
		requests.send(`[{"id":1,"path":"/v1/freezes/set","body":` + freeze + `}]`)
		requests.problem(1, api.CodeNoLeader)
		h.post("/v1/freezes/set", freeze).problem(api.CodeNoLeader)
		for _, path := range []string{"/v1/freezes", "/v1/keys?consistency=stale", "/v1/voters", "/leader"} {
			h.get(path).problem(api.CodeNoLeader)
		}
		h.get("/readyz").problem(api.CodeFrozen)
		for _, path := range []string{"/v1/status", "/livez", "/metrics"} {
			h.get(path).is(200)
		}
		events.next() // at most the opening comment
		if m, isOpen := events.next(); isOpen {
			t.Errorf("the event stream continues with %+v", m)
		}
		isContested.Store(false)
		h.get("/v1/freezes").is(200).shows(`"freezes":[]`)
	})
}

func TestARestoredClusterIsRaisedToTheLowestLevelBeforeItsThaw(t *testing.T) {
	withRestored(t, 3, func(_ *testing.T, h *harness) {
		h.get("/v1/status").is(200).shows(`"level":6`, `"frozen":true`)
		h.freeze("a", "a")
		h.get("/v1/timeline?ref=a").is(200).shows(`"kind":"freeze"`)
	})
}

// The node that restores is the only voter at first, so no majority corrects its clock.
func TestNoProtectionExpiresBeforeTheThaw(t *testing.T) {
	withRestored(t, 5, func(t *testing.T, h *harness) {
		h.post("/v1/freezes/set", `{"ref":"timed","reason":"why","for":"1s"}`).is(200)
		time.Sleep(time.Minute)
		h.get("/v1/freezes?ref=timed").is(200).shows(`"ref":"timed"`)
		h.post("/v1/thaw", `{"now":true}`).is(200)
		time.Sleep(2 * time.Second)
		h.get("/v1/freezes?ref=timed").is(200).shows(`"freezes":[]`)
	})
}
