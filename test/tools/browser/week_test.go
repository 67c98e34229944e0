package browser

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// labJob is a job that selects a device, and holds it for the time that is left.
type labJob struct {
	*job
	left time.Duration
}

// withBusyWeek runs a week in a lab with too few Android phones. pixel-3 fails every job of the last day, and no
// job wants the watch.
func (n *pastNode) withBusyWeek() {
	const step = 5 * time.Minute
	for os, devices := range map[string][]string{
		"android": {"galaxy-1", "galaxy-2", "pixel-1", "pixel-2", "pixel-3"},
		"ios":     {"ipad", "iphone-1", "iphone-2"}, "watchos": {"watch"},
	} {
		for _, device := range devices {
			n.post("/v1/resources/set", `{"ref":"lab/%s","labels":{"os":%q}}`, device, os)
		}
	}
	random := rand.New(rand.NewPCG(1, 2))
	var jobs []*labJob
	for ago, number := 7*day, 4000; ago >= 0; ago -= step {
		n.moveTo(ago)
		n.actAsPeople(ago)
		jobs = slices.DeleteFunc(jobs, func(j *labJob) bool {
			if j.ref == "" {
				j.ref = j.granted()
				return false
			}
			j.left -= step
			switch {
			case j.left > 0:
				return false
			case j.ref == "lab/pixel-3" && ago < day:
				j.finish("adb: device offline")
			case random.IntN(45) == 0:
				j.finish("exit status 1")
			default:
				j.finish("")
			}
			return true
		})
		percent := 5
		if isWorkTime := ago%day > 10*time.Hour && ago%day <= 20*time.Hour; isWorkTime {
			percent = 68
		}
		if random.IntN(100) < percent {
			number++
			os := []string{"android", "android", "android", "android", "ios"}[random.IntN(5)]
			fields := fmt.Sprintf(`,"reason":"PR %d","where":["os=%s"]`, number, os)
			j := n.start("lab", fmt.Sprint("ci-", number), fields)
			j.ref = j.granted()
			jobs = append(jobs, &labJob{j, time.Duration(5+random.IntN(12)) * step})
		}
	}
}

func (n *pastNode) actAsPeople(ago time.Duration) {
	switch ago {
	case 7 * day:
		n.post("/v1/locks/acquire", `{"ref":"lab/ipad","persistent":true,"run_id":"anna","reason":"a demo"}`)
	case 5*day + 12*time.Hour:
		n.post("/v1/locks/release", `{"ref":"lab/ipad","run_id":"anna"}`)
	case 5 * day:
		n.post("/v1/freezes/set", `{"ref":"lab/galaxy-2","id":"repair","reason":"the screen is dead"}`)
	case 4 * day:
		n.post("/v1/freezes/remove", `{"ref":"lab/galaxy-2","id":"repair"}`)
	case 2 * day:
		n.post("/v1/freezes/set", `{"ref":"lab","id":"network","reason":"a new switch"}`)
	case 2*day - 5*time.Hour:
		n.post("/v1/freezes/remove", `{"ref":"lab","id":"network"}`)
	}
}

func TestABusyWeekShowsWhichDevicesAreShort(t *testing.T) {
	n, b := newPastNode(t, 8*day), newBrowser(t)
	n.withBusyWeek()
	b.open(n.url + "/#view=resources&group=lab")
	b.follow("#list", "Timeline")
	b.sees(lane("lab/watch"), "^watch 0 % in use – typical wait$")
	b.look("timeline-day")
	b.follow("#timeline nav", "Week")
	b.sees("#timeline .tiles", `mean of 9 names .* [5-7]\d\d granted`)
	b.sees(lane("lab/pixel-3"), "^pixel-3 failing")
	b.sees("#timeline .queue", `^Waiting: up to \d\d$`)
	b.look("timeline-week")
	b.focusLane("lab/pixel-3")
	run(b, chromedp.KeyEvent(kb.ArrowLeft, withShift))
	b.sees("#span", "failed: adb: device offline")
	b.showsLaneAndDetails()
	b.look("timeline-span")
	b.follow("#span", "Show this hour")
	b.sees("#timeline .tiles", ` \d\d? granted`)
	b.look("timeline-hour")

	b.show("view=timeline&of=lab&range=week&search=os=android")
	b.sees("#timeline .tiles", `mean of 5 names \d+ (min|h) typical wait`)
	b.show("view=timeline&of=lab&range=week&search=os=ios")
	b.sees("#timeline .tiles", `mean of 3 names 0 s typical wait`)

	b.show("view=timeline&of=lab&range=hour")
	n.start("lab", "first", `,"where":["os=watchos"]`)
	n.start("lab", "second", `,"where":["os=watchos"]`)
	b.focusLane("lab")
	b.press(kb.End)
	b.sees("#span", "^Wait on lab .* ongoing Run second")
}
