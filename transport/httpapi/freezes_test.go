package httpapi_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
)

func (h *harness) freeze(ref, id string) *answer {
	h.t.Helper()
	return h.post("/v1/freezes/set", fmt.Sprintf(`{"ref":%q,"id":%q,"reason":"disks"}`, ref, id)).is(200)
}

func (h *harness) unfreeze(fields string) *answer {
	h.t.Helper()
	return h.post("/v1/freezes/remove", "{"+fields+"}")
}

// lift lifts the first hold on ref.
func (h *harness) lift(ref string) *answer {
	h.t.Helper()
	var state api.LockState
	h.get("/v1/locks/" + ref).is(200).read(&state)
	return h.post("/v1/locks/break",
		fmt.Sprintf(`{"ref":%q,"token":%d,"reason":"","lift":true}`, ref, state.Holders[0].Token))
}

func wantFreezes(t *testing.T, what string, freezes []api.Freeze, want string) {
	t.Helper()
	var names []string
	for _, f := range freezes {
		names = append(names, f.Ref+"#"+f.ID)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("%s: the freezes are %q, want %q", what, got, want)
	}
}

func TestANameOpensWhenAColleagueRemovesItsLastFreeze(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann, bob, ci := h.user("ann", "break prod"), h.user("bob", "break prod"), h.user("ci", "lock prod/db")
		frozen, unfrozen := ci.watch("?kind=frozen"), ci.watch("?kind=unfrozen")
		ann.freeze("/prod/", "a").shows(`"ref":"prod"`, `"replaced":false`)
		ann.freeze("prod", "b")
		ann.freeze("prod/secret", "a")
		deploy := ci.later(t.Context(), "/v1/locks/acquire", `{"ref":"prod/db","run_id":"r","ttl":"1h","wait":"1h"}`)
		wantFreezes(t, "several", bob.unfreeze(`"ref":"prod"`).problem(api.CodeSeveralFreezes).Freezes, "prod#a prod#b")
		bob.unfreeze(`"ref":"prod","id":"a"`).is(200).shows(`"id":"a"`)
		bob.unfreeze(`"ref":"prod","id":"a"`).is(200).shows(`"removed":[]`)
		ci.get("/v1/locks/prod/db").shows(`"frozen_by":["prod"]`, `"freezes":[{"ref":"prod","id":"b"`)
		ci.get("/v1/runs/r").shows(`"frozen_by":["prod"]`)
		bob.unfreeze(`"ref":"prod"`).is(200)
		(<-deploy).is(200)
		(<-frozen).shows(`"freeze_id":"a"`, `"user":"ann"`, `"reason":"disks"`)
		(<-unfrozen).shows(`"freeze_id":"b"`, `"user":"ann"`, `"by":"bob"`)
	})
}

func TestAFreezeEndsAtTheTimeThatWasSetLast(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		events := h.watch("")
		var set api.FreezeAnswer
		h.post("/v1/freezes/set", `{"ref":"prod","reason":"disks","for":"1s"}`).is(200).read(&set)
		h.post("/v1/freezes/set", `{"ref":"prod","reason":"more","for":"3s","id":"`+set.Freeze.ID+`"}`).is(200).read(&set)
		h.acquire(`"ref":"prod/db","run_id":"r","ttl":"1h","wait":"10s"`).is(200)
		if late := time.Since(set.Freeze.EndsAt); !set.Replaced || late < 0 || late > time.Second {
			t.Errorf("granted %v after the end of %+v", late, set)
		}
		got := <-events
		got.shows("event: unfrozen", `"ends_at":"`+set.Freeze.EndsAt.Format(time.RFC3339Nano))
		if strings.Contains(string(got.body), `"actor"`) {
			t.Errorf("an expiry names an actor: %s", got.body)
		}
	})
}

// The checker of the harness applies the bounds of covered_by and of Terraform's ID.
func TestAFreezeIsNotListedAsAHold(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		top := strings.Repeat("p", 200)
		for i := range gate.MaxBlockers {
			h.acquire(fmt.Sprintf(`"ref":%q,"scope":"tree","mode":"shared","run_id":"r%d"`, top, i)).is(200)
		}
		h.freeze(top, strings.Repeat("i", gate.MaxRunBytes))
		var state api.LockState
		h.get("/v1/locks/" + top + "/db").is(200).read(&state)
		p := h.acquire(`"ref":"` + top + `/db","run_id":"r"`).problem(api.CodeOccupied)
		if len(state.CoveredBy) != gate.MaxBlockers || len(state.Freezes) != 1 || len(p.Conflicts[0].Freezes) != 1 {
			t.Errorf("a hold or the freeze is missing from %+v or %+v", state, p)
		}
		h.post("/v1/terraform/lock?ref="+top, `{"ID":"a"}`).is(423)

		h.freeze("idle", "f")
		h.get("/v1/locks/idle/db").is(200).shows(`"holders":[]`, `"covered_by":[]`, `"reason":"disks"`)
		h.acquire(`"ref":"idle/db","run_id":"r"`).is(409).shows(`"holders":[]`, "idle is frozen: disks")
	})
}

func TestPagesOfFreezesShowEachThatMattersOnce(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann, ci := h.user("ann", "break *"), h.user("ci", "read p/a/x")
		longRef, longID := strings.Repeat("l", gate.MaxNameBytes), strings.Repeat("i", gate.MaxRunBytes)
		all := longRef + "#" + longID + " p#/1 p#2//ä p-2#1 p/a#1 p/a-2#1 p/a/x#1 p/b#1 q#1"
		for name := range strings.FieldsSeq(all) {
			ref, id, _ := strings.Cut(name, "#")
			ann.freeze(ref, id)
		}
		const around = "p#/1 p#2//ä p/a#1 p/a/x#1"
		for _, c := range []struct {
			user        *harness
			query, want string
		}{{ann, "", all}, {ann, "&ref=p/a", around}, {ci, "", around}, {ci, "&ref=q", ""}} {
			var got []api.Freeze
			after := ""
			for range 20 {
				var page api.FreezeList
				c.user.get("/v1/freezes?limit=1&after=" + url.QueryEscape(after) + c.query).is(200).read(&page)
				got = append(got, page.Freezes...)
				after = page.Next
				if after == "" {
					break
				}
			}
			wantFreezes(t, c.query, got, c.want)
		}
	})
}

func TestAFullReferenceTakesOnlyReplacements(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		for i := range gate.MaxFreezesOfName {
			h.freeze("prod", fmt.Sprint(i))
		}
		h.post("/v1/freezes/set", `{"ref":"prod","reason":"why"}`).problem(api.CodeTooManyFreezes)
		h.freeze("prod", "0")
		h.get("/v1/overview").shows(`"freeze_count":100`)
		h.unfreeze(`"ref":"prod","all":true`).is(200)
		h.acquire(`"ref":"prod","run_id":"r"`).is(200)
	})
}

func TestAHotfixAndItsNestedRunPassTheFreezesThatItNames(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		ann, ci := h.user("ann", "break prod"), h.user("ci", "lock prod")
		ann.freeze("prod", "a")
		ann.freeze("prod/db", "a")
		const hotfix = `"ref":"prod/db","run_id":"fix","reason":"why","ttl":"1h","through":"prod"`
		ci.acquire(hotfix).is(403).shows("break")
		ann.acquire(hotfix).is(409).shows("prod/db is frozen")
		ann.acquire(hotfix + `,"also_through":["/prod/db"]`).is(200).shows(`"also_through":["prod/db"]`)
		ci.get("/v1/locks/prod/db").shows(`"through":"prod","also_through":["prod/db"]`)
		const nested = `"ref":"prod/api","run_id":"step","outer_run_id":"fix"`
		ci.acquire(nested).is(409)
		ann.acquire(nested).is(200).shows(`"outer_run_id":"fix"`)
		ci.acquire(`"ref":"prod/db","run_id":"r"`).is(409).shows(`"through":"prod"`)
	})
}

func TestLiftingNamesWhoDidItAndIsNoLoss(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann, ci := h.user("ann", "break db"), h.user("ci", "lock db")
		ci.acquire(`"ref":"db","run_id":"r","ttl":"1h","keep_on_failure":"1h"`).is(200)
		ann.lift("db").is(409).shows("can only be broken")
		ci.post("/v1/locks/release", `{"ref":"db","run_id":"r","failure":"exit 1"}`).is(200)
		events := ci.watch("?kind=released")
		ann.lift("db").is(200)
		(<-events).shows(`"by":"ann"`, `"user":"ci"`)
		ci.get("/v1/history?ref=db").shows(`"user":"ann"`)
		ci.get("/v1/losses").shows(`"losses":[]`)
		if next := ci.acquire(`"ref":"db","run_id":"next"`).is(200); strings.Contains(string(next.body), "previous") {
			t.Errorf("the next holder hears of a failure: %s", next.body)
		}
	})
}

func TestTerraformAndFleetLockFinishUnderAFreezeAndStartNothing(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.lockState("a").is(200)
		h.preReboot(2, "a").is(200)
		for _, ref := range []string{"infra", "prod"} {
			h.freeze(ref, "a")
			h.get("/v1/work?ref=" + ref).shows(`"running_count":1`)
		}
		h.lockState("a").is(200)
		h.unlockState("a").is(200)
		h.unlockState("a").is(200)
		h.lockState("b").is(423).shows("(infra is frozen)", "disks")
		h.forceUnlock("(infra is frozen)").is(409)
		h.preReboot(2, "b").is(409).shows("prod is frozen (disks)")
		h.preReboot(2, "a").is(200)
		h.preReboot(1, "a").is(200)
		h.steadyState("a").is(200)
		h.preReboot(2, "a").is(409)
	})
}

func TestTerraformLearnsThatItsLockWasLifted(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.lockState("a").is(200)
		h.lift("infra/net").is(200)
		h.unlockState("a").problem(api.CodeNotHeld)
	})
}

func TestWorkTellsJobsFromPersistentHolds(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		var job api.SessionOpened
		h.post("/v1/sessions", `{"ttl":"1s","lock_delay":"5s","client":{"name":"terraform"}}`).is(201).read(&job)
		h.acquire(`"ref":"prod/db","run_id":"r","session":"` + job.ID + `"`).is(200)
		h.acquire(`"ref":"prod/net","run_id":"r","keep_on_failure":"1h","session":"` + job.ID + `"`).is(200)
		h.acquire(`"ref":"prod/once","run_id":"cron","min_hold":"1h"`).is(200)
		h.delete("/v1/runs/cron").is(200)
		h.acquire(`"ref":"prod-2","scope":"tree","run_id":"secret","ttl":"1h"`).is(200)
		h.get("/v1/work?ref=prod/").shows(`"running_count":2`, `"persistent_count":0`)
		time.Sleep(3 * time.Second) // the session expires
		h.get("/v1/work?ref=prod").shows(`"running_count":1`, `"persistent_count":1`, `"ended":"expired"`)
		time.Sleep(5 * time.Second) // its lock delay is over
		h.get("/v1/work?ref=prod").shows(`"running_count":0`, `"persistent":[{"ref":"prod/net"`)
	})
}

func TestAFrozenDeviceIsOutOfService(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.post("/v1/resources/set", `{"ref":"lab/a"}`).is(200)
		h.post("/v1/resources/set", `{"ref":"lab/b"}`).is(200)
		h.freeze("lab/a", "repair")
		h.get("/v1/resources?state=out_of_service").shows(`"freezes":[{"ref":"lab/a"`, `"out_of_service":1`)
		h.acquire(`"ref":"lab","where":[],"run_id":"r","ttl":"1h"`).is(200).shows("lab/b")
		const pool = `"any":1,"refs":[{"ref":"lab/a"},{"ref":"lab/b"}],"run_id":"late"`
		h.acquire(pool).is(409).shows("is held by run")
		h.freeze("lab", "move")
		h.acquire(pool).is(409).shows("lab is frozen")
		h.acquire(`"ref":"lab","where":[],"run_id":"late"`).is(409).shows("lab is frozen")
	})
}

func TestTheOverviewFindsFreezesAmongAndAboveItsNames(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.acquire(`"ref":"prod/db","run_id":"r"`).is(200)
		h.freeze("prod", "a")
		h.freeze("lab/x", "weekend")
		h.get("/v1/overview").shows(`"frozen_by":"prod"`)
		for query, want := range map[string]string{
			"": "lab/x#weekend prod#a", "search=prod/unused": "prod#a", "prefix=prod/db/": "prod#a",
			"search=WEEK": "lab/x#weekend", "prefix=la": "lab/x#weekend", "search=prod-2/x": "",
		} {
			var page api.Overview
			h.get("/v1/overview?" + query).is(200).read(&page)
			wantFreezes(t, query, page.Freezes, want)
		}
	})
}

func TestAStreamFreezesAndUnfreezes(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		k := h.serve().openStream()
		defer k.conn.CloseNow()
		for i, c := range []struct{ request, want string }{
			{`"path":"/v1/freezes/set","body":{"ref":"prod","reason":"disks"}`, `"replaced":false`},
			{`"path":"/v1/locks/acquire","body":{"ref":"prod/db","persistent":true,"run_id":"r"}`, "prod is frozen: disks"},
			{`"path":"/v1/freezes","method":"GET"`, "disks"},
			{`"path":"/v1/freezes/remove","body":{"ref":"prod"}`, "disks"},
		} {
			k.send(fmt.Sprintf(`[{"id":%d,%s}]`, i+1, c.request))
			(&answer{t: t, body: k.answer().Body}).shows(c.want)
		}
	})
}

func TestTheMetricsCountFreezesAndKnowTheOldest(t *testing.T) {
	withGauges(t, func(_ *testing.T, h *harness) {
		ann := h.user("ann", "break *")
		ann.freeze("prod", "a")
		time.Sleep(42 * time.Second)
		ann.freeze("prod", "a")
		ann.freeze("lab", "a")
		ann.get("/metrics").shows("\nlockd_table_freezes 2\n", "\nlockd_table_oldest_freeze_seconds 42", "\nlockd_frozen 0\n")
	})
}
