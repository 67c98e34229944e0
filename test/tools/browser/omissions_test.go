package browser

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"lockd/api"
)

func TestANameThatMayNotBeReadIsNotQuiet(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.acquire("secret/db", "b", "runner", "deploy", "")
	b.signIn(c, "anna", "read prod", "")
	for _, view := range []string{
		"timeline&of=secret/db", "timeline&of=secret", "resources&group=secret", "jobs&group=secret",
	} {
		b.show("view=" + view)
		b.sees("#list", "You may not read secret.* a rule such as read secret")
		b.lacks("#list", "No hold, wait or freeze")
	}
	b.look("may-not-read")
}

func TestTheTimelineCountsAJobOnATreeAbove(t *testing.T) {
	n, b := newPastNode(t, time.Hour), newBrowser(t)
	n.start("stage/shop", "shop", "").finish("")
	n.start("stage", "own", "").finish("only stage itself")
	n.start("stage", "tree", `,"scope":"tree"`).finish("exit 1")
	n.moveTo(0)
	b.open(n.url)
	for _, filter := range []string{"search=stage/shop", "of=stage/shop", "of=stage&search=shop"} {
		b.show("view=cluster")
		b.show("view=timeline&" + filter)
		b.sees("#timeline .tiles", " 2 granted 1 failed$")
	}
}

// lose leaves a hold of ref in the list of losses.
func (n *pastNode) lose(ref string) {
	j := n.start(ref, "hung", "")
	var state api.LockState
	_ = api.Unmarshal(n.send("GET", "/v1/locks/"+ref, "").Body.Bytes(), &state) // or it has no holder
	n.post("/v1/locks/break", `{"ref":%q,"token":%d,"reason":"it hangs"}`, ref, state.Holders[0].Token)
	j.cancel()
}

func TestUrgentItemsStayAndACutListCounts(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.start("db", "ci", `,"keep_on_failure":"4h"`).finish("disk full")
	n.post("/v1/freezes/set", `{"ref":"prod","reason":"INC-7"}`)
	n.post("/v1/locks/acquire", `{"ref":"stage","scope":"tree","run_id":"wide","persistent":true}`)
	for i := range 60 {
		n.post("/v1/freezes/set", `{"ref":"lab/%d","reason":"broken"}`, i)
		n.post("/v1/locks/acquire", `{"ref":"team/%d","scope":"tree","run_id":"r","persistent":true}`, i)
	}
	for i := range 12 {
		n.lose(fmt.Sprint("lost-", i))
	}
	b.open(n.url)
	b.sees("#attention", "Frozen prod INC-7 .* and 56 more Kept after a failure db disk full .* "+
		"Tree locks stage and all below .* and 56 more Lost in the last hour .* and 7 more List all$")
	b.sees("#recent", "and 7 more")
	b.look("many-urgent")
	b.follow("#attention", "and 56 more")
	b.sees("#attention", "Frozen prod .* and 11 more, which a search finds")
}

func TestFiltersFindWhatThePageAndLockctlShow(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.post("/v1/resources/set",
		`{"ref":"lab/dev-10","labels":{"os":"android","ports":"usb hdmi","model":"Galaxy S24"}}`)
	n.post("/v1/resources/set", `{"ref":"lab/dev-2","labels":{"os":"android","hw":"iPhone15,2","note":"a,b=c"}}`)
	b.open(n.url)
	for _, c := range [][2]string{
		{"", "lab/dev-2 lab/dev-10"}, {"os=android,ports~=usb", "lab/dev-10"}, {"hw=iPhone15,2", "lab/dev-2"},
		{"model=Galaxy S24", "lab/dev-10"}, {"note=a,,b=c", "lab/dev-2"}, {"os=android model=Galaxy S24", "lab/dev-10"},
		{"dev-2 os=android, model!=Galaxy S24", "lab/dev-2"}, {"os=", "lab/dev-2 lab/dev-10"}, {"os=ios", ""},
	} {
		b.show("view=resources&search=" + url.QueryEscape(c[0]))
		b.sees("#list .name", "^"+c[1]+"$")
	}
	b.sees("#list", "^With os=ios No device")
	b.show("view=resources&search=" + url.QueryEscape("ports~=usb hdmi"))
	b.sees("#health, #list", "· live .*a condition for each word")

	n.lose("lost")
	n.start("job-10", "r1", "")
	n.start("job-2", "r2", "")
	b.show("order=tree&search=CI+on+runner")
	b.sees("#list .name, #recent .name", "^job-2 job-10 lost$")
	b.show("search=job-2")
	b.sees("#list .name", "^job-2$")
	b.follow("#views", "Lost")
	b.sees("#list .name", "^lost$")
}

func TestAllFailingDevicesCanBeListedAndSayWhatClearsThem(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"lab/well"}`)
	for i := range 12 {
		ref := fmt.Sprint("lab/dev-", i)
		n.post("/v1/resources/set", `{"ref":%q}`, ref)
		for range 3 {
			n.start(ref, "ci", "").finish("offline")
		}
	}
	n.start("lab/dev-0", "kept", `,"keep_on_failure":"1h"`).finish("offline")
	b.open(n.url)
	b.follow("#attention", "and 7 more")
	b.sees("#list .name", `^(lab/dev-\d+ ?){12}$`)
	b.confirm("Release", "“Keeps failing” stay until a job on it succeeds")
	b.sees("#list tbody", "^lab/dev-0 free ▲ failing .* until a job on it succeeds")
	b.look("failing")
}

func TestADeviceOffersOnlyActionsThatWork(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	long := "lab/" + strings.Repeat("w", 40)
	for _, ref := range []string{"lab/kept", long, "other/pixel"} {
		c.post("/v1/resources/set", `{"ref":%q}`, ref)
	}
	c.acquire("lab/kept", "ci", "tests on runner", "", `,"keep_on_failure":"4h"`)
	c.fail("lab/kept", "ci", "offline")
	row := func(ref string) string { return fmt.Sprintf("#list tr[data-key=%q]", ref) }
	signIn := func(name, rule string) {
		credentials := c.post("/v1/users", `{"name":%q,"allow":["read *",%q]}`, name, rule)
		b.open(c.Nodes[0].URL + "/livez")
		b.open(c.link(c.Nodes[0], string(credentials)) + "&view=resources")
	}

	signIn("dev", "lock lab")
	b.sees(row(long)+" button", "^Borrow Take out of service$")
	b.sees(row("other/pixel")+" button, "+row("lab/kept")+" button", "^$")
	b.sees(row("lab/kept"), "for longer, have it released or frozen")
	b.look("long-name")
	run(b, chromedp.EmulateViewport(375, 667))
	const fit = `[...document.querySelectorAll("#list button")].
		every(e => e.getBoundingClientRect().right <= innerWidth)`
	if b.evaluate(fit) != "true" {
		t.Error("a button has left the screen")
	}
	b.confirm("Borrow", "Borrow lab/w")
	b.sees(row(long)+" button", "^Release Take out of service$")
	b.confirm("Take out of service", "Your hold loses its expiry")
	b.sees(row(long), "out of service .* Release$")
	b.show("ref=lab")
	b.clickOn("Take a tree lock …")
	b.sees("dialog", "Held without a job: lab/kept .* Have that released first")

	signIn("anna", "break lab")
	b.sees(row("lab/kept")+" button", "^Release Freeze$")
	b.sees(row("other/pixel")+" button", "^$")
}
