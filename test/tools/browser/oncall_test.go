package browser

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"lockd/test/real"
)

func TestThePageTellsWhatHasDiedAndWhatIsSilent(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.withThreeLocks()
	const hold = `{"ref":%q,"run_id":%q,"session":%q,"reason":%q}`
	c.post("/v1/locks/acquire", hold, "billing/close", "lockctl-xao3", c.session("invoice.py on cron-2", "1s"), "May")
	call(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"})
	b.open(c.link(c.Nodes[0], real.Credentials()))
	b.sees("#list", `prod/api deploy.sh on runner-3 test · ci-4711 deploy v42 \d+ s 2 first for \d+ s`)
	b.sees("#recent", `billing/close invoice.py on cron-2 .* May expired after \d+ s \d+ s ago .*GMT\+5:30`)
	b.look("died")
	b.pressSlash()
	b.press("PG_DUMP")
	b.sees("#locks .name", "^prod/api$")
	b.show("search=cron-2")
	b.sees("#locks", "No lock in use matches.*Expired or broken.*billing/close")

	b.show("ref=prod/db")
	b.clickOn("Break")
	b.sees("dialog", "Holder move-disks")
	b.press("disks are moved" + kb.Enter)
	b.show("view=losses")
	b.sees("#list", "prod/db and all below move-disks on ops-1 .* by test: “disks are moved”.* billing/close")
	b.look("losses")
	b.show("view=losses&search=invoice")
	b.sees("#locks .name", "^billing/close$")

	b.show("ref=silent")
	c.post("/v1/locks/acquire", hold, "silent", "r", c.session("sync on nas", "10s"), "")
	b.sees("#lock", `Last heard \d s ago: its keepalive is overdue`)

	run(b, chromedp.EmulateViewport(375, 800))
	b.show("search=prod/api")
	b.sees("#list tbody", `^prod/api deploy.sh on runner-3 test deploy v42 \d+ s 2 waiting first for \d+ s$`)
}

func TestASearchBelowATreeLockDoesNotLookFree(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("payments/api", "ci-1", "deploy.sh on runner-3", "deploy v42", "")
	c.acquire("payments", "freeze", "lockctl on ann-laptop", "audit",
		`,"scope":"tree","persistent":true,"hold_for":"3h"`)
	b.open(c.link(c.Nodes[0], c.user("dev", "lock payments/*")) + "&search=payments/refunds")
	b.sees("#list", "^A tree lock waits for payments and all below.*ann-laptop.*“audit”.*has no lock of its own")
	c.release("payments/api", "ci-1")
	b.sees("#list", "^A tree lock covers payments and all below.*“audit”.* It ends in 2 h 59 min, at")
	b.look("below-tree-lock")
	b.show("ref=payments/refunds")
	b.sees("main", "payments and all below lockctl on ann-laptop .* 2 h 59 min left.*"+
		"not held itself Timeline Covered by payments")
	b.sees("#attention", "^Tree locks") // or it could move the list during the click
	b.click("#list .name")
	b.sees("#lock", "only its tree locks.*Reason audit.*Ends in 2 h.*a rule such as break payments")
	b.sees("#lock button", "^$")
	b.look("tree-lock-above-rule")
}

func TestHoldATreeTakeAWaiterOutAndRelease(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("prod/api", "ci-1", "deploy.sh on runner-3", "deploy v42", "")
	b.open(c.link(c.Nodes[0], c.user("anna", "break prod")) + "&ref=prod")
	hold := func(ref string) {
		b.clickOn("Take a tree lock")
		b.sees("dialog", "Take a tree lock.* not a freeze")
		b.evaluate(`document.getElementById("action-ref").select()`)
		b.press(ref + kb.Tab + "incident 7" + kb.Enter)
	}
	hold("staging")
	b.sees("#action-error", "anna has no rule")
	b.look("hold")
	b.press(kb.Escape)
	hold("prod")
	b.sees("#lock", "Waiting: 1 1 lockd-page on .* incident 7 · all below · to hold for 2h · goes first")
	b.clickOn("Stop waiting …")
	b.sees("dialog", "Stop waiting for prod")
	b.click("#action-confirm")
	b.sees("#lock", "^prod Close reference · not held itself Timeline Freeze …")

	b.clickOn("Take a tree lock")
	b.sees("dialog", "Take a tree lock")
	b.press("incident 8" + kb.Enter)
	b.sees("#lock", "Waiting: 1 .*incident 8")
	c.release("prod/api", "ci-1")
	b.sees("#lock", `Holder lockd-page on .*\(anna\) Reason incident 8 .* Ends in 119 min`)

	c.acquire("prod", "ci-2", "deploy.sh on runner-5", "deploy v43", "")
	c.acquire("prod", "ci-3", "deploy.sh on runner-6", "deploy v44", "")
	b.sees("#lock", "Waiting: 2")
	b.look("held")
	b.clickOn("Take it out of the queue")
	b.sees("dialog", "Waiter deploy.sh on runner-5")
	b.look("remove")
	b.press("v43 is bad" + kb.Enter)
	b.sees("#lock", "Waiting: 1 1 deploy.sh on runner-6")

	b.clickOn("Release …")
	b.sees("dialog", "Release prod")
	b.click("#action-confirm")
	b.sees("#lock", "Holder deploy.sh on runner-6.*Before lockd-page on .* released")
	b.sees("#lock .hold .actions", "^Break …$")
}

func TestLockATreeFirstPromoteExtendAndReleaseAKeptHold(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("prod/api", "ci-1", "deploy.sh on runner-3", "deploy v42", "")
	c.acquire("prod/api", "ci-2", "deploy.sh on runner-5", "deploy v43", "")
	c.acquire("prod/api", "ci-3", "deploy.sh on runner-6", "deploy v44", "")
	b.open(c.link(c.Nodes[0], real.Credentials()) + "&ref=prod")
	b.clickOn("Take a tree lock")
	b.sees("dialog", "Go first, ahead of")
	b.look("first")
	b.press("incident 8" + kb.Enter)
	b.sees("#lock", "Waiting: 1 .*goes first")
	c.release("prod/api", "ci-1")
	b.sees("#lock", "Holder lockd-page .* Ends in 119 min")
	b.clickOn("Change expiry")
	b.sees("dialog", "Change the expiry of prod")
	b.press("4 h")
	b.click("#action-confirm")
	b.sees("#lock", "Ends in 3 h 59 min")

	b.show("ref=prod/api")
	b.sees("#lock", "Waiting: 2 1 deploy.sh on runner-5")
	b.click(`[data-key^="request "]:last-child [data-key^="Promote"]`)
	b.sees("dialog", "Waiter deploy.sh on runner-6")
	b.press("it has the fix" + kb.Enter)
	b.sees("#lock", "Waiting: 2 1 deploy.sh on runner-6 .* promoted by test: “it has the fix”")
	b.look("promoted")

	c.post("/v1/keys/acquire", `{"key":"db","persistent":true,"run_id":"m","keep_on_failure":"4h"}`)
	c.post("/v1/keys/release", `{"key":"db","run_id":"m","failure":"migrate exited with 1"}`)
	b.show("key=db")
	b.sees("#lock", "Failure migrate exited with 1 Kept its job has failed.* Before .* failed: migrate exited with 1")
	b.look("kept")
	b.clickOn("Release …")
	b.sees("dialog", "Release db")
	b.click("#action-confirm")
	b.sees("#lock", "^db Close key · free")
}

func TestThePageShowsSlotsPoolsAndBothKindsOfAName(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("shop", "ci-1", "deploy.sh on runner-3", "", `,"limit":2`)
	c.post("/v1/keys/acquire", `{"key":"shop","persistent":true,"run_id":"old-script"}`)
	c.post("/v1/keys/acquire", `{"key":"lab/galaxy/usb","persistent":true,"run_id":"old-script"}`)
	c.post("/v1/locks/acquire", `{"ref":"lab/galaxy","scope":"tree","persistent":true,"run_id":"repair","reason":"screen broken"}`)
	c.post("/v1/locks/acquire", `{"refs":[{"ref":"lab/galaxy"},{"ref":"lab/pixel"}],"any":2,"run_id":"ui",`+
		`"session":%q,"wait":"1h","poll":"0s"}`, c.session("pytest on runner-9", "10m"))
	b.open(c.link(c.Nodes[0], real.Credentials()) + "&ref=shop")
	b.sees("#lock", "1 of 2 slots taken Timeline The key of this name is in use, too.* Slot 0, with a limit of 2")
	b.sees(`[data-key="ref shop"]`, "1 of 2 slots also in use as a key")
	b.sees(`[data-key="key lab/galaxy/usb"]`, "ignores the tree lock on lab/galaxy")
	b.show("key=lab/galaxy/usb")
	b.sees("#lock", "The tree lock on lab/galaxy does not cover this key")
	b.show("ref=lab/galaxy")
	b.sees("#lock", "pytest on runner-9 .* waits for any 2 of lab/galaxy, lab/pixel parked: fewer than 2")
	b.look("pool")
}

// segmentOrder is a JavaScript function. It numbers the letters א, ב and ג in an element, and returns the
// numbers as they stand from left to right.
const segmentOrder = `(css => {
	const found = [], texts = document.createTreeWalker(document.querySelector(css), NodeFilter.SHOW_TEXT);
	for (let text; text = texts.nextNode(); ) {
		for (const {0: letter, index} of text.data.matchAll(/[אבג]/g)) {
			const range = new Range();
			range.setStart(text, index);
			range.setEnd(text, index + 1);
			found.push({letter, x: range.getBoundingClientRect().x});
		}
	}
	return found.sort((a, b) => a.x - b.x).map(({letter}) => "אבג".indexOf(letter) + 1).join("");
})`

func TestRightToLeftSegmentsKeepTheirOrder(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	const ref = "אור/בית/גן"
	c.acquire(ref, "r", "h", "", "")
	b.open(c.link(c.Nodes[0], real.Credentials()) + "&ref=" + ref)
	b.sees("main", ref+".*lockctl why")
	for _, css := range []string{"#list .name", "#lock h2", "#lock .commands code"} {
		if got := b.evaluate(segmentOrder + "('" + css + "')"); got != "123" {
			t.Errorf("%s shows the segments in the order %s", css, got)
		}
	}
	b.look("right-to-left")
}
