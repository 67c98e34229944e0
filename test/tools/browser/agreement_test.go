package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"lockd/api"
)

// breakHold breaks the first hold of a name, whose kind is key or ref.
func (n *pastNode) breakHold(kind, name string) {
	n.t.Helper()
	path := map[string]string{"key": "/v1/keys", "ref": "/v1/locks"}[kind]
	var state struct {
		Holders []api.Hold `json:"holders"`
	}
	if err := api.Unmarshal(n.send("GET", path+"?"+kind+"="+name, "").Body.Bytes(), &state); err != nil {
		n.t.Fatal(err)
	}
	n.post(path+"/break", `{%q:%q,"token":%d,"reason":"once more"}`, kind, name, state.Holders[0].Token)
}

func TestASearchFindsTheFailureThatARowShows(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.start("prod/db", "ci", `,"reason":"v42","keep_on_failure":"1h"`).finish("sh exited with 3")
	n.start("prod/api", "other", "")
	b.open(n.url + "/#search=SH exited with 3")
	b.sees("#list tbody", "^prod/db .* v42 failed: sh exited with 3")
	b.sees("#list .name", "^prod/db$")
}

func TestResourcesAndTheTimelineHaveOneFilter(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"lab/pixel","labels":{"os":"android","serial":"ZX41","model":"Pixel 9"}}`)
	n.post("/v1/resources/set", `{"ref":"lab/galaxy","labels":{"os":"android","serial":"R58"}}`)
	n.post("/v1/resources/set", `{"ref":"lab/ipad","labels":{"os":"ios"}}`)
	b.open(n.url)
	for filter, want := range map[string]string{
		"android": "^(lab/)?galaxy (lab/)?pixel$", "zx41": "^(lab/)?pixel$", "pixel 9": "^(lab/)?pixel$",
		"r58 os=android": "^(lab/)?galaxy$", "pad": "^(lab/)?ipad$",
	} {
		for _, from := range [][2]string{{"#list", "&group=lab"}, {"#views", ""}} {
			b.show("view=resources&search=" + filter + from[1])
			b.sees("#list .name", want)
			b.follow(from[0], "Timeline")
			b.sees(".lanes .lane > :first-child", want)
		}
	}
}

func TestAHoldOfATreeIsAUseOfTheNamesBelowIt(t *testing.T) {
	n, b := newPastNode(t, 2*time.Hour), newBrowser(t)
	hold := func(ref, fields string, from, to time.Duration) {
		n.moveTo(from * time.Minute)
		j := n.start(ref, fmt.Sprint("ci-", int(from)), fields)
		n.moveTo(to * time.Minute)
		j.finish("")
	}
	hold("stage/shop/db", "", 57, 51)
	hold("stage/shop", `,"scope":"tree"`, 50, 38)
	hold("stage/mail", `,"scope":"tree"`, 30, 24)
	n.moveTo(0)
	b.open(n.url)
	for _, c := range [][3]string{
		{"stage/shop", "^30 % in use 0 s typical wait 2 granted", "^stage/shop 20 % .* db 30 %"},
		{"stage/shop/db", "^30 % in use 0 s typical wait 2 granted", "^stage/shop 20 % .* stage/shop/db 30 %"},
		{"stage/shop/new", "^$|^20 % in use", "^stage/shop 20 % "},
		{"stage", "^20 % in use mean of 2 names .* 3 granted", "^mail 10 % .* shop 20 % .* shop/db 30 %"},
	} {
		b.show("view=timeline&range=hour&of=" + c[0])
		b.sees(figures, c[2])
		b.sees("#timeline .tiles", c[1])
	}
	b.look("timeline-tree")
}

func TestKeepsFailingLeadsToAllThatFail(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	failing := func(ref, fields string) {
		n.post("/v1/resources/set", `{"ref":%q%s}`, ref, fields)
		for range 3 {
			n.start(ref, "cron", "").finish("exit status 1")
		}
	}
	for i := range 7 {
		failing(fmt.Sprint("jobs/", i), `,"expect":"26h"`)
	}
	b.open(n.url)
	b.follow("#attention", "and 2 more")
	b.sees("#list .name", `^(jobs/\d ?){7}$`)

	failing("lab/pixel", "")
	b.show("")
	b.sees("#attention", "and 3 more. In all: 7 jobs and 1 device$")
	b.look("failing-both")
	b.follow("#attention", "1 device")
	b.sees("#list .name", "^lab/pixel$")
}

func TestTheRowAndThePanelOfADeviceAgree(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.post("/v1/resources/set", `{"ref":"lab/pixel","labels":{"os":"android"}}`)
	c.acquire("lab/pixel", "a", "tests on one", "a demo", `,"limit":2`)
	c.acquire("lab/pixel", "b", "tests on two", "", `,"limit":2`)
	b.open(c.link(c.Nodes[0], c.user("anna", "lock lab")) + "&search=demo&ref=lab/pixel")
	b.sees("#lock", "A resource: .* os=android Borrow … Take out of service … Holder")
	b.look("device-panel")
	b.follow("#lock", "A resource")
	b.sees("#list tbody", "^lab/pixel in use tests on one .* tests on two .* os=android Borrow Take out of service$")

	c.release("lab/pixel", "a")
	c.release("lab/pixel", "b")
	b.show("ref=lab/pixel")
	b.clickOn("Borrow …")
	b.sees("dialog", "^Borrow lab/pixel")
	b.click("#action-confirm")
	b.sees("#lock", "os=android Take out of service … Holder .*borrowed.* Release …")
}

func TestResourcesShowATreeLockThatWaits(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.post("/v1/resources/set", `{"ref":"lab/p1"}`)
	c.post("/v1/resources/set", `{"ref":"lab/p2"}`)
	c.acquire("lab/p2", "ci", "tests on runner", "", "")
	b.open(c.link(c.Nodes[0], c.user("anna", "lock lab")) + "&ref=lab")
	b.sees("#lock", "In a terminal")
	b.clickOn("Take a tree lock")
	b.sees("dialog", "^Take a tree lock")
	b.press("a new switch\r")
	b.sees("#lock", "Waiting: 1")
	b.show("view=resources")
	b.sees(".tiles, aside", "1 waiting The queue 1 .*lab · and all below · anna")
	b.sees(`[data-key="lab/p1"]`, "^lab/p1 free your request waits for all of lab · a new switch .* Stop waiting$")
	b.open(c.link(c.Nodes[0], c.user("ben", "lock lab/p1")) + "&view=resources")
	b.sees("#list tbody", "^lab/p1 free a tree lock waits for all of lab .* Borrow")
	b.look("tree-waits")
}

func TestADialogListsTheJobsThatWaitElsewhere(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	b.open(n.url)
	n.post("/v1/freezes/set", `{"ref":"prod","reason":"INC-7"}`)
	n.start("prod/x", "a", "")
	n.start("prod/x", "b", "")
	n.start("prod/y/z", "c", "")
	n.start("production", "d", "")
	n.start("production", "e", "")
	b.reads("prod", "Unfreeze …",
		`Waiting ci on runner-3 for prod/x \(and 1 more\) ci on runner-3 for prod/y/z`, "production")

	n.start("stage", "tree", `,"scope":"tree"`)
	n.start("stage/x", "f", "")
	b.reads("stage", "Break …", "Waiting ci on runner-3 for stage/x", "prod")

	n.start("node", "g", "")
	n.start("node/x", "h", "")
	n.start("node/x", "i", "")
	b.reads("node", "Break …", "Holder", "Waiting")

	n.post("/v1/resources/set", `{"ref":"lab/pixel","labels":{"os":"android"}}`)
	n.post("/v1/freezes/set", `{"ref":"lab/pixel","reason":"broken"}`)
	n.start("lab", "j", `,"where":["os=android"]`)
	b.reads("lab/pixel", "Unfreeze …", "Waiting ci on runner-3 for a resource below lab", "prod")
}

func TestAnUnblockedJobIsNeitherLostNorInUse(t *testing.T) {
	n, b := newPastNode(t, 2*time.Hour), newBrowser(t)
	n.moveTo(50 * time.Minute)
	j := n.start("invoices", "cron", `,"min_hold":"12h"`)
	n.moveTo(44 * time.Minute)
	j.finish("")
	n.moveTo(10 * time.Minute)
	n.breakHold("ref", "invoices")
	n.moveTo(0)
	b.open(n.url)
	b.sees("#recent tbody", "^invoices .* unblocked by .*once more")
	b.lacks("#attention, #recent tbody", "Lost|broken")
	b.look("unblocked")
	b.show("view=timeline&range=hour")
	b.sees("#timeline .tiles", "^10 % in use .* 1 granted")
	b.tap(lane("invoices")+" .track", 50.0/60)
	b.sees("#span", "^End of a min-hold on invoices .* Result unblocked by .*once more")
	b.look("timeline-unblocked")
}

func TestBlockersThatLookAlikeAreCounted(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.start("db", "a", `,"mode":"shared"`)
	n.start("db", "b", `,"mode":"shared"`)
	n.start("db", "c", "")
	b.open(n.url + "/#ref=db")
	b.sees(`#lock [data-key^="request"]`, "behind 2 runs of ci on runner-3 Take")
}

func TestNextOpensAListAtItsTop(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	for i := range 200 {
		n.post("/v1/keys/acquire", `{"key":"k-%d","run_id":"r","persistent":true}`, i)
	}
	b.open(n.url)
	for _, width := range []int64{1280, 375} {
		run(b, chromedp.EmulateViewport(width, 667))
		b.show("")
		b.sees("#list .pages", "^1 to 100")
		b.click(`#list [data-key="next"]`)
		b.sees("#list .pages", "^101 to 200")
		if at := b.evaluate(`scrollY + document.getElementById("locks").scrollTop`); at != "0" {
			t.Errorf("with a width of %d, the list opens at %s", width, at)
		}
	}
}
