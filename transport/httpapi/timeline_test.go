package httpapi_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockd/api"
)

// job holds ref for a while. fields are added to its release, which otherwise claims a success.
func (h *harness) job(ref string, length time.Duration, fields string) {
	h.t.Helper()
	h.post("/v1/locks/acquire", fmt.Sprintf(`{"ref":%q,"run_id":"job","ttl":"1h","reason":"why"}`, ref)).is(200)
	time.Sleep(length)
	h.post("/v1/locks/release", fmt.Sprintf(`{"ref":%q,"run_id":"job"%s}`, ref, cmp.Or(fields, `,"success":true`))).is(200)
}

// wantSpans reads a timeline in pages of two.
func (h *harness) wantSpans(query string, want ...string) {
	h.t.Helper()
	var got []string
	for after, more := "", true; more; {
		var page api.Timeline
		h.get("/v1/timeline?limit=2&" + query + after).is(200).read(&page)
		for _, x := range append(page.Ongoing, page.Spans...) {
			line := fmt.Sprintln(x.Ref, x.Kind, x.User, (x.WaitedMS+500)/1000, (x.HeldMS+500)/1000, x.End, x.Verdict)
			got = append(got, strings.TrimSpace(line))
		}
		after, more = "&after="+page.Next, page.Next != ""
	}
	if got, want := strings.Join(got, "\n"), strings.Join(want, "\n"); got != want {
		h.t.Errorf("%s:\n%s\nwant:\n%s", query, got, want)
	}
}

func TestATimelineShowsWhatItsReaderMaySee(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann, ci := h.user("ann", "break *"), h.user("ci", "lock prod/db")
		ci.job("prod/db", 2*time.Second, `,"failure":"exit 1"`)
		ann.job("prod/secret", time.Second, "")
		ann.job("prod", 0, "")
		ann.job("prod-2/db", 0, "")
		time.Sleep(time.Second)
		middle := time.Now().UTC().Format(time.RFC3339Nano)
		time.Sleep(time.Second)
		ann.freeze("prod", "a")
		ci.post("/v1/locks/acquire", `{"ref":"prod/db","run_id":"r","ttl":"1h","wait":"1s"}`).is(409)
		deploy := ci.later(t.Context(), "/v1/locks/acquire", `{"ref":"prod/db","run_id":"r","ttl":"1h","wait":"1h"}`)
		time.Sleep(3 * time.Second)
		ci.wantSpans("ref=prod/db&since="+middle, "prod freeze ann 0 4", "prod/db wait ci 3 0", "prod/db wait ci 1 0")
		ann.unfreeze(`"ref":"prod"`).is(200)
		(<-deploy).is(200)

		const failed = "prod/db job ci 0 2 released failure"
		for _, query := range []string{"ref=prod/db", "ref=prod&scope=tree", "scope=tree"} {
			ci.wantSpans(query, "prod/db job ci 3 0", "prod freeze ann 0 4 released", "prod/db wait ci 1 0", failed)
		}
		ann.wantSpans("ref=prod&scope=tree&until="+middle,
			"prod job ann 0 0 released success", "prod/secret job ann 0 1 released success", failed)
		ann.wantSpans("key=prod/db")
		ci.get("/v1/timeline?ref=prod/db").shows(`"by":{"user":"ann"`, `"freeze_id":"a"`, `"failure":"exit 1"`)
		for _, query := range []string{
			"", "key=a&scope=tree", "key=a&ref=a", "ref=&scope=tree", "ref=a&since=7d", "ref=a&after=x",
			"ref=a&scope=all", "ref=a&until=1999-01-01T00:00:00Z&since=" + middle,
		} {
			ann.get("/v1/timeline?" + query).problem(api.CodeInvalidRequest)
		}
	})
}

func TestAResourceIsOverdueUntilAJobSucceeds(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ann := h.user("ann", "break *")
		set := func(fields string) *answer { return ann.post("/v1/resources/set", `{"ref":"jobs/a",`+fields+`}`) }
		want := func(overdue, failing bool) {
			t.Helper()
			var list api.ResourceList
			ann.get("/v1/resources").is(200).read(&list)
			if x := list.Resources[0]; x.Overdue != overdue || x.Failing != failing {
				t.Fatalf("%+v", x.TrackRecord)
			}
		}
		set(`"expect":"3s"`).shows(`"changed":true`)
		time.Sleep(2 * time.Second)
		set(`"expect":"3s"`).shows(`"changed":false`)
		set(`"labels":{"os":"a"}`).is(200)
		want(false, false)
		ann.job("jobs/a", 2*time.Second, `,"unfinished":true,"failure":"cancelled"`)
		for range 3 {
			want(true, false)
			ann.job("jobs/a", 0, `,"failure":"exit 1"`)
		}
		want(true, true)
		ann.job("jobs/a", 0, "")
		want(false, false)
		time.Sleep(4 * time.Second)
		want(true, false)
		set(`"expect":"0s"`).is(200)
		want(false, false)

		set(`"labels":{"a-b":"1","c":"2"}`).is(200)
		set(`"merge":true,"labels":{"a":"3"},"unset":["c"]`).is(200)
		for _, fields := range []string{
			`"merge":true,"labels":{"a.b":"1"}`, `"unset":["a"]`, `"merge":true,"labels":{"a":"1"},"unset":["a"]`,
			`"merge":true,"unset":["x\na"]`, `"expect":"-1h"`, `"expect":"1ms"`, `"expect":"9601h"`,
		} {
			set(fields).problem(api.CodeInvalidRequest)
		}
		set(`"labels":{"a":"3","a-b":"1"}`).shows(`"changed":false`)
		for _, fields := range []string{
			`"ttl":"1h"`, `"min_hold":"1h"`, `"min_hold":"1h","ttl":"1h","persistent":true`,
		} {
			ann.post("/v1/locks/acquire", `{"ref":"a","run_id":"r","until_success":true,`+fields+`}`).
				is(400).shows(`field \"until_success\"`)
		}
	})
}
