package browser

import (
	"fmt"
	"strings"
	"testing"

	"lockd/api"
)

func TestTheBreakDialogSaysWhatFollows(t *testing.T) {
	const (
		waits   = ` Then The lock stays blocked until its owner has stopped, for 10 s at most\.`
		nothing = `continues\.`
	)
	cases := []struct{ lockDelay, fields, says string }{
		{"0s", "", nothing + waits},
		{"0s", `,"persistent":true`, nothing},
		{"5s", `,"mode":"shared"`, nothing + waits},
		{"5s", "", nothing + waits + ` If it stops sooner, its lock delay of 5 s follows\.`},
		{"10s", "", nothing + ` Then The lock stays blocked for 10 s first\.`},
		{"0s", `,"min_hold":"1h"`, "Its min-hold stays, .*" + waits},
		{"0s", `,"min_hold":"1h","until_success":true`, nothing + waits},
	}
	n, b := newPastNode(t, 0), newBrowser(t)
	b.open(n.url)
	for i, c := range cases {
		var session api.SessionOpened
		_ = api.Unmarshal(n.post("/v1/sessions", `{"ttl":"1h","lock_delay":%q}`, c.lockDelay), &session)
		ref := fmt.Sprint("job-", i)
		n.post("/v1/locks/acquire", `{"ref":%q,"run_id":"r","session":%q%s}`, ref, session.ID, c.fields)
		b.show("ref=" + ref)
		b.sees("#lock", "^"+ref+" .*Holder")
		b.clickOn("Break …")
		b.sees("dialog", ref+".*"+c.says+" Token")
		b.click("#action-cancel")
	}
}

func TestABrokenJobBlocksItsNameUntilItHasStopped(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	broken := n.start("deploy", "ci-1", "")
	n.start("deploy", "ci-2", "")
	b.open(n.url + "/#ref=deploy")
	b.clickOn("Break …")
	b.sees("dialog", "until its owner has stopped")
	b.press("it hangs\r")
	b.sees("#lock", "reference · blocked .* Blocked until run ci-1 has stopped, .* Result broken, after .* Waiting: 1")
	b.sees(`[data-key="ref deploy"]`, "^deploy broken blocked until its job has stopped")
	if buttons := b.text("#lock .hold button"); buttons != "" {
		t.Errorf("a wait that no operator can shorten offers %q", buttons)
	}
	broken.cancel()
	b.sees("#lock", "Holder .* Run ci-2")
}

func TestTheMinHoldOfABrokenJobStaysUntilItIsUnblocked(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	broken := n.start("invoices", "cron", `,"min_hold":"12h"`)
	b.open(n.url + "/#ref=invoices")
	b.clickOn("Break …")
	b.sees("dialog", "Its min-hold stays")
	b.press("it hangs\r")
	b.sees("#lock", "by the min-hold of its last run And until run cron has stopped.* Result broken, after ")
	b.clickOn("Unblock …")
	b.sees("dialog", "until run cron has stopped.* This cancels the min-hold")
	b.click("#action-cancel")

	broken.cancel()
	b.sees("#lock", "by the min-hold of its last run Last run")
	b.look("broken-min-hold")
	b.clickOn("Unblock …")
	b.sees("dialog", "of its last run Last run.* This cancels the min-hold")
	b.press("no invoice was sent\r")
	b.sees("#lock", "^invoices Close reference · free")
}

func TestADuplicateWaitsForItsOriginalAndNotForItself(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	for _, host := range []string{"runner-1", "runner-2", "runner-3"} {
		c.acquire("lab/pixel", "task-7", "worker on "+host, "", "")
	}
	b.open(c.link(c.Nodes[0], c.user("anna", "break *")) + "&ref=lab/pixel")
	const waits = "[^:]* the same run is at work elsewhere behind worker on runner-1 "
	b.sees("#lock", "Holder worker on runner-1.* Waiting: 2 1 worker on runner-2"+waits+".* 2 worker on runner-3"+waits)
	if panel := b.text("#lock"); strings.Contains(panel, "wait for each other") {
		t.Errorf("the page sees a deadlock: %s", panel)
	}
	b.look("duplicates")

	b.clickOn("Take it out of the queue …")
	b.sees("dialog", "Waiter worker on runner-2")
	b.press("delivered twice\r")
	b.sees("#lock", "Holder worker on runner-1.* Waiting: 1 1 worker on runner-3")
	b.show("view=resources")
	b.sees("aside", "worker on runner-3 .* the same run is at work elsewhere")
}
