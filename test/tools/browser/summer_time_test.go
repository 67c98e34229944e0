package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
)

// eightDaysBefore runs a backup of three hours every 24 hours. The last one ends 12 hours before end, which is about the
// node's time.
func eightDaysBefore(t *testing.T, end string) *pastNode {
	last, err := time.Parse(time.RFC3339, end)
	if err != nil {
		t.Fatal(err)
	}
	n := newPastNode(t, time.Since(last)+8*day)
	n.post("/v1/resources/set", `{"ref":"jobs/backup","expect":"26h"}`)
	for days := range 8 {
		start := last.Add(time.Duration(days-7)*day - 15*time.Hour)
		n.moveTo(time.Since(start))
		j := n.start("jobs/backup", fmt.Sprint("cron-", days), "")
		n.moveTo(time.Since(start.Add(3*time.Hour + time.Minute)))
		j.finish("")
	}
	n.moveTo(time.Since(last.Add(5 * time.Minute)))
	return n
}

func TestAWeekThatCrossesAChangeOfTheClocks(t *testing.T) {
	for _, c := range []struct{ name, zone, end, job, week, hoursOfDays, day string }{
		{
			"an hour is repeated", "Europe/Berlin", "2026-10-25T14:30:00Z", `3:31:\d\d AM GMT\+1 3 h in 13 h 5\d min`,
			"^19 Mon 20 Tue .* 25 Sun$", "24,24,24,24,24,24", "^8:00 PM 25 Sun 4:00 AM 8:00 AM 12:00 PM$",
		},
		{
			"the long day is over", "America/New_York", "2026-11-03T17:00:00Z", `12:01:\d\d AM EST 3 h in 13 h 5\d min`,
			"^28 Wed .* 1 Sun 2 Mon 3 Tue$", "24,24,24,24,25,24", "^4:00 PM 8:00 PM 3 Tue 4:00 AM 8:00 AM$",
		},
		{
			"a midnight is skipped", "America/Santiago", "2026-09-08T15:00:00Z", `12:01:\d\d AM GMT-3 3 h in 13 h 5\d min`,
			"^2 Wed .* 5 Sat 6 Sun 7 Mon 8 Tue$", "24,24,24,24,23,24", "^4:00 PM 8:00 PM 8 Tue 4:00 AM 8:00 AM$",
		},
		{
			"a midnight is repeated", "America/Havana", "2026-11-03T17:00:00Z", `12:01:\d\d AM GMT-5 3 h in 13 h 5\d min`,
			"^28 Wed .* 31 Sat 1 Sun 2 Mon 3 Tue$", "24,24,24,24,25,24", "^4:00 PM 8:00 PM 3 Tue 4:00 AM 8:00 AM$",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			n, b := eightDaysBefore(t, c.end), newBrowser(t)
			call(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: c.zone})
			b.open(n.url + "/#view=jobs")
			b.sees("#list tbody", "^jobs/backup ● ok 12 h ago "+c.job+" expected every 26h$")
			b.look("clocks-jobs " + c.name)
			const labels = `[...document.querySelectorAll(".axis text")].map(e => e.textContent).join(" ")`
			for _, view := range [][3]string{{"day", "1 granted", c.day}, {"week", "7 granted", c.week}} {
				b.show("view=timeline&range=" + view[0])
				b.sees("#timeline .tiles", "^13 % in use 0 s typical wait "+view[1])
				b.evaluate(`document.getElementById("said").textContent = ` + labels)
				b.sees("#said", view[2])
				b.look("clocks-" + view[0] + " " + c.name)
			}
			hours := b.evaluate(`[...document.querySelectorAll(".axis line")].map(e => parseFloat(e.getAttribute("x1"))).
				map((x, i, all) => Math.round(1.68 * (x - all[i - 1]))).slice(1)`)
			if hours != c.hoursOfDays {
				t.Errorf("the days have %s hours, want %s", hours, c.hoursOfDays)
			}
		})
	}
}
