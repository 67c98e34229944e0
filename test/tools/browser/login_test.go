package browser

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"lockd/api"
	"lockd/test/real"
)

// toNodes does not check certificates, and adds no token.
var toNodes = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}

// A balancer sends each request to the next node, and keeps the header of the last one that had a cookie.
type balancer struct {
	*httptest.Server
	mu   sync.Mutex
	last http.Header
}

func (c *cluster) newBalancer() *balancer {
	var turn atomic.Int32
	l := new(balancer)
	l.Server = httptest.NewServer(&httputil.ReverseProxy{Transport: toNodes, Rewrite: func(r *httputil.ProxyRequest) {
		node, _ := url.Parse(c.Nodes[int(turn.Add(1))%len(c.Nodes)].URL)
		r.SetURL(node)
		r.Out.Host = r.In.Host
		l.mu.Lock()
		defer l.mu.Unlock()
		if r.In.Header.Get("Cookie") != "" {
			l.last = r.In.Header.Clone()
		}
	}})
	c.t.Cleanup(func() { l.CloseClientConnections(); l.Listener.Close(); toNodes.CloseIdleConnections() })
	return l
}

// replay returns the status of a request with those fields of the browser's last header.
func (l *balancer) replay(t *testing.T, n *real.Node, fields ...string) int {
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, n.URL+"/v1/locks", nil)
	l.mu.Lock()
	for _, field := range fields {
		request.Header.Set(field, l.last.Get(field))
	}
	l.mu.Unlock()
	response, err := toNodes.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

func TestASignInWorksAtEveryNodeUntilItsSignOut(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	l := c.newBalancer()
	b.open(l.URL)
	b.sees("body", "^lockd Sign in")
	b.press(strings.TrimSpace(c.user("anna", "read *")) + "\r")
	b.sees("#user", "^anna")
	b.sees("#health", "live")
	for _, n := range c.Nodes {
		alone, both := l.replay(t, n, "Cookie"), l.replay(t, n, "Cookie", api.HeaderPageKey)
		if alone != 401 || both != 200 {
			t.Errorf("the cookie alone gets %d, and with its key %d", alone, both)
		}
	}
	b.click("#user button")
	b.sees("body", "^lockd Sign in")
	c.Nodes[2].Stop()
	c.StartAll()
	for _, n := range c.Nodes {
		c.Await(patience, "a refusal", func() bool { return l.replay(t, n, "Cookie", api.HeaderPageKey) == 401 })
	}
}

func TestSignInsAtTwoPortsOfAHostAreIndependent(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	annasLink := c.link(c.Nodes[0], c.user("anna", "read *"))
	b.open(annasLink)
	b.sees("#user", "^anna")
	b.open(c.link(c.Nodes[1], c.user("ben", "read *")))
	b.sees("#user", "^ben")
	b.open(annasLink)
	b.sees("#banner", "^That sign-in link has not worked.* You are still signed in as anna.$")
	b.sees("#user", "^anna")
	b.sees("#login", "^$")
	b.look("dead-link")
	b.follow("#views", "Jobs")
	b.sees("#banner", "^$")
}

func TestASecondTabFollowsASignOutAndASignIn(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	b.open(c.link(c.Nodes[0], c.user("anna", "read *")))
	b.sees("#user", "^anna")
	second := b.another()
	second.open(b.evaluate("location.origin"))
	second.sees("#user", "^anna")
	b.toFront()
	b.click("#user button")
	b.sees("body", "^lockd Sign in")
	second.toFront()
	second.sees("#login-error", "^This browser is signed out.$")
	b.toFront()
	b.open(c.link(c.Nodes[0], c.user("ben", "read *")))
	b.sees("#user", "^ben")
	second.toFront()
	second.sees("#user", "^ben")
}

func TestASignOutNeedsNoNode(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	b.open(c.link(c.Nodes[0], c.user("anna", "read *")))
	b.sees("#user", "^anna")
	c.Nodes[0].Signal(syscall.SIGSTOP)
	b.click("#user button")
	b.sees("#login", "This browser is signed out")
	c.Nodes[0].Kill()
	c.StartAll()
	run(b, chromedp.Reload())
	b.sees("body", "^lockd Sign in")
}
