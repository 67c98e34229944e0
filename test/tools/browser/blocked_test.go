package browser

import (
	"fmt"
	"testing"
	"time"
)

func TestAFinishedJobLooksFinishedAndCanBeUnblocked(t *testing.T) {
	n, b := newPastNode(t, 5*time.Hour), newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	n.start("lab/pixel", "ci", `,"min_hold":"12h"`).finish("")
	n.start("invoices", "cron", `,"min_hold":"12h"`).finish("send exited with 3")
	n.moveTo(0)
	b.open(n.url)
	b.sees(`[data-key="ref lab"]`, "0 free · 1 blocked 0$")
	b.sees(`[data-key="ref invoices"]`, `^invoices ended blocked until [^·]* 0$`)
	b.show("view=resources")
	b.sees(".tiles, #list tbody", "^0 free 0 in use 1 blocked .* lab/pixel blocked blocked until ")

	b.show("ref=invoices")
	b.sees("#lock", "reference · blocked .* Blocked until .* Result failed: send exited with 3")
	b.look("blocked")
	b.clickOn("Unblock …")
	b.sees("dialog", `^Unblock invoices\? .* failed: send exited with 3.* This cancels the min-hold`)
	b.look("unblock")
	b.press("the mail server is back\r")
	b.sees("#lock", "^invoices Close reference · free")
	n.start("invoices", "cron", "").finish("")
}

func TestOldestFirstBeginsWithAHungJob(t *testing.T) {
	n, b := newPastNode(t, 9*time.Hour), newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"jobs/invoices","expect":"26h"}`)
	n.start("finished", "cron", `,"min_hold":"12h"`).finish("")
	n.moveTo(7*time.Hour + time.Minute)
	n.start("jobs/invoices", "cron", `,"min_hold":"12h"`)
	n.moveTo(0)
	for i := range 28 {
		n.start(fmt.Sprint("deploy-", i), "ci", "")
	}
	b.open(n.url + "/#order=oldest")
	b.sees("#list tbody", "^jobs 1 job 1 running 7 h jobs/invoices 0 deploy-.* "+
		"finished ended blocked until [^·]* 0$")
	b.look("oldest")

	b.show("ref=jobs/invoices")
	b.clickOn("Break …")
	b.sees("dialog", "Its min-hold stays, so the job cannot run again before ")
	b.look("break-min-hold")
}

func TestTheMinHoldOfAJobHasOneWordEverywhere(t *testing.T) {
	n, b := newPastNode(t, 5*time.Hour), newBrowser(t)
	for job, failure := range map[string]string{"jobs/good": "", "jobs/bad": "exited with 3"} {
		n.post("/v1/resources/set", `{"ref":%q,"expect":"26h"}`, job)
		n.start(job, "cron", `,"min_hold":"12h"`).finish(failure)
	}
	n.moveTo(0)
	b.open(n.url)
	b.sees(`[data-key="ref jobs"]`, "1 failed · 1 ok")
	b.look("done-group")
	b.show("view=jobs")
	b.sees("#list tbody", "jobs/bad .*failed .*blocked until .* jobs/good .*ok blocked until ")
	b.look("done")
	b.show("ref=jobs/good&search=jobs/good")
	b.sees("#list tbody, #lock", "^jobs/good ended blocked until .* reference · blocked .* Blocked until ")
}
