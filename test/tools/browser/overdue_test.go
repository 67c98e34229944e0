package browser

import (
	"fmt"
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
	b.sees("#list p, #list tbody", "^1 job: 1 overdue lab/pixel free ▲ failing · "+failures)
	b.sees(".tiles", "^1 free 0 in use")
	b.look("overdue-resources")
	b.show("view=resources&group=jobs&ref=jobs/backup")
	b.sees("#attention, #lock", "^Overdue jobs/backup "+success+" jobs/backup Close .* ▲ overdue")
	n.start("jobs/backup", "cron", "").finish("")
	b.sees("#attention, #list", "^Below jobs .* 1 job: 1 ok No device")
}

// withJobs leaves a job in each state. The clock must be 30 hours behind.
func (n *pastNode) withJobs() {
	for _, name := range []string{"backup", "certs", "cleanup", "invoices", "reindex", "report"} {
		n.post("/v1/resources/set", `{"ref":"jobs/%s","expect":"26h"}`, name)
	}
	succeed := func(name string, ago, took time.Duration, fields string) {
		n.moveTo(ago + took + time.Second)
		j := n.start("jobs/"+name, name, fields)
		n.moveTo(ago)
		j.finish("")
	}
	succeed("report", 29*time.Hour, 4*time.Minute, "")
	succeed("invoices", 20*time.Hour, 17*time.Minute, "")
	for range 12 { // more than the short history keeps
		n.start("jobs/invoices", "invoices", "").finish("exit status 1")
	}
	succeed("certs", 12*time.Hour, 2*time.Minute, "")
	n.start("jobs/certs", "certs", "").finish("rate limited")
	succeed("cleanup", 10*time.Hour, 3*time.Minute, "")
	n.post("/v1/freezes/set", `{"ref":"jobs/cleanup","reason":"audit"}`)
	succeed("reindex", 8*time.Hour, 25*time.Minute, "")
	succeed("backup", 5*time.Hour, 42*time.Minute, `,"min_hold":"12h"`)
	n.moveTo(10 * time.Minute)
	n.start("jobs/reindex", "reindex", "")
	n.post("/v1/resources/set", `{"ref":"jobs/vacuum","expect":"168h"}`)
	n.moveTo(0)
}

func TestJobsHaveTheirOwnTable(t *testing.T) {
	n, b := newPastNode(t, 30*time.Hour), newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	b.open(n.url + "/#view=jobs")
	b.sees("#list", "^No job that you may read is monitored .* --expect")
	n.withJobs()
	b.sees("#list tbody", "^jobs/report ▲ overdue 29 h ago .* 4 min 3 h late expected every 26h "+
		"jobs/invoices ▲ failing 12 failures in a row · exit status 1 20 h ago .* 17 min in 5 h .* "+
		`jobs/reindex ► running started \d+ min ago · ci on runner-3 8 h ago .* 25 min in 17 h .* `+
		"jobs/certs ▲ failed 1 failure .* jobs/cleanup ■ out of service frozen · audit .* "+
		"jobs/vacuum ○ new never – .* "+
		`jobs/backup ● ok blocked until .* 5 h ago .* 42 min in 20 h \d+ min expected every 26h$`)
	b.sees("#list tbody .good, #list button", "^● ok$")
	b.look("jobs")
	b.click(".tiles .running")
	b.sees("#list .name", "^jobs/reindex$")
	b.show("ref=jobs/report")
	b.sees("#lock", "^jobs/report Close reference · not running Timeline 1 job: 1 overdue")
	b.sees(`[data-key="ref jobs"]`, "^jobs 7 jobs 1 overdue · 1 failing .* 1 ok \\d+ min jobs/reindex 0$")
}

func TestACancelledJobIsNotOK(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	for ref, fields := range map[string]string{"jobs/backup": "", "jobs/slots": `,"limit":2,"min_hold":"12h"`} {
		n.post("/v1/resources/set", `{"ref":%q,"expect":"26h"}`, ref)
		n.start(ref, "cron", "").finish("")
		j := n.start(ref, "cron", fields)
		n.post("/v1/locks/release", `{"ref":%q,"run_id":%q,"session":%q,"failure":"exit 143","unfinished":true}`,
			j.ref, j.run, j.session)
	}
	n.post("/v1/locks/acquire", `{"ref":"jobs/backup","run_id":"person","persistent":true}`)
	for i := range 22 {
		n.start("jobs/backup", fmt.Sprint("late-", i), "").cancel()
	}
	n.post("/v1/locks/release", `{"ref":"jobs/backup","run_id":"person"}`)
	b.open(n.url + "/#view=jobs&ref=jobs/slots")
	b.sees("#list tbody",
		"^jobs/backup ■ cancelled .* ago · exit 143 .* jobs/slots ■ cancelled .* ago · exit 143 ")
	b.sees("#lock", "Result cancelled: exit 143")
	n.start("jobs/backup", "cron", "").finish("")
	b.sees("#list tbody", "jobs/backup ● ok")
}

func TestAnOverdueJobIsFoundBehindAThousandDevices(t *testing.T) {
	n, b := newPastNode(t, day), newBrowser(t)
	for i := range 1001 {
		n.post("/v1/resources/set", `{"ref":"lab/%d"}`, i)
	}
	n.post("/v1/resources/set", `{"ref":"nightly","expect":"1h"}`)
	for range 3 {
		n.start("nightly", "cron", "").finish("exit status 1")
	}
	n.moveTo(0)
	b.open(n.url + "/#view=resources")
	b.follow(".pages", "Next")
	b.sees(".tiles, .pages", "^1,001 free .* 101 to 200 of 1,001")
	b.follow("#list", "1 job")
	b.sees(".tiles, #list tbody", "^1 overdue 1 failing 0 running 0 ok nightly ▲ overdue 3 failures .* never")
}
