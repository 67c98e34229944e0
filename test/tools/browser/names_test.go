package browser

import (
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
)

func TestAFreezeOfAnUnknownNameIsNeverGreen(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.start("prod/api", "deploy", "")
	n.start("prod/*", "same-mistake", "").finish("")
	n.start("staging/db", "migrate", "").finish("")
	b.open(n.url)
	for _, names := range [][2]string{
		{"prdo", "prod"}, {"api", "prod/api"}, {"stagng/db", "staging/db"},
		{"Prod", "prod"}, {"production", "prod"}, {"*", "prod or staging"}, {"prod/*", "prod"},
	} {
		for range 2 { // this leaves a freeze in the history, which must not make the name known
			n.post("/v1/freezes/set", `{"ref":%q,"id":"f","reason":"INC-7"}`, names[0])
		}
		b.show("ref=" + url.QueryEscape(names[0]))
		b.sees("#lock h2, #lock .alarm, #lock .good",
			"^"+regexp.QuoteMeta(names[0])+" ▲ This freeze covers no known name.* Did you mean "+names[1]+`\?$`)
	}
	b.sees("#attention", `^Covers no known name ▲ prod/\* `)
	b.look("freeze-unknown")

	n.post("/v1/freezes/set", `{"ref":"staging","reason":"INC-7"}`)
	b.show("ref=staging")
	b.sees("#lock .alarm, #lock .good", "^No jobs are running here.$")
	n.post("/v1/keys/acquire", `{"key":"staging/web","persistent":true,"run_id":"old-script"}`)
	b.sees("#lock .good, #lock p.warn", "^Keys are not covered, such as staging/web.$")

	for fragment, want := range map[string]string{
		"ref=prod/apo":              "reference · unknown .* Did you mean prod/api",
		"search=production":         "production is frozen.* It covers no known name",
		"key=deploy":                "key · unknown .* Check its spelling",
		"view=timeline&of=Staging":  "This name is not known. Did you mean staging",
		"view=losses&search=prod/*": "The search has no wildcards",
	} {
		b.show(fragment)
		b.sees("main", want)
	}
}

func TestTheDialogShowsWhatAFreezeCoversBeforeItIsSet(t *testing.T) {
	n, b := newPastNode(t, day), newBrowser(t)
	n.start("prod/db", "migrate", "").finish("")
	for i := range 21 { // prod is not among the newest 1000 spans
		n.cycle("orders", 0, time.Duration(22-i)*time.Hour)
	}
	n.moveTo(0)
	b.open(n.url)
	b.clickOn("Freeze …")
	b.press("production" + kb.Tab + "INC-7" + kb.Enter)
	b.sees("dialog", `production covers no known name. Did you mean prod ?\?.* It was not sent`)
	if list := n.send("GET", "/v1/freezes", "").Body.String(); strings.Contains(list, "production") {
		t.Errorf("the freeze was set: %s", list)
	}
	b.look("freeze-typo")
	n.start("prod/api", "deploy", "")
	b.click("#action-preview button")
	b.sees("#action-preview", `^It covers 2 known names: prod/api, prod/db. Running now: prod/api \(ci on runner-3\).$`)
	b.look("freeze-preview")
	b.press(kb.Enter)
	b.sees("#lock", "^prod Close reference · frozen .* Still running: 1")

	b.show("ref=launch")
	b.sees("#lock", "This name is not known")
	b.clickOn("Freeze …")
	b.press("not yet")
	b.click("#action-anyway")
	b.click("#action-confirm")
	b.sees("#lock", "^launch Close reference · frozen .* This freeze covers no known name")
}

func TestMovingAnEndSaysWhatIsLost(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.post("/v1/freezes/set", `{"ref":"prod","id":"f","reason":"audit","for":"336h"}`)
	b.open(n.url + "/#ref=prod")
	b.clickOn("Change expiry")
	b.press("weekend")
	b.sees("#action-preview", "This shortens it by 13.9 days.* This replaces the reason “audit”")
	b.look("freeze-shortened")
	n.post("/v1/freezes/set", `{"ref":"prod","id":"f","reason":"audit"}`)
	b.press(kb.Enter)
	b.sees("#action-error", "has changed since the dialog opened")
	b.press(kb.Escape)
	b.sees(".freeze", "Reason audit .* Ends when it is removed")

	n.post("/v1/locks/acquire", `{"ref":"lab","persistent":true,"run_id":"repair"}`)
	b.show("ref=lab")
	b.sees("#lock", "^lab .* Run repair")
	b.clickOn("Change expiry")
	b.sees("#action-preview", "It has no expiry now")
}
