package browser

import (
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

func TestOverdueJobsAndFailingDevicesAppearWithoutAnEvent(t *testing.T) {
	n, b := newPastNode(t, 27*time.Hour), newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"jobs/backup","expect":"26h"}`)
	n.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	n.start("jobs/backup", "cron", "").finish("")
	for range 19 {
		n.start("lab/pixel", "ci", "").finish("adb: device offline")
	}
	b.open(n.url)
	const failures, success = "19 failures in a row · adb: device offline", "last success 27 h ago · expected every 26h"
	b.sees("#attention", "^Keeps failing lab/pixel "+failures+"$")
	n.moveTo(0)
	b.sees("#attention", "^Overdue jobs/backup "+success+" Keeps failing")
	b.look("overdue")
	run(b, chromedp.EmulateViewport(375, 667))
	b.isOnFirstScreen("#attention")

	b.show("view=resources")
	b.sees("#list tbody", "^jobs/backup free ▲ overdue · "+success+" .* lab/pixel free ▲ failing · "+failures)
	b.look("overdue-resources")
	b.show("view=resources&group=jobs&ref=jobs/backup")
	b.sees("#attention, #lock", "^Overdue jobs/backup "+success+" jobs/backup Close .* ▲ overdue")
	n.start("jobs/backup", "cron", "").finish("")
	b.sees("#attention, #list tbody", `^jobs/backup free last success \d+ s ago`)
}
