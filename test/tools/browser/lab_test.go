package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"lockd/test/real"
)

// withLab makes a frozen prod, twelve devices of which two are broken, five waiting jobs and three losses.
func (c *cluster) withLab() {
	c.acquire("prod/api", "ci-1", "deploy.sh on runner-3", "deploy v42", "")
	c.post("/v1/freezes/set", `{"ref":"prod","for":"3h","reason":"https://tickets.example.com/INC-7"}`)
	for i := range 12 {
		c.post("/v1/resources/set", `{"ref":"lab/phone-%02d","labels":{"os":%q,"serial":"ZX%[1]d","rack":"%[3]d"}}`,
			i+1, []string{"android", "ios"}[i%2], i/6+1)
	}
	c.post("/v1/freezes/set", `{"ref":"lab/phone-03","reason":"the screen is dead"}`)
	c.acquire("lab/phone-08", "ci-9", "ui-tests on runner-9", "main", `,"keep_on_failure":"4h"`)
	c.fail("lab/phone-08", "ci-9", "the device is offline")
	for i := range 15 {
		c.acquire("lab", fmt.Sprint("ci-", 100+i), fmt.Sprint("ui-tests on runner-", i+1), fmt.Sprint("PR ", 4700+i),
			`,"where":["os=`+[]string{"android", "ios"}[i%2]+`"]`)
	}
	for _, ref := range []string{"billing/close", "jobs/backup", "jobs/report"} {
		c.post("/v1/locks/acquire", `{"ref":%q,"run_id":"cron","session":%q}`, ref, c.session("cron on nas", "1s"))
	}
}

// isOnFirstScreen fails unless all elements end within the window.
func (b *tab) isOnFirstScreen(css string) {
	b.t.Helper()
	const check = `String([...document.querySelectorAll(%q)].every((e) => e.getBoundingClientRect().bottom <= innerHeight))`
	if b.evaluate(fmt.Sprintf(check, css)) != "true" {
		b.t.Errorf("%s is not on the first screen", css)
	}
}

func TestTheFirstScreenShowsWhatNeedsAPerson(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.withLab()
	b.open(c.link(c.Nodes[0], real.Credentials()))
	c.Nodes[2].Kill()
	b.sees("#banner", "^n3 is down")
	b.sees("#attention", `^Frozen prod https.*INC-7 .* Kept after a failure lab/phone-08 the device is `+
		`offline · main .* Lost in the last hour (\S+ expired,? ){3}`)
	b.sees("#list tbody", `^lab a pool of 12 0 free · 10 in use · 2 out of service \d+ s lab/phone-08 `+
		`5 first for \d+ s prod/api frozen with prod`)
	b.look("lab")
	for _, size := range [][2]int64{{1280, 720}, {375, 667}} {
		run(b, chromedp.EmulateViewport(size[0], size[1]))
		b.isOnFirstScreen("#banner, #attention, #list tbody tr:first-child")
	}
	b.sees(`#attention a[href="https://tickets.example.com/INC-7"]`, "INC-7$")
}

func TestADeviceIsTakenOutOfServiceBorrowedAndBroughtBack(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.withLab()
	b.open(c.link(c.Nodes[0], c.user("anna", "break lab")))
	b.sees("#list .name", "^lab$")
	b.sees("#attention", "^Frozen") // or it could move the list during the click
	b.click("#list .name")
	b.sees(".tiles", "^0 free 10 in use 2 out of service 5 waiting$")
	b.sees("aside",
		"^The queue 1 ui-tests on runner-11 any 1 below lab with os=android · test · PR 4710 "+
			".* 5 ui-tests on runner-15")
	b.look("resources")
	b.show("view=resources&ref=lab")
	b.sees("#lock", "Its resources: 0 free.*Who waits for whom")
	if width := b.evaluate(`String(document.querySelector(".graph rect").getBoundingClientRect().width > 110)`); width != "true" {
		t.Error("the boxes of the graph have shrunk")
	}
	b.look("resources-graph")

	c.post("/v1/resources/set", `{"ref":"lab/tablet","labels":{"note":"<b>http://x.example</b>"}}`)
	b.show("view=resources&search=tab+os!=ios")
	b.sees("#list tbody", "^lab/tablet free note=<b>http://x.example</b> Borrow Freeze$")
	for _, step := range [][2]string{
		{"Freeze", "out of service frozen · out of service · anna · no end note"}, {"Unfreeze", "free"},
		{"Borrow", "in use .* anna · borrowed · .* left"}, {"Release", "free"},
	} {
		b.click(fmt.Sprintf("#list button[data-key=%q]", step[0]))
		b.sees("dialog", "lab/tablet")
		b.click("#action-confirm")
		b.sees("dialog", "^$")
		b.sees("#list tbody", "^lab/tablet "+step[1])
	}
	b.show("view=resources&state=out_of_service&search=os=android")
	b.sees("#list tbody", "^lab/phone-03 out of service .* Unfreeze$")
	b.clickOn("Unfreeze")
	b.sees("dialog", "the screen is dead")
	b.click("#action-confirm")
	b.sees(".tiles", "^0 free 6 in use 0 out of service 2 waiting$")
	run(b, chromedp.EmulateViewport(375, 667))
	b.show("view=resources")
	b.sees(".tiles", "^1 free 11 in use 1 out of service 4 waiting$")
	b.look("resources-phone")
}
