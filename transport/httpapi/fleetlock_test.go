package httpapi_test

import (
	"fmt"
	"net/http"
	"testing"
)

// fleetLock sends what Zincati sends: it declares no Content-Type.
func (h *harness) fleetLock(base, action, group, id string) *answer {
	h.t.Helper()
	body := fmt.Sprintf(`{"client_params":{"id":%q,"group":%q}}`, id, group)
	return h.call(h.t.Context(), http.MethodPost, "/v1/fleetlock/"+base+"/v1/"+action, body,
		"Fleet-Lock-Protocol", "true", "Content-Type", "")
}

func (h *harness) preReboot(limit int, id string) *answer {
	h.t.Helper()
	return h.fleetLock(fmt.Sprint("prod/reboot/limit/", limit), "pre-reboot", "default", id)
}

func (h *harness) steadyState(id string) *answer {
	h.t.Helper()
	return h.fleetLock("prod/reboot/limit/1", "steady-state", "default", id)
}

func TestFleetLockAdmitsAsManyMachinesAsItsLimit(t *testing.T) {
	for limit := 1; limit <= 3; limit++ {
		withNode(t, func(_ *testing.T, h *harness) {
			h.steadyState("m0").is(200)
			for i := range limit {
				h.preReboot(limit, fmt.Sprint("m", i)).is(200)
			}
			h.preReboot(limit, "m0").is(200)
			h.steadyState("late").is(200)
			h.preReboot(limit, "late").is(409).shows(`"kind":"occupied"`, "no free slot", "holds prod/reboot/default")
			h.get("/v1/locks/prod/reboot/default").shows(`"run_id":"m0"`, `"name":"fleetlock"`, `"waiter_count":0`)
			h.steadyState("m0").is(200)
			h.preReboot(limit, "late").is(200)
			h.preReboot(limit, "m0").is(409)
		})
	}
}

func TestAMachineKeepsItsSlotWhenItsLimitChanges(t *testing.T) {
	for _, c := range []struct{ before, after, holders int }{{3, 2, 3}, {3, 1, 2}, {3, 1, 1}, {2, 3, 2}, {1, 3, 1}} {
		withNode(t, func(_ *testing.T, h *harness) {
			for i := range c.holders {
				h.preReboot(c.before, fmt.Sprint("m", i)).is(200)
			}
			h.fleetLock("other/limit/1", "pre-reboot", "default", "late").is(200) // no slot of prod/reboot
			h.preReboot(c.after, "m0").is(200)
			h.preReboot(c.after, "late").is(409)
		})
	}
}

func TestEachGroupHasItsOwnSlotsAndATreeLockStopsAll(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		for _, action := range []string{"pre-reboot", "steady-state"} {
			h.fleetLock("prod/reboot/limit/1", action, "default", "a").is(200)
			h.fleetLock("prod%2Freboot%2Flimit%2F1", action, "db-1.eu", "b").is(200)
		}
		h.preReboot(2, "a").is(200)
		freeze := h.later(h.t.Context(), "/v1/locks/acquire",
			`{"ref":"prod","scope":"tree","run_id":"freeze","wait":"1h","ttl":"1h"}`)
		h.preReboot(2, "b").is(409)
		h.preReboot(2, "a").is(200)
		h.steadyState("a").is(200)
		(<-freeze).is(200)
		h.preReboot(1, "a").is(409).shows(`freeze\" holds prod;`)
		h.preReboot(2, "a").is(409)
		h.steadyState("a").is(200)
	})
}

func TestASlotBelongsToItsUser(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		fleet, other := h.user("fleet", "lock prod/reboot"), h.user("other", "lock prod")
		h.preReboot(1, "a").is(401).shows(`"kind":"unauthenticated"`)
		fleet.preReboot(1, "a").is(200)
		other.preReboot(1, "a").is(409)
		other.steadyState("a").is(200)
		fleet.preReboot(1, "b").is(409)
	})
}

func TestABadFleetLockRequestNamesItsCauseAndTakesNothing(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for _, action := range []string{"pre-reboot", "steady-state"} {
			for _, c := range []struct{ base, group, id, want string }{
				{"prod/limit", "default", "a", "final slash"},
				{"limit/1", "default", "a", "REF/limit/N/"},
				{"prod/limit/0", "default", "a", "from 1 to 10000"},
				{"prod/limit/10001", "default", "a", "from 1 to 10000"},
				{"prod/limit/4294967297", "default", "a", "from 1 to 10000"},
				{"prod/../limit/1", "default", "a", "is a bad name"},
				{"prod/limit/1", "default", "", "client_params.id"},
				{"prod/limit/1", "", "a", "client_params.group"},
				{"prod/limit/1", "a/b", "a", "client_params.group"},
				{"prod/reboot/limit/1", "..", "a", "client_params.group"},
			} {
				h.fleetLock(c.base, action, c.group, c.id).is(400).shows(`"kind":"invalid_request"`, c.want)
			}
			path := "/v1/fleetlock/prod/limit/1/v1/" + action
			h.post(path, `{"client_params":{"id":"a","group":"default"}}`).is(400).shows("fleet-lock-protocol")
			h.call(t.Context(), http.MethodPost, path, "[", "Fleet-Lock-Protocol", "true").is(400).shows("is not FleetLock")
		}
		h.get("/v1/locks").shows(`"locks":[]`)
	})
}

func TestFleetLockTakesTheMediaTypeOfCurl(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.call(t.Context(), http.MethodPost, "/v1/fleetlock/prod/limit/1/v1/pre-reboot",
			`{"client_params":{"id":"a","group":"default","later":1}}`,
			"Fleet-Lock-Protocol", "true", "Content-Type", "application/x-www-form-urlencoded").is(200)
	})
}
