package browser

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
)

// delaying returns the address of a proxy that holds up each command until the test sends it a verdict. With true the
// command goes on to the node, and with false it is refused.
func (n *pastNode) delaying() (url string, verdicts chan<- bool) {
	waiting := make(chan bool)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			n.handler.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		if <-waiting { // even if the browser has given up
			response := n.send(r.Method, r.URL.Path, string(body))
			w.WriteHeader(response.Code)
			_, _ = response.Body.WriteTo(w)
			return
		}
		http.Error(w, `{"code":"overloaded","detail":"the node is busy"}`, http.StatusTooManyRequests)
	}))
	n.t.Cleanup(func() { close(waiting); proxy.CloseClientConnections(); proxy.Close() })
	return proxy.URL, waiting
}

func TestAnActionThatWasSentShowsItsResultHoweverTheUserLeaves(t *testing.T) {
	n := newPastNode(t, 0)
	url, verdicts := n.delaying()
	b := newBrowser(t)
	b.open(url)
	for way, leave := range map[string]func(){
		"cancel": func() { b.click("#action-cancel") },
		"escape": func() { b.press(kb.Escape + kb.Escape + kb.Escape) },
		"back":   func() { b.evaluate("history.back()") },
	} {
		for _, works := range []bool{true, false} {
			ref := fmt.Sprint(way, "/", works)
			n.start(ref, fmt.Sprint(way, "-", works), "")
			b.show("ref=other")
			b.show("ref=" + ref)
			b.sees("#lock", "^"+ref+" Close .*In a terminal")
			b.clickOn("Break …")
			b.sees("dialog", "Break this hold of "+ref)
			b.press("it hangs\r")
			b.sees("dialog", "Sent. Waiting for the result")
			leave()
			b.sees("dialog", "It was already sent, and cannot be cancelled")
			b.screenshot("sent-waiting")
			verdicts <- works
			if works {
				b.sees("dialog", "and has worked. The hold of "+way+"-true was broken. Close$")
				b.look("sent-result")
			} else {
				b.sees("dialog", "The node is busy. Cancel Break$")
			}
			b.click("#action-cancel")
			b.sees("dialog", "^$")
		}
	}
}

func TestASlowRequestAndItsRepeatInAnotherDialogAreOne(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	url, verdicts := n.delaying()
	n.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	n.start("lab/pixel", "ci", "")
	b.open(url + "/#view=resources")
	for _, state := range []string{"It may have worked", "Sent. Waiting"} {
		b.press(kb.Escape)
		b.sees("dialog", "^$")
		b.clickOn("Borrow")
		b.sees("dialog", "^Borrow lab/pixel")
		b.click("#action-confirm")
		b.sees("dialog", state)
	}
	verdicts <- true
	verdicts <- true
	b.sees("#lock", "Waiting: ")
	b.sees("#health", "live$")
	b.lacks("#lock", "Waiting: 2")
}

func TestBackClosesADialogThatHasSentNothing(t *testing.T) {
	n, b := newPastNode(t, 0), newBrowser(t)
	n.start("a", "first", "")
	n.start("b", "second", "")
	b.open(n.url + "/#ref=a")
	b.show("ref=b")
	b.sees("#lock", "Run second")
	b.clickOn("Break …")
	b.sees("dialog", "Break this hold of b")
	b.evaluate("history.back()")
	b.sees("#lock", "Run first")
	b.sees("dialog", "^$")
}

func TestTheNewExpiryOfAFreezeCanBeSentAgain(t *testing.T) {
	n := newPastNode(t, 3*time.Hour)
	url, lose := n.losing()
	b := newBrowser(t)
	b.open(url)
	for _, c := range []struct{ ref, end, meanwhile, error, ends string }{
		{"a", "4h", "", "^$", "Ends in [34] h"}, {"b", "", "", "^$", "Ends when it is removed"},
		{"c", "4h", "72h", "This freeze has changed", "Ends in [23] days"},
	} {
		const freeze = `{"ref":%q,"id":"f","reason":"audit","for":%q}`
		n.post("/v1/freezes/set", freeze, c.ref, "1h")
		b.show("ref=" + c.ref)
		b.sees("#lock", "^"+c.ref+" Close .*In a terminal")
		b.clickOn("Change expiry …")
		b.sees("dialog", "this freeze of "+c.ref)
		b.evaluate(`document.getElementById("action-end").value = "` + c.end + `"`)
		lose()
		b.click("#action-confirm")
		b.sees("dialog", "It may have worked. You can try again. Close Change it$")
		if c.meanwhile != "" {
			n.post("/v1/freezes/set", freeze, c.ref, c.meanwhile)
		}
		b.click("#action-confirm")
		b.sees("#action-error", c.error)
		b.sees("#lock", c.ends)
	}
}

func TestARowShowsTheOwnRequestAndOffersNoSecond(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	for i := range 60 { // the list's queue shows fewer
		c.acquire("lab/pixel", fmt.Sprint("ci-", i), "tests on runner", "", "")
	}
	b.open(c.link(c.Nodes[0], c.user("anna", "lock lab")) + "&view=resources")
	for _, action := range [][2]string{{"Borrow", "borrowed"}, {"Take out of service", "out of service"}} {
		b.sees("#list tbody", "Borrow Take out of service$")
		b.clickOn(action[0])
		b.sees("dialog", "lab/pixel")
		b.click("#action-confirm")
		b.sees("#lock", "Waiting: 60")
		b.lacks("#lock button", "Borrow|Take out")
		b.follow("#lock", "Close")
		b.sees("#list tbody", `your request waits · `+action[1]+` · for \d+ s Stop waiting$`)
		b.look("own-request")

		b.show("")
		b.clickOn("Take a tree lock")
		b.sees("dialog", "^Take a tree lock")
		b.press("lab/pixel" + kb.Tab + "again\r")
		b.sees("#action-error", "^It was not sent, because you already wait for this name.$")
		b.show("view=resources")
		b.sees("dialog", "^$")

		b.clickOn("Stop waiting")
		b.sees("dialog", "Stop waiting for lab/pixel")
		b.click("#action-confirm")
		b.sees(".tiles", "59 waiting")
	}
}
