package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// signIn changes the user of the browser, and shows the fragment.
func (b *tab) signIn(c *cluster, name, rule, fragment string) {
	b.t.Helper()
	b.open(c.Nodes[0].URL + "/livez") // or the link would only change the fragment
	b.open(c.link(c.Nodes[0], c.user(name, rule)) + "&" + fragment)
	b.sees("#user", "^"+name)
}

// confirm clicks the button with the label, and confirms its dialog once that matches pattern.
func (b *tab) confirm(label, pattern string) {
	b.t.Helper()
	b.clickOn(label)
	b.sees("dialog", pattern)
	b.click("#action-confirm")
	b.sees("dialog", "^$")
}

func TestOneUserFreezesAndAColleagueExtendsAndUnfreezes(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("prod/api", "ci-1", "deploy.sh on runner-3", "deploy v42", "")
	c.acquire("prod/api", "ci-2", "deploy.sh on runner-5", "deploy v43", "")
	b.signIn(c, "anna", "break prod", "")
	b.clickOn("Freeze …")
	b.sees("dialog", "Freeze a tree")
	b.press("/prod/" + kb.Tab + "moving disks" + kb.Enter)
	b.sees("#lock",
		"^prod Close reference · frozen .* moving disks Set by anna .* Still running: 1 prod/api deploy.sh on runner-3")
	b.sees("#attention", `^Frozen prod moving disks · anna · \d.* left$`)
	b.look("freeze")
	c.release("prod/api", "ci-1")
	b.sees("#lock", "No jobs are running here")

	b.signIn(c, "dev", "lock prod/*", "search=prod/unused")
	b.sees("#list", "^prod is frozen: moving disks .* has no lock of its own")
	b.show("ref=prod/api")
	b.sees("#lock", "Frozen prod .* No jobs are running here. Waiting: 1 .* waits for the freeze of prod ") // and no "Covered by"
	b.look("frozen-waiter")
	b.show("ref=prod")
	b.sees("#lock", "only its tree locks and freezes.* moving disks .* unfreeze it, you need break prod")
	b.sees("#lock button, #freeze", "^$")

	b.signIn(c, "bob", "break *", "key=prod/api")
	b.sees("#lock", "The freeze of prod does not cover this key")
	b.show("ref=prod")
	b.clickOn("Change expiry")
	b.sees("dialog", "Set by anna")
	b.evaluate(`document.getElementById("action-end").value = "12h"`)
	b.look("freeze-end")
	b.click("#action-confirm")
	b.sees("dialog", "^$")
	b.sees(".freeze", "^Frozen prod and all below Reason moving disks Set by bob .* Ends in 11 h")
	b.clickOn("Add a freeze")
	b.sees("dialog", "Freeze a tree")
	b.press("weekend" + kb.Enter)
	b.sees("dialog", "^$")
	b.sees(".freeze .primary", "^Unfreeze … Unfreeze …$")
	b.confirm("Unfreeze …", "Also there the freeze of prod")
	b.sees(".freeze .primary", "^Unfreeze …$")
	b.confirm("Unfreeze …", "Ends [^:]*:[^F]* Cancel")
	b.sees("#attention, #list tbody", "^prod/api deploy.sh on runner-5")
}

func TestLiftingTheHoldsOfAnotherUserIsNoLoss(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	c.acquire("lab/pixel", "ci-9", "ui-tests on runner-9", "https://ci.example.com/9", `,"keep_on_failure":"4h"`)
	c.fail("lab/pixel", "ci-9", "it is offline")
	b.signIn(c, "anna", "break lab", "view=resources&ref=lab/pixel")
	b.sees("#list", "test · https://ci.example.com/9 · failed: it is offline")
	b.sees("#lock", "Reason https://ci.example.com/9 Failure it is offline .* Release …")
	b.look("lift")
	b.confirm("Release", "The history names you. Alarms")
	b.sees("#lock", "Before ui-tests on runner-9 released after [^:]* by anna")

	c.post("/v1/locks/acquire", `{"ref":"lab/pixel","run_id":"booking","hold_for":"1h"}`)
	b.sees("#list tbody button", "^Borrow Release Freeze$")
	b.confirm("Release", "Its owner is not told")
	b.sees("#lock", "(released after [^:]* by anna.*){2}")

	b.signIn(c, "dev", "lock lab", "view=resources")
	b.confirm("Take out of service", "not a freeze.* needs break permission")
	b.sees("#list tbody", "out of service lockd-page .* dev .* Release$")
}

func TestThePageShowsBuildNumbers(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("prod/api", "ci-1", "deploy.sh on runner-3", "deploy", `,"build_number":42`)
	c.acquire("prod/api", "ci-2", "deploy.sh on runner-5", "deploy", `,"build_number":43`)
	b.signIn(c, "anna", "break prod", "ref=prod/api")
	b.sees("#lock", "Highest build: 42.* Build 42 .* Waiting: 1 .*build 43")
	c.release("prod/api", "ci-1")
	b.sees("#lock", "Highest build: 43.* Before .* build 42, released")
}
