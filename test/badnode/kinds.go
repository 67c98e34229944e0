package badnode

import (
	"bytes"
	"context"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
)

// Kind is one way to be of no use.
type Kind struct {
	Name string
	// Start runs the server until the test ends, and returns its URL. good is the URL of a
	// node, for servers that stand before one.
	Start func(t testing.TB, good string) string
}

// Kinds returns all kinds.
func Kinds() []Kind {
	return append([]Kind{
		{"refuses connections", func(t testing.TB, _ string) string { return "http://" + unusedAddress(t) }},
		{"never answers", raw(func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })},
		{"resets", raw(func(c net.Conn) { _ = c.(*net.TCPConn).SetLinger(0) })},
		{"garbage", raw(func(c net.Conn) { _, _ = io.WriteString(c, "SSH-2.0-OpenSSH_9.9\r\n") })},
		{"one byte a second", raw(drip)},
		{"empty 200", Says(http.StatusOK, "", "")},
		{"{}", Says(http.StatusOK, "application/json", "{}")},
		{"captive portal", Says(http.StatusOK, "text/html", "<h1>Welcome to our hotel</h1>")},
		{"redirect", func(t testing.TB, _ string) string {
			return serve(t, http.RedirectHandler("https://login.test/", http.StatusFound))
		}},
		{"forbidden", Says(http.StatusForbidden, "text/html", "<h1>403 Forbidden</h1>")},
		{"bad gateway", Says(http.StatusBadGateway, "text/html", "<h1>502 Bad Gateway</h1>")},
		{"unknown name", func(testing.TB, string) string { return "http://lockd.invalid:7410" }},
		{"expired certificate", func(t testing.TB, good string) string {
			return StartTLS(t, good, time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))
		}},
		{"unknown authority", func(t testing.TB, _ string) string { return startTLS(t, http.NotFoundHandler(), nil) }},
		{"no TLS", func(t testing.TB, good string) string { return strings.Replace(good, "http:", "https:", 1) }},
	}, beforeNode()...)
}

// beforeNode returns the kinds that pass some requests on to a good node.
func beforeNode() []Kind {
	return []Kind{
		{"answers only probes", Proxy(func(next http.Handler, w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/livez" {
				hang(r)
			}
			next.ServeHTTP(w, r)
		})},
		{"login page", Proxy(func(next http.Handler, w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/livez" {
				next.ServeHTTP(w, r)
				return
			}
			_, _ = io.WriteString(w, "<h1>Who are you?</h1>")
		})},
		{"lost answers", LosesAnswers(math.MaxInt32)},
		{"WebSocket never accepted", Proxy(func(next http.Handler, w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Upgrade") != "" {
				hang(r)
			}
			next.ServeHTTP(w, r)
		})},
		{"WebSocket without messages", func(t testing.TB, good string) string { return BadWebSocket(t, good, 0, 0, nil) }},
		{"WebSocket that falls silent", func(t testing.TB, good string) string { return BadWebSocket(t, good, 4, 0, nil) }},
		{"late WebSocket", func(t testing.TB, good string) string { return BadWebSocket(t, good, math.MaxInt, 3*time.Second, nil) }},
	}
}

// LosesAnswers returns a kind that passes every request on, but answers the first POSTs itself, as
// a proxy does whose time is over.
func LosesAnswers(count int32) func(testing.TB, string) string {
	return func(t testing.TB, good string) string {
		var lost atomic.Int32
		return Proxy(func(next http.Handler, w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost && lost.Add(1) <= count {
				next.ServeHTTP(httptest.NewRecorder(), r)
				http.Error(w, "<h1>504</h1>", http.StatusGatewayTimeout)
				return
			}
			next.ServeHTTP(w, r)
		})(t, good)
	}
}

// SlowDisks returns a proxy without WebSockets that calls wait before it passes on a command. It
// drops the command if its client has gone by then. Reads and keepalives pass at once.
func SlowDisks(wait func(command *http.Request)) func(testing.TB, string) string {
	return Proxy(func(next http.Handler, w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Upgrade")
		if r.Method != http.MethodGet && !strings.HasSuffix(r.URL.Path, "/keepalive") {
			body, _ := io.ReadAll(r.Body) // the node refuses a part
			r.Body = io.NopCloser(bytes.NewReader(body))
			wait(r)
		}
		if r.Context().Err() == nil {
			next.ServeHTTP(w, r)
		}
	})
}

// hang returns when the client has gone. A server notices that only after it has read the body.
func hang(r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// BadWebSocket starts a proxy that delivers only the first messages of a node over each
// WebSocket, each after delay, and answers pings itself. Other requests pass. opened counts the
// WebSockets, unless it is nil.
func BadWebSocket(t testing.TB, good string, delivered int, delay time.Duration, opened *atomic.Int32) string {
	return Proxy(func(next http.Handler, w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") == "" {
			next.ServeHTTP(w, r)
			return
		}
		if opened != nil {
			opened.Add(1)
		}
		node, answer, err := websocket.Dial(r.Context(), good+r.URL.Path, nil)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer node.CloseNow()
		for _, name := range []string{api.HeaderNode, api.HeaderLeader} {
			w.Header().Set(name, answer.Header.Get(name))
		}
		client, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		defer client.CloseNow()
		go relay(r.Context(), node, client, delivered, delay)
		relay(r.Context(), client, node, math.MaxInt, 0)
	})(t, good)
}

// relay passes on the first messages, each after delay, and drops the others.
func relay(ctx context.Context, from, to *websocket.Conn, passed int, delay time.Duration) {
	for n := 0; ; n++ {
		kind, message, err := from.Read(ctx)
		select {
		case <-time.After(delay):
		case <-ctx.Done():
		}
		if err == nil && n < passed {
			err = to.Write(ctx, kind, message)
		}
		if err != nil {
			return
		}
	}
}

func unusedAddress(t testing.TB) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// drip sends an answer that takes minutes.
func drip(c net.Conn) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for _, b := range []byte("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 17\r\n\r\n{\"status\":\"live\"}") {
		if _, err := c.Write([]byte{b}); err != nil {
			return
		}
		<-ticker.C
	}
}

// raw returns a kind that treats each connection with handle and closes it then.
func raw(handle func(net.Conn)) func(testing.TB, string) string {
	return func(t testing.TB, _ string) string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		go func() {
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				go func() {
					defer c.Close()
					handle(c)
				}()
			}
		}()
		return "http://" + l.Addr().String()
	}
}

func serve(t testing.TB, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// Says returns a kind that gives the same answer to every request.
func Says(status int, contentType, body string) func(testing.TB, string) string {
	return func(t testing.TB, _ string) string {
		return serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}))
	}
}

// Proxy returns a kind that decides about each request to a good node.
func Proxy(decide func(next http.Handler, w http.ResponseWriter, r *http.Request)) func(testing.TB, string) string {
	return func(t testing.TB, good string) string {
		node, err := url.Parse(good)
		if err != nil {
			t.Fatal(err)
		}
		next := httputil.NewSingleHostReverseProxy(node)
		return serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { decide(next, w, r) }))
	}
}

// Redirects returns the URL of a proxy that sends its callers to the good node, as from http to https.
func Redirects(t testing.TB, good string) string {
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, good+r.URL.RequestURI(), http.StatusMovedPermanently)
	}))
}

// FollowsRedirect returns the URL of a proxy that does to each request what following Redirects does: the good
// node gets a GET without a body.
func FollowsRedirect(t testing.TB, good string) string {
	return Proxy(func(next http.Handler, w http.ResponseWriter, r *http.Request) {
		r.Method, r.Body, r.ContentLength = http.MethodGet, http.NoBody, 0
		next.ServeHTTP(w, r)
	})(t, good)
}
