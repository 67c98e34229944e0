package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/api"
)

// overview returns each name with its waiting requests and the references below it.
func (h *harness) overview(query string) string {
	var page api.Overview
	h.get("/v1/overview?" + query).is(200).read(&page)
	text := fmt.Sprint(page.Total)
	if page.Partial {
		text += "+"
	}
	for _, n := range page.Names {
		text += fmt.Sprintf(" %s:%d:%d:%d", n.Key+n.Ref, n.HolderCount, n.WaiterCount+n.WaitingBelow, n.Below)
	}
	return text
}

func TestAnOverviewSearchesAndSorts(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock *")
		for i, fields := range []string{`"old"`, `"prod/db","scope":"tree"`, `"prod/api"`, `"prod/db/x","reason":"Vacuum"`, `"prod/api"`, `"prod/api"`} {
			ci.acquire(fmt.Sprintf(`"run_id":"run-%d","ttl":"1h","wait":"1h","poll":"0s","ref":%s`, i, fields))
			time.Sleep(time.Second)
		}
		ci.post("/v1/keys/acquire", `{"key":"prod/k","persistent":true,"run_id":"r"}`).is(200)
		for query, want := range map[string]string{
			"":                            "5 prod/api:1:2:0 prod/db:1:1:1 prod/db/x:0:1:0 old:1:0:0 prod/k:1:0:0",
			"order=oldest&limit=2&skip=1": "5 prod/db:1:1:1 prod/api:1:2:0",
			"order=waiting&limit=1":       "5 prod/db/x:0:1:0",
			"skip=9":                      "5",
			"search=vACUUM":               "1 prod/db/x:0:1:0",
			"search=run-5":                "1 prod/api:1:2:0",
			"order=tree":                  "3 old:1:0:0 prod:0:3:3 prod/k:1:0:0",
			"order=tree&prefix=prod/":     "2 prod/api:1:2:0 prod/db:1:1:1",
		} {
			if got := ci.overview(query); got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
		if got, want := h.user("ann", "read prod/api").overview("order=tree"), "1 prod:0:2:1"; got != want {
			t.Errorf("a reader of one name gets %s, want %s", got, want)
		}
		ci.get("/v1/overview?order=best").is(400)
		ci.get("/v1/overview?skip=-1").is(400)
	})
}

func TestOldestFirstFindsAHungJobAndPutsBlockedNamesLast(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "break *")
		ci.post("/v1/resources/set", `{"ref":"jobs/hung","expect":"26h"}`).is(200)
		ci.post("/v1/resources/set", `{"ref":"done/backup","expect":"26h"}`).is(200)
		for _, job := range []struct {
			ref, fields string
			hasEnded    bool
		}{
			{"blocked", `,"min_hold":"12h"`, true},
			{"done/backup", `,"min_hold":"12h"`, true},
			{"slots", `,"min_hold":"12h","limit":2`, true},
			{"jobs/hung", "", false},
			{"deploy", "", false},
			{"slots", `,"limit":2`, false},
			{"zebra", "", false},
		} {
			ci.acquire(fmt.Sprintf(`"run_id":"run","ttl":"1h","ref":%q%s`, job.ref, job.fields)).is(200)
			if job.hasEnded {
				ci.post("/v1/locks/release", fmt.Sprintf(`{"run_id":"run","ref":%q}`, job.ref)).is(200)
			}
			time.Sleep(time.Second)
		}
		var slots api.Overview
		ci.get("/v1/overview?search=slots").is(200).read(&slots)
		if holder := slots.Names[0].Holder; holder.RunID == "" {
			t.Errorf("a blocked slot hides the job that is running: %+v", holder)
		}
		const rest = " deploy:1:0:0 slots:2:0:0 zebra:1:0:0 blocked:1:0:0 "
		for query, want := range map[string]string{
			"order=oldest&pools=true": "6 jobs:0:0:0" + rest + "done:0:0:0",
			"pools=true":              "6 jobs:0:0:0" + rest + "done:0:0:0",
			"order=oldest":            "6 jobs/hung:1:0:0" + rest + "done/backup:1:0:0",
		} {
			if got := ci.overview(query); got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
	})
}

// trees returns the tree locks that an overview reports above the query, and above each name.
func (h *harness) trees(query string) string {
	var page api.Overview
	h.get("/v1/overview?" + query).is(200).read(&page)
	var parts []string
	for _, n := range page.Above {
		parts = append(parts, fmt.Sprintf("above %s:%d:%d", n.Ref, n.HolderCount, n.WaiterCount))
	}
	for _, n := range page.Names {
		parts = append(parts, fmt.Sprintf("%s(%s|%s|%s)", n.Key+n.Ref, n.CoveredBy, n.AwaitedTree, n.IgnoredTree))
	}
	return strings.Join(parts, " ")
}

func TestAnOverviewTellsOfTreeLocksAboveTheQuery(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock *")
		for i, fields := range []string{
			`"pay","mode":"shared"`, `"pay","mode":"shared","scope":"tree"`, `"pay/eu/x"`,
			`"prod/api"`, `"prod","scope":"tree"`, `"plain"`,
		} {
			ci.acquire(fmt.Sprintf(`"run_id":"run-%d","ttl":"1h","wait":"1h","poll":"0s","ref":%s`, i, fields))
		}
		ci.post("/v1/keys/acquire", `{"key":"pay/key","persistent":true,"run_id":"r"}`).is(200)
		for query, want := range map[string]string{
			"search=pay/refunds":           "above pay:1:0",
			"search=/pay//us/refunds":      "above pay:1:0",
			"search=payroll/x":             "",
			"search=plain/x":               "",
			"search=prod/db":               "above prod:0:1",
			"search=prod/":                 "above prod:0:1 prod/api(|prod|)",
			"prefix=pay/":                  "above pay:1:0 pay/eu/x(pay||) pay/key(||pay)",
			"prefix=pay/&search=refunds":   "above pay:1:0",
			"prefix=pay/eu/&order=tree":    "above pay:1:0 pay/eu/x(pay||)",
			"prefix=pay/u&search=pay/us/x": "above pay:1:0",
		} {
			if got := ci.trees(query); got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
		if got := h.user("ann", "read prod").trees("search=pay/refunds"); got != "" {
			t.Errorf("a reader of other names gets %s", got)
		}
	})
}

func TestAReaderOfNamesBelowATreeLockSeesItAndNothingElseOfItsReference(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ops, dev := h.user("ops", "lock *"), h.user("dev", "lock prod/*")
		ops.acquire(`"run_id":"secret","ref":"prod","mode":"shared"`).is(200)
		if got := dev.overview(""); got != "0" {
			t.Errorf("a hold of prod alone is shown: %s", got)
		}
		ops.acquire(`"run_id":"audit","ref":"prod","mode":"shared","scope":"tree"`).is(200)
		ops.acquire(`"run_id":"freeze","ref":"prod","scope":"tree","ttl":"1h","wait":"1h","poll":"0s"`).is(202)
		ops.acquire(`"run_id":"secret-too","ref":"prod","ttl":"1h","wait":"1h","poll":"0s"`).is(202)
		ops.acquire(`"run_id":"other","ref":"pro","scope":"tree"`).is(200)
		for query, want := range map[string]string{
			"": "1 prod:1:1:0", "order=tree": "1 prod:1:1:0", "prefix=pr": "1 prod:1:1:0",
			"search=freeze": "1 prod:1:1:0", "search=secret": "0", "prefix=prod/": "0",
		} {
			if got := dev.overview(query); got != want {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
		ops.acquire(`"run_id":"audit","ref":"prod/api","mode":"shared"`).is(200)
		for query, want := range map[string]string{
			"": "prod:1:1 prod/api:1:0 ", "limit=1": "prod:1:1 next prod",
			"after=prod": "prod/api:1:0 ", "prefix=prod/": "prod/api:1:0 ",
		} {
			var page api.LockList
			dev.get("/v1/locks?" + query).is(200).read(&page)
			got := ""
			for _, l := range page.Locks {
				got += fmt.Sprintf("%s:%d:%d ", l.Ref, len(l.Holders), len(l.Waiters))
			}
			if page.Next != "" {
				got += "next " + page.Next
			}
			if got != want || strings.Contains(fmt.Sprint(page), "secret") {
				t.Errorf("the list with %q is %s, want %s and no other run: %v", query, got, want, page)
			}
		}
	})
}

func TestAnOverviewFindsProgramsAndNamesOfBothKinds(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock *")
		var session api.SessionOpened
		ci.post("/v1/sessions", `{"ttl":"1h","client":{"name":"Backup.sh"}}`).read(&session)
		ci.acquire(`"run_id":"a","refs":[{"ref":"db"},{"ref":"d"}]`).is(200)
		ci.acquire(`"run_id":"b","ref":"db","wait":"1h","poll":"0s","session":"` + session.ID + `"`).is(202)
		ci.post("/v1/keys/acquire", `{"key":"db","persistent":true,"run_id":"r"}`).is(200)
		ci.get("/v1/overview?search=backup.SH").shows(`"name":"Backup.sh"`)
		for user, want := range map[*harness]int{ci: 2, h.user("ann", "read db"): 0} {
			var page api.Overview
			user.get("/v1/overview").read(&page)
			both := slices.DeleteFunc(page.Names, func(n api.Summary) bool { return !n.OtherKindInUse })
			if len(both) != want {
				t.Errorf("%d names are in use as both kinds, want %d", len(both), want)
			}
		}
	})
}

func TestAnOverviewOfALargeTableHasWhatIsContendedOrNamed(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock *")
		for i := range 500 {
			var refs []string
			for j := range api.MaxRefs {
				refs = append(refs, fmt.Sprintf(`{"ref":"a/%d/%d"}`, i, j))
			}
			ci.acquire(`"run_id":"r","refs":[` + strings.Join(refs, ",") + `]`).is(200)
		}
		ci.acquire(`"run_id":"r","refs":[{"ref":"y"},{"ref":"z"}]`).is(200)
		ci.acquire(`"run_id":"s","ref":"y","ttl":"1h","wait":"1h","poll":"0s"`).is(202)
		got := ci.overview("limit=1") + ", " + ci.overview("search=z") + ", " + h.user("ann", "read z").overview("")
		if want := "30001+ y:1:1:0, 1+ z:1:0:0, 1 z:1:0:0"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
