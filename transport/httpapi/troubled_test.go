package httpapi_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockd/api"
)

// finishJobs runs a job on ref for each failure. An empty failure is a success.
func (h *harness) finishJobs(ref string, failures ...string) {
	h.t.Helper()
	for _, failure := range failures {
		var grant api.LockAcquired
		h.post("/v1/locks/acquire", fmt.Sprintf(`{"ref":%q,"run_id":"job","ttl":"1m"}`, ref)).is(200).read(&grant)
		if failure != "" {
			failure = fmt.Sprintf(`,"failure":%q`, failure)
		}
		release := fmt.Sprintf(`{"ref":%q,"run_id":"job","session":%q%s}`, ref, grant.Session,
			cmp.Or(failure, `,"success":true`))
		h.post("/v1/locks/release", release).is(200)
	}
}

func (h *harness) hasTroubled(query, want string) {
	h.t.Helper()
	var page api.Overview
	h.get("/v1/overview?" + query).is(200).read(&page)
	refs := func(records []api.NamedTrackRecord) (list []string) {
		for _, record := range records {
			list = append(list, record.Ref)
		}
		return list
	}
	if got := fmt.Sprint(page.OverdueCount, refs(page.Overdue), page.FailingCount, refs(page.Failing)); got != want {
		h.t.Errorf("overdue and failing with %q: %s, want %s", query, got, want)
	}
}

func TestTheOverviewAndTheMetricsShowOverdueAndFailingResources(t *testing.T) {
	withGauges(t, func(_ *testing.T, h *harness) {
		ops, ann := h.user("ops", "admin"), h.user("ann", "read lab/a")
		ops.post("/v1/resources/set", `{"ref":"jobs/a","expect":"20s"}`).is(200)
		ops.post("/v1/resources/set", `{"ref":"jobs/b","expect":"10s"}`).is(200)
		ops.post("/v1/resources/set", `{"ref":"lab/a"}`).is(200)
		ops.post("/v1/resources/set", `{"ref":"lab/b"}`).is(200)
		ops.finishJobs("lab/a", "x", "x")
		ops.hasTroubled("", "0 [] 0 []")
		ops.finishJobs("lab/a", "x")
		ops.finishJobs("lab/b", "x", "x", "x", "x")
		ops.get("/metrics").shows(`_overdue{group="jobs"} 0`, `_failing{group="lab"} 2`)

		time.Sleep(21 * time.Second)
		ops.get("/metrics").shows(`_overdue{group="jobs"} 2`, `_overdue{group="lab"} 0`)
		ops.hasTroubled("", "2 [jobs/b jobs/a] 2 [lab/b lab/a]")
		ops.hasTroubled("prefix=jobs/", "2 [jobs/b jobs/a] 0 []")
		ops.hasTroubled("search=/B", "1 [jobs/b] 1 [lab/b]")
		ann.hasTroubled("", "0 [] 1 [lab/a]")

		ops.finishJobs("jobs/b", "")
		ops.post("/v1/resources/remove", `{"ref":"lab/b"}`).is(200)
		ops.hasTroubled("", "1 [jobs/a] 1 [lab/a]")
		ops.get("/metrics").shows(`_overdue{group="jobs"} 1`, `_failing{group="lab"} 1`)
	})
}

func TestManyOverdueResourcesAreCountedInABoundedResponse(t *testing.T) {
	withGauges(t, func(t *testing.T, h *harness) {
		ops := h.user("ops", "admin")
		for i := range 130 {
			ops.post("/v1/resources/set", fmt.Sprintf(`{"ref":"%d/j","expect":"1s"}`, 100+i)).is(200)
		}
		time.Sleep(2 * time.Second)
		ops.hasTroubled("", "130 [100/j 101/j 102/j 103/j 104/j 105/j 106/j 107/j 108/j 109/j] 0 []")
		metrics := ops.get("/metrics")
		metrics.shows(`_overdue{group=""} 30`)
		if series := strings.Count(string(metrics.body), "\nlockd_resources_overdue{"); series != 101 {
			t.Errorf("%d series, want 101", series)
		}
	})
}

func TestEachTroubledResourceHasItsOwnSeriesWithoutItsName(t *testing.T) {
	withGauges(t, func(t *testing.T, h *harness) {
		ops := h.user("ops", "admin")
		expect := func(job int, within time.Duration) (series string) {
			ops.post("/v1/resources/set", fmt.Sprintf(`{"ref":"jobs/secret%d","expect":"%s"}`, job, within)).is(200)
			return fmt.Sprintf(`problem="overdue",since=%q} 1`, time.Now().Add(within).UTC().Format(time.RFC3339))
		}
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
		first, second, last := expect(0, time.Second), expect(1, 5*time.Second), expect(2, 20*time.Second)
		ops.finishJobs("jobs/secret1", "x", "x", "x")
		ops.finishJobs("jobs/secret2", "x", "x", "x")
		time.Sleep(6 * time.Second)
		ops.get("/metrics").shows(first, second, `"failing",since="never"} 1`, `"failing",since="never #2"} 1`)

		ops.finishJobs("jobs/secret0", "")
		if body := string(ops.get("/metrics").body); strings.Contains(body, first) || !strings.Contains(body, second) {
			t.Errorf("a success must remove only its own series: %s", body)
		}

		for job := 3; job < 60; job++ {
			expect(job, time.Second)
		}
		time.Sleep(20 * time.Second)
		ops.get("/metrics").shows(last, `{group="jobs",problem="overdue",since=""} 10`)
	})
}

func TestTheOverviewCountsFailingJobsAndFindsAKeptFailure(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.post("/v1/resources/set", `{"ref":"jobs/a","expect":"1h"}`).is(200)
		h.post("/v1/resources/set", `{"ref":"lab/a"}`).is(200)
		h.finishJobs("jobs/a", "x", "x", "x")
		h.finishJobs("lab/a", "x", "x", "x")
		h.get("/v1/overview").is(200).shows(`"failing_count":2`, `"failing_job_count":1`)

		var grant api.LockAcquired
		h.post("/v1/locks/acquire", `{"ref":"db","run_id":"r","ttl":"1m","reason":"v42","keep_on_failure":"1h"}`).is(200).read(&grant)
		h.post("/v1/locks/release", fmt.Sprintf(`{"ref":"db","run_id":"r","session":%q,"failure":"Disk full"}`, grant.Session)).is(200)
		h.get("/v1/overview?search=disk+FULL").is(200).shows(`"total":1`, `"kept_count":1`)
		h.get("/v1/overview?search=disk+empty").is(200).shows(`"total":0`)
	})
}
