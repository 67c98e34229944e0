package httpapi_test

import (
	"fmt"
	"net/http"
	"testing"

	"lockd/api"
)

func (h *harness) resources(query string) (list api.ResourceList) {
	h.t.Helper()
	h.get("/v1/resources?" + query).is(http.StatusOK).read(&list)
	return list
}

func TestASelectorGetsAResourceWithItsLabels(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.post("/v1/resources/set", `{"ref":"lab/a","labels":{"os":"ios"}}`).is(200).shows(`"changed":true`)
		h.post("/v1/resources/set", `{"ref":"lab/a","labels":{"os":"ios"}}`).is(200).shows(`"changed":false`)
		refusal := h.post("/v1/locks/acquire", `{"ref":"lab","persistent":true,"run_id":"r","where":["os=android"]}`).problem(api.CodeNoMatch)
		if got := fmt.Sprint(refusal.Values); got != "map[os:[ios]]" {
			t.Errorf("the refusal has the values %s", got)
		}
		h.post("/v1/locks/acquire", `{"ref":"lab","persistent":true,"run_id":"r","where":[]}`).is(200).shows(`"labels":{"os":"ios"}`)
		waiting := h.later(t.Context(), "/v1/locks/acquire", `{"ref":"lab","run_id":"w","where":[],"ttl":"1h","wait":"1h"}`)
		h.get("/v1/runs/w").is(200).shows(`"where":[]`)
		h.post("/v1/resources/remove", `{"ref":"lab/a"}`).is(200)
		h.get("/v1/locks/lab").is(200).shows(`"parked":true`)
		h.post("/v1/resources/set", `{"ref":"lab/b"}`).is(200)
		(<-waiting).is(200).shows(`"ref":"lab/b"`)
	})
}

func TestResourcesAreListedInPagesWithOneQueueAndAPoolIsOneRow(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for i, hold := range []string{``, `,"ttl":"1h"`, `,"hold_for":"1h"`} {
			h.post("/v1/resources/set", fmt.Sprintf(`{"ref":"lab/%d","labels":{"n":"%[1]d"}}`, i)).is(200)
			h.post("/v1/locks/acquire", lasting(fmt.Sprintf(`{"ref":"lab/%d","run_id":"h%[1]d"%s}`, i, hold))).is(200)
		}
		h.post("/v1/resources/set", `{"ref":"lab-b/x"}`).is(200)
		h.post("/v1/locks/acquire", `{"ref":"prod","scope":"tree","persistent":true,"run_id":"freeze"}`).is(200)
		const wait = `,"ttl":"1h","wait":"1h","poll":"0s"}`
		h.post("/v1/locks/acquire", `{"refs":[{"ref":"lab/1"},{"ref":"lab/2"}],"any":1,"run_id":"pool"`+wait).is(202)
		h.post("/v1/locks/acquire", `{"ref":"lab","where":["n=2"],"run_id":"selector"`+wait).is(202)

		first := h.resources("ref=lab&limit=2")
		if first.Counts != (api.UseCounts{InUse: 2, OutOfService: 1}) || first.WaiterCount != 2 || first.Next != "lab/1" {
			t.Errorf("the first page is %+v", first)
		}
		for query, want := range map[string]string{
			"ref=lab&after=lab/1": "lab/2", "state=free": "lab-b/x", "where=n!=0&where=n!=2&ref=lab": "lab/1", "search=N=0": "lab/0",
			"where=n~=1&ref=lab": "lab/1",
		} {
			if got := h.resources(query); len(got.Resources) != 1 || got.Resources[0].Ref != want || got.Next != "" {
				t.Errorf("%s finds %+v, want %s", query, got, want)
			}
		}
		var page api.Overview
		h.get("/v1/overview?pools=true").is(200).read(&page)
		if lab := page.Names[0]; page.Total != 3 || lab.Ref != "lab" || lab.WaiterCount != 2 || *lab.Pool != first.Counts {
			t.Errorf("the overview is %+v", page)
		}
		if len(page.Attention) != 1 || page.Attention[0].Ref != "prod" {
			t.Errorf("attention is for %+v", page.Attention)
		}
		h.get("/v1/overview?order=tree").is(200).shows(`"waiting_below":1`)
	})
}

func TestOnlyAReaderOfTheWholePoolSeesItsSelectors(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		owner := h.user("owner", "break lab")
		owner.post("/v1/resources/set", `{"ref":"lab/a"}`).is(200)
		owner.acquire(`"ref":"lab/a","run_id":"holder"`).is(200)
		owner.acquire(`"ref":"lab","where":[],"run_id":"waiter","ttl":"1h"` + andWait).is(202)
		for i, c := range []struct {
			rule string
			want int
		}{{"read lab", 1}, {"read lab/*", 1}, {"read lab/a", 0}, {"read other", 0}} {
			reader := h.user(fmt.Sprint("reader", i), c.rule)
			for _, query := range []string{"", "ref=lab", "ref=lab/a"} {
				if got := reader.resources(query); got.WaiterCount != c.want || len(got.Waiters) != c.want {
					t.Errorf("with %q, %q shows %+v, want %d requests", c.rule, query, got, c.want)
				}
			}
		}
	})
}

func TestTheListOfResourcesHasTheCallersRequestsForPersistentHolds(t *testing.T) {
	withGauges(t, func(t *testing.T, h *harness) {
		ops, ann := h.user("ops", "admin"), h.user("ann", "lock lab")
		ops.post("/v1/resources/set", `{"ref":"lab/a"}`).is(200)
		const request = `{"ref":"lab/a","run_id":%q,"persistent":%t,"ttl":"1h","wait":"1h","poll":"0s"}`
		ops.post("/v1/locks/acquire", fmt.Sprintf(request, "holder", true)).is(200)
		for i := range 55 {
			ops.post("/v1/locks/acquire", fmt.Sprintf(request, fmt.Sprint("other-", i), true)).is(202)
		}
		ann.post("/v1/locks/acquire", fmt.Sprintf(request, "job", false)).is(202)
		ann.post("/v1/locks/acquire", fmt.Sprintf(request, "booking", true)).is(202)
		list := ann.resources("ref=lab")
		if own := list.OwnWaiters; len(list.Waiters) != 50 || len(own) != 1 || own[0].RunID != "booking" || own[0].Position != 57 {
			t.Errorf("%d waiters are listed, and as the caller's %+v", len(list.Waiters), own)
		}
		ops.post("/v1/locks/acquire", `{"ref":"lab","scope":"tree","run_id":"tree","ttl":"1h","wait":"1h","poll":"0s"}`).is(202)
		if count := ann.resources("ref=lab/a").WaiterCount; count != 58 {
			t.Errorf("with a request for the tree, %d are waiting", count)
		}
	})
}
