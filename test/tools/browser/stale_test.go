package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"lockd/test/real"
)

func TestASilentNodeIsMarkedWhileTheUserClicksAndScrolls(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	for i := range 40 {
		c.acquire(fmt.Sprint("lock-", i), fmt.Sprint("ci-", i), "tests on runner", "", "")
	}
	run(b, chromedp.EmulateViewport(375, 667))
	b.open(c.link(c.Nodes[0], real.Credentials()))
	b.sees("#health, #list", "· live .*lock-39")
	c.Nodes[0].Signal(syscall.SIGSTOP)
	defer c.Nodes[0].Signal(syscall.SIGCONT)
	clicks := b.evaluate(`setInterval(() => (location.hash = "ref=lock-" + Date.now()), 500)`)
	b.sees("#banner", "^This node does not answer. What you see is from")
	b.sees("#health", "not live$")
	b.evaluate("clearInterval(" + clicks + ")")

	b.show("")
	b.sees("#list", "lock-39")
	b.evaluate("scrollTo(0, 1500)")
	if top := b.evaluate(`[scrollY, document.getElementById("banner").getBoundingClientRect().top]`); top != "1500,0" {
		t.Errorf("the window and the banner are at %s", top)
	}
	b.screenshot("stale-phone")
	b.follow("#views", "Jobs")
	b.sees("#list", "^Loading")
	c.Nodes[0].Signal(syscall.SIGCONT)
	b.sees("#health", "· live$")
}

func TestTheViewsAreMarkedUntilTheyShowTheResultOfAnAction(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	var slow sync.RWMutex
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/resources" {
			slow.RLock()
			defer slow.RUnlock()
		}
		n.handler.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
	b.open(proxy.URL + "/#view=resources")
	b.clickOn("Borrow")
	b.sees("dialog", "^Borrow lab/pixel")
	slow.Lock()
	resume := sync.OnceFunc(slow.Unlock)
	defer resume()
	b.click("#action-confirm")
	b.sees("#health, .updating #list tbody", "updating lab/pixel free")
	resume()
	b.sees("#health", "live$")
	b.lacks("#list tbody", "free")
}

func TestTimesFollowTheClustersClock(t *testing.T) {
	for _, wrongBy := range []time.Duration{2 * time.Hour, -30 * time.Hour} {
		n, b := newPastNode(t, 20*time.Minute), newBrowser(t)
		n.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
		n.post("/v1/resources/set", `{"ref":"jobs/backup","expect":"1h"}`)
		n.start("jobs/backup", "cron", "").finish("")
		n.post("/v1/locks/acquire", `{"ref":"lab/pixel","run_id":"anna","persistent":true,"hold_for":"1h"}`)
		n.post("/v1/keys/acquire", `{"key":"lost","run_id":"r","ttl":"24h"}`)
		n.breakHold("key", "lost")
		n.moveTo(-30 * time.Second)
		call(b, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: fmt.Sprintf(`{
			const Right = Date, now = () => Right.now() + %d;
			Date = class extends Right {
				constructor(...given) { super(...(given.length > 0 ? given : [now()])); }
				static now = now;
			};
		}`, wrongBy.Milliseconds())})
		b.open(n.url + "/#view=resources")
		b.sees("#list tbody", "lab/pixel")
		b.lacks("#list tbody", "0 s left| h .*left") // not even for a moment
		b.sees("#list tbody", "39 min left")
		b.show("view=jobs")
		b.sees("#list tbody", `20 min ago \d+:.* in 39 min`)
		b.show("")
		b.sees("#attention, #recent", "Lost in the last hour lost broken .* 20 min ago")
		b.show("ref=lab/pixel")
		b.clickOn("Change expiry …")
		b.sees("dialog", "Ends in 39 min")
		b.close()
	}
}
