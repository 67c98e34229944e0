package browser

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"lockd/test/real"
)

var withShift = chromedp.KeyModifiers(kb.ModifierShift)

// figures selects the names of the lanes and the figures beside them.
const figures = ".lanes .lane > :not(.track)"

func lane(name string) string { return fmt.Sprintf(".lanes [data-key=%q]", name) }

// follow waits for the link with that label within css, and clicks it.
func (b *tab) follow(css, label string) {
	b.t.Helper()
	click := fmt.Sprintf(`[...document.querySelectorAll(%q)].find(e => e.innerText === %q)?.
		dispatchEvent(new MouseEvent("click"))`, css+" a", label)
	real.Await(b.t, patience, "the link "+label, func() bool { return b.evaluate(click) == "true" })
}

// focusLane presses Tab until the lane has the focus.
func (b *tab) focusLane(name string) {
	b.t.Helper()
	real.Await(b.t, patience, "the focus on "+name, func() bool {
		b.press(kb.Tab)
		return b.evaluate(fmt.Sprintf("document.activeElement.matches(%q)", lane(name)+" .track")) == "true"
	})
}

// tap touches an element at a fraction of its width.
func (b *tab) tap(css string, fraction float64) {
	b.t.Helper()
	at := run(b, chromedp.Evaluate[[]float64](fmt.Sprintf(`{
		const element = document.querySelector(%q);
		element.scrollIntoView({block: "nearest"});
		const box = element.getBoundingClientRect();
		[box.x + %f * box.width, box.y + box.height / 2] }`, css, fraction)))
	finger := []*input.TouchPoint{{X: at[0], Y: at[1]}}
	call(b, input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: "touchStart", TouchPoints: finger})
	call(b, input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: "touchEnd", TouchPoints: finger[:0]})
}

// showsLaneAndDetails fails if the details of a span leave the window or cover its lane.
func (b *tab) showsLaneAndDetails() {
	b.t.Helper()
	b.isOnFirstScreen("#span")
	if b.evaluate(`document.querySelector(".lane.open").getBoundingClientRect().bottom >
		document.querySelector("#span").getBoundingClientRect().top`) != "false" {
		b.t.Error("the details cover the lane")
	}
}

// requests counts the requests of the page whose address contains part.
func (b *tab) requests(part string) int {
	b.t.Helper()
	count, _ := strconv.Atoi(b.evaluate(
		fmt.Sprintf(`performance.getEntriesByType("resource").filter(e => e.name.includes(%q)).length`, part)))
	return count
}

// newIncident returns a node with 20 hours of history. Three deploys have held prod/api for 4 hours, two readers have
// overlapped on prod/db for 6 hours in all, and prod is frozen.
func newIncident(t *testing.T) *pastNode {
	n := newPastNode(t, 20*time.Hour)
	n.post("/v1/resources/set", `{"ref":"prod/spare"}`)
	n.moveTo(18 * time.Hour)
	first := n.start("prod/db", "read-1", `,"mode":"shared"`)
	n.moveTo(16 * time.Hour)
	second := n.start("prod/db", "read-2", `,"mode":"shared"`)
	n.moveTo(14 * time.Hour)
	first.finish("")
	n.moveTo(12 * time.Hour)
	second.finish("")
	var deploys []*job
	for _, version := range []string{"v1", "<b>v2</b>", "v3", "v4"} {
		deploys = append(deploys, n.start("prod/api", fmt.Sprint("deploy-", len(deploys)), `,"reason":"`+version+`"`))
	}
	n.moveTo(11 * time.Hour)
	deploys[0].finish("")
	n.moveTo(9 * time.Hour)
	deploys[1].finish("the migration broke")
	n.moveTo(8 * time.Hour)
	deploys[3].cancel()
	deploys[2].finish("")
	n.moveTo(4 * time.Hour)
	n.post("/v1/freezes/set", `{"ref":"prod","id":"f","reason":"INC-7"}`)
	n.moveTo(0)
	return n
}

func TestTheTimelineCountsOnlyKnownTimeAndStaysUpToDate(t *testing.T) {
	n, b := newIncident(t), newBrowser(t)
	b.open(n.url + "/#ref=prod")
	b.sees("#lock", "Timeline")
	if b.requests("web/timeline") > 0 {
		t.Error("the timeline's code was loaded before it was opened")
	}
	b.follow("#lock", "Timeline")
	b.sees(figures, "api 20 % in use 60 min typical wait db 30 % in use 0 s typical wait spare 0 % in use")
	b.sees("#timeline .notice", "^Incomplete before .* only the time since.$")
	b.sees("#timeline .tiles, .queue",
		"^17 % in use mean of 3 .* 5 granted 1 left the queue 1 failed Waiting: up to 3$")
	b.sees(lane("prod/api")+" .track", "^<b>v2</b>$") // only its bar is wide enough for a caption
	b.look("timeline-incomplete")
	shapes := b.evaluate(fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => {
		const box = e.getBoundingClientRect(), track = e.closest(".track").getBoundingClientRect();
		const hoursAgo = x => Math.round(24 * (track.right - x) / track.width);
		return [e.classList, hoursAgo(box.left), hoursAgo(box.right)].join(" ");
	})`, lane("prod/api")+" .drawing [class]:not(.grid, .caption)"))
	if want := "unknown 24 20,frozen 4 0,job 12 8,wait 12 8,failure 9 9"; shapes != want {
		t.Errorf("the lane shows %s, want %s", shapes, want)
	}

	n.post("/v1/freezes/remove", `{"ref":"prod","id":"f"}`)
	for i := range 2 {
		j := n.start("prod/new", fmt.Sprint("new-", i), `,"keep_on_failure":"1h"`)
		b.sees("#timeline .tiles", fmt.Sprint(6+i, " granted .* ", 1+i, " failed"))
		j.finish("exit status 1")
		b.sees("#timeline .tiles", fmt.Sprint(6+i, " granted .* ", 2+i, " failed"))
		n.post("/v1/locks/release", `{"ref":"prod/new","run_id":%q,"success":true}`, j.run)
	}
	b.follow(".lanes", "api")
	b.sees(figures, "^prod – in use – typical wait prod/api 20 % in use 60 min typical wait$")
	b.follow("#timeline nav", "Earlier")
	b.sees("#timeline", "this range has no figures. No hold, wait or freeze that you may read is known in this day.$")
}

func TestASpanIsChosenByKeyboardAndByTouch(t *testing.T) {
	n, b := newIncident(t), newBrowser(t)
	b.open(n.url + "/#view=timeline&of=prod")
	b.focusLane("prod/api")
	const failed = "^Job on prod/api .* ci on runner-3 Reason <b>v2</b> .* waited 60 min · held 2 h .* migration broke"
	for _, step := range [][2]string{
		{kb.Home, "Reason v1 .* succeeded"}, {kb.ArrowDown, "^Job on prod/db .* shared .* read-2"},
		{kb.ArrowUp + kb.Home + kb.ArrowRight, failed}, {kb.End, "^Freeze on prod and all below .* INC-7 .* ongoing"},
		{kb.ArrowLeft, "^Wait .* v4 .* waited 4 h Result left the queue"}, {kb.Escape, "^$"},
	} {
		b.press(step[0])
		b.sees("#span", step[1])
	}
	run(b, chromedp.KeyEvent(kb.ArrowLeft, withShift))
	b.sees("#span", failed)
	if spoken := b.evaluate("document.activeElement.ariaValueText"); !strings.Contains(spoken, "migration broke") {
		t.Errorf("a screen reader says %q", spoken)
	}
	b.press(kb.Enter)
	b.sees(":focus", "^Show this hour$")
	b.press(kb.Enter)
	b.sees(figures, "^api 100 % in use 3 h typical wait spare 0 %")
	b.sees(lane("prod/api")+":focus-within", "^api")
	b.press(kb.Escape)

	run(b, chromedp.EmulateViewport(375, 667, chromedp.EmulateTouch, chromedp.EmulateMobile))
	b.show("view=timeline&of=prod")
	b.sees(figures, "api 20 %")
	b.tap(lane("prod/api")+" .track", 15.2/24) // beside the cross, on the next job
	b.sees("#span", failed)
	b.showsLaneAndDetails()
	b.screenshot("timeline-touch")
	b.tap("#span .actions button", 0.5)
	b.sees("#span", "Reason v1")
}

func TestTheTimelineFollowsTheRulesAndNeedsNoLeader(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("prod/api", "a", "runner", "deploy", "")
	c.acquire("secret/db", "b", "runner", "deploy", "")
	c.post("/v1/keys/acquire", `{"key":"a/key","persistent":true,"run_id":"c"}`)
	anna := c.post("/v1/users", `{"name":"anna","allow":["read prod","read key:*"]}`)
	b.open(c.link(c.Nodes[0], string(anna)))
	b.follow("#views", "Timeline")
	b.sees(".lanes .lane > :first-child", "^prod/api$")
	b.show("view=timeline&of=a%00b&range=x&until=y&skip=z")
	b.sees("#timeline > p", "is a bad name")
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	b.sees("#banner", "knows no leader")
	b.show("key=a/key")
	b.follow("#lock", "Timeline")
	b.sees("#timeline h2, .lanes .lane > :first-child", "^The key a/key a/key$")
}

// cycle holds the 50 names from tree/first on for a minute.
func (n *pastNode) cycle(tree string, first int, ago time.Duration) {
	refs := make([]string, 50)
	for i := range refs {
		refs[i] = fmt.Sprintf(`{"ref":"%s/%d"}`, tree, first+i)
	}
	n.moveTo(ago)
	n.post("/v1/locks/acquire", `{"refs":[%s],"run_id":"r","ttl":"1h"}`, strings.Join(refs, ","))
	n.moveTo(ago - time.Minute)
	n.post("/v1/locks/release", `{"refs":[%s],"run_id":"r"}`, strings.Join(refs, ","))
}

func TestALargeTreeIsReadOnceAndAHugeOneInPart(t *testing.T) {
	n, b := newPastNode(t, 8*day), newBrowser(t)
	for i := range 280 {
		n.cycle("ci", i%2*50, 7*day-time.Duration(i+1)*30*time.Minute)
	}
	for i := range 600 {
		n.cycle("orders", i*50, 20*time.Hour-time.Duration(i)*time.Minute)
	}
	n.moveTo(0)
	b.open(n.url + "/#view=timeline&of=ci&range=week")
	b.sees("#timeline .notice, #timeline .tiles", "^1 % in use mean of 100 names .* 280 granted")
	b.look("timeline-large")
	pages := b.requests("after=")
	n.start("ci/0", "late", "").finish("exit status 1")
	b.sees("#timeline .tiles", "281 granted 1 failed")
	if again := b.requests("after=") - pages; pages == 0 || again > 0 {
		t.Errorf("the first read took %d further pages, and an update %d", pages, again)
	}

	b.show("view=timeline&of=orders")
	b.sees("#timeline .notice", "^Incomplete before .* too much to show at once")
	b.sees("#timeline .pages", "^1 to 120 of 20,000 lanes")
	b.follow("#timeline .pages", "Next")
	b.sees("#timeline .pages", "^121 to 240 of 20,000 lanes")
	b.show("view=timeline&search=ci")
	b.follow("#timeline .notice", "Open the tree ci")
	b.sees("#timeline h2, #timeline .notice, .lanes li:first-child a", "^All › ci 0$")
}

func TestALargeTreeIsOneLaneThatOpensOnAClick(t *testing.T) {
	n, b := newPastNode(t, day), newBrowser(t)
	n.cycle("orders", 0, 20*time.Hour)
	n.cycle("orders", 50, 15*time.Hour)
	n.cycle("prod/carts", 0, 10*time.Hour)
	for i := range 30 {
		n.start(fmt.Sprint("invoice-", i), "billing", "").finish("")
	}
	n.post("/v1/resources/set", `{"ref":"orders/export","expect":"1h"}`)
	n.start("prod/api", "deploy", "")
	n.moveTo(0)
	const names = ".lanes .lane > :first-child"
	const all = "^▸ invoice-… 30 names ▸ orders 101 names overdue prod/api ▸ prod/carts 50 names$"
	b.open(n.url + "/#view=timeline")
	b.sees(names, all)
	b.look("timeline-folded")
	b.click(lane("orders") + " .track")
	b.sees(names, "^0 1 2 .* 99 export overdue$")
	b.follow("#timeline h2", "All")
	b.sees(names, all)
	b.focusLane("invoice-…")
	b.press(kb.Enter)
	b.sees(names, "^invoice-0 .* invoice-29$")
}
