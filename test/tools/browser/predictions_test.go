package browser

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// lacks fails if the text matches a regular expression now.
func (b *tab) lacks(css, pattern string) {
	b.t.Helper()
	if text := b.text(css); regexp.MustCompile(pattern).MatchString(text) {
		b.t.Errorf("%s shows %s: %s", css, pattern, text)
	}
}

// reads opens a dialog of the lock ref, waits for a pattern, and cancels it.
func (b *tab) reads(ref, label, pattern, wrong string) {
	b.t.Helper()
	b.show("ref=" + ref)
	b.sees("#lock", "^"+ref+" Close .*In a terminal")
	b.clickOn(label)
	b.sees("dialog", pattern)
	b.lacks("dialog", wrong)
	b.look("dialog-" + regexp.MustCompile(`\W`).ReplaceAllString(ref, "-"))
	b.click("#action-cancel")
}

func TestADialogSaysWhatIsInTheWayAndPredictsNoGrant(t *testing.T) {
	const prediction = "Next|New work can|starts at once|can then run|also waits for others"
	n, b := newPastNode(t, 0), newBrowser(t)
	b.open(n.url)
	n.start("prod/db", "migration", "")
	n.start("prod/cron", "done", `,"min_hold":"1h"`).finish("")
	n.post("/v1/freezes/set", `{"ref":"prod","reason":"INC-7"}`)
	n.start("prod/db", "deploy", "")
	n.start("prod/cron", "again", "")
	b.reads("prod/db", "Break …", "Waiting ci on runner-3 ▲ waits for the freeze of prod", prediction)
	b.reads("prod/cron", "Unblock …", "waits for the freeze of prod", prediction)

	for _, run := range []string{"a", "b", "c"} {
		n.start("slots", run, `,"limit":2`)
	}
	b.reads("slots", "Break …", "Waiting ci on runner-3 wants one of 2 slots", prediction+"|behind")

	n.start("m/a", "holder", "")
	n.start("m", "tree", `,"scope":"tree"`)
	n.post("/v1/freezes/set", `{"ref":"m/c","reason":"audit"}`)
	b.reads("m/c", "Unfreeze …", "Waiting ci on runner-3 for the tree m .*behind holder at m/a", prediction)
}

func TestADialogNamesWhatAWaiterWaitsForElsewhere(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	b.open(n.url)
	queue := func(run, fields string) {
		n.post("/v1/locks/acquire", `{"run_id":%q,"ttl":"1h","wait":"1h","poll":"0s",%s}`, run, fields)
	}
	n.start("slots", "a", `,"limit":2`)
	n.start("slots", "b", `,"limit":2`)
	n.start("other", "c", "")
	queue("both", `"limit":2,"refs":[{"ref":"slots"},{"ref":"other"}]`)
	b.reads("slots", "Break …", "wants one of 2 slots · behind c at other", "Next")

	n.start("t/db", "db", "")
	n.post("/v1/freezes/set", `{"ref":"t/mail","reason":"audit"}`)
	n.start("t", "tree", `,"scope":"tree"`)
	b.reads("t/db", "Break …", "for the tree t ▲ waits for the freeze of t/mail", "Next")

	n.start("cron", "done", `,"min_hold":"1h"`).finish("")
	n.start("two", "holder", "")
	queue("pair", `"refs":[{"ref":"two"},{"ref":"cron"}]`)
	b.reads("two", "Break …", "waits for what is blocked: cron", "Next")
	b.clickOn("Break …")
	b.sees("dialog", "Break this hold of two")
	n.post("/v1/freezes/set", `{"ref":"two","reason":"late"}`)
	b.sees("dialog", "waits for the freeze of two")
}

func TestAWaiterLinksTheLockThatBlocksIt(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.start("m/a", "holder", "")
	n.start("m", "tree", `,"scope":"tree"`)
	b.open(n.url + "/#ref=m")
	b.sees(`#lock [data-key^="request"]`, "behind holder at m/a")
	b.follow(`#lock [data-key^="request"]`, "m/a")
	b.sees("#lock", "^m/a Close .* Run holder")
}

// losing returns the address of a proxy. After lose, it answers one request that the node has served with an error.
func (n *pastNode) losing() (url string, lose func()) {
	var loses atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || !loses.Swap(false) {
			n.handler.ServeHTTP(w, r)
			return
		}
		n.handler.ServeHTTP(httptest.NewRecorder(), r)
		http.Error(w, "upstream timed out", http.StatusGatewayTimeout)
	}))
	n.t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
	return proxy.URL, func() { loses.Store(true) }
}

func TestARetryAfterALostResponseNeverSaysThatNothingHappened(t *testing.T) {
	n := newPastNode(t, 0)
	url, lose := n.losing()
	b := newBrowser(t)
	b.open(url)
	n.start("job", "holder", "")
	n.start("queue", "holder2", "")
	n.start("queue", "waiter", "")
	n.start("cron", "done", `,"min_hold":"1h"`).finish("")
	n.post("/v1/locks/acquire", `{"ref":"own","run_id":"r","persistent":true}`)
	n.post("/v1/freezes/set", `{"ref":"frozen","reason":"audit"}`)
	for _, c := range [][3]string{
		{"job", "Break …", "it hangs"}, {"queue", "Take it out of the queue …", "obsolete"},
		{"cron", "Unblock …", "again"}, {"own", "Release …", ""}, {"frozen", "Unfreeze …", ""},
	} {
		b.show("ref=" + c[0])
		b.sees("#lock", "^"+c[0]+" Close .*In a terminal")
		b.clickOn(c[1])
		b.sees("dialog", c[0])
		b.press(c[2])
		lose()
		b.click("#action-confirm")
		b.sees("#action-error", "It may have worked")
		b.click("#action-confirm")
		b.sees("#action-error", "^Your first try may have worked")
		b.lacks("dialog", "Nothing was changed")
		b.press(kb.Escape)
	}
}

func TestARetryWithOtherValuesIsRefused(t *testing.T) {
	n := newPastNode(t, 0)
	url, lose := n.losing()
	b := newBrowser(t)
	n.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	b.open(url + "/#view=resources")
	b.clickOn("Borrow")
	b.sees("dialog", "Borrow lab/pixel")
	lose()
	for _, try := range [][2]string{
		{"1h", "It may have worked"}, {"4h", "other values, so it was not sent"}, {"1h", "^$"},
	} {
		b.evaluate(`document.getElementById("action-end").value = "` + try[0] + `"`)
		b.click("#action-confirm")
		b.sees("#action-error", try[1])
	}
	b.sees("#list tbody", "borrowed · (59|60) min left")
}
