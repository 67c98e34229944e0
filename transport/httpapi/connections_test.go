package httpapi_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/transport/httpapi"
)

// rawClient writes and reads the bytes of a connection itself.
type rawClient struct {
	t *testing.T
	*duplex
	answers *bufio.Reader
}

func (s *served) connect(address string) *rawClient {
	s.t.Helper()
	conn, err := s.pipes.dial(address)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	return &rawClient{s.t, conn, bufio.NewReader(conn)}
}

func (c *rawClient) send(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		c.t.Fatal(err)
	}
}

// answer reads the next answer to a request with that method.
func (c *rawClient) answer(method string) *http.Response {
	c.t.Helper()
	got, err := http.ReadResponse(c.answers, &http.Request{Method: method})
	if err != nil {
		c.t.Fatal(err)
	}
	body, err := io.ReadAll(got.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	got.Body = io.NopCloser(strings.NewReader(string(body)))
	return got
}

// isCut reports whether the server has closed the connection.
func (c *rawClient) isCut() bool {
	c.t.Helper()
	if err := c.SetDeadline(time.Now().Add(time.Millisecond)); err != nil {
		return true
	}
	_, err := c.Read(make([]byte, 1))
	return err == io.EOF || err == io.ErrClosedPipe
}

// waitingAcquire is a request for the key k, which another run holds.
func (s *served) waitingAcquire(fields string) string {
	s.t.Helper()
	s.post("/v1/keys/acquire", `{"key":"k","persistent":true,"run_id":"holder"}`).is(200)
	body := `{"key":"k","run_id":"waiter","ttl":"10s","wait":"2h"` + fields + `}`
	return "POST /v1/keys/acquire HTTP/1.1\r\nHost: localhost\r\nContent-Length: " + text(uint64(len(body))) + "\r\n\r\n" + body
}

func (s *served) waiters() int {
	s.t.Helper()
	var state api.KeyState
	s.get("/v1/keys/k").is(200).read(&state)
	return len(state.Waiters)
}

func TestAClientThatClosesItsDirectionWhileItWaitsGetsNoAnswer(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		s := h.serve()
		c := s.connect("127.0.0.1")
		c.send(s.waitingAcquire(""))
		synctest.Wait()
		if s.waiters() != 1 {
			t.Fatal("the request does not wait")
		}
		if err := c.CloseWrite(); err != nil {
			t.Fatal(err)
		}
		if answer, err := io.ReadAll(c); len(answer) != 0 || err != nil {
			t.Errorf("answer %q, %v", answer, err)
		}
	})
}

func TestTheEndOfAClientIsNoticedWhateverItHasSent(t *testing.T) {
	for name, more := range map[string]string{"nothing more": "", "a stray byte": "x", "another request": "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"} {
		t.Run(name, func(t *testing.T) {
			withNode(t, func(t *testing.T, h *harness) {
				s := h.serve()
				c := s.connect("127.0.0.1")
				c.send(s.waitingAcquire(`,"poll":"1h"`))
				time.Sleep(time.Minute)
				if s.waiters() != 1 {
					t.Fatal("the request does not wait")
				}
				go func() {
					if more != "" {
						_, _ = io.WriteString(c, more)
					}
					_ = c.Close()
				}()
				time.Sleep(30 * time.Second)
				if s.waiters() != 0 {
					t.Error("the node keeps the session of a client that is gone")
				}
			})
		})
	}
}

func TestAPipelinedRequestIsAnsweredAfterAWaitThatItEnds(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		s := h.serve()
		c := s.connect("127.0.0.1")
		c.send(s.waitingAcquire(`,"poll":"1h"`))
		go func() { _, _ = io.WriteString(c, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n") }()
		begun := time.Now()
		if first, second := c.answer("POST").StatusCode, c.answer("GET").StatusCode; first != 202 || second != 200 {
			t.Errorf("answered with %d and %d", first, second)
		}
		if took := time.Since(begun); took > 10*time.Second {
			t.Errorf("after %v", took)
		}
	})
}

func limitConnections(n int) func(*httpapi.Config) {
	return func(c *httpapi.Config) { c.MaxConnections = n }
}

func TestConnectionsOfOneAddressDoNotKeepOthersOut(t *testing.T) {
	const limit = 10
	withConfig(t, limitConnections(limit), func(t *testing.T, h *harness) {
		s := h.serve()
		honest := []*rawClient{s.connect("127.0.0.1")}
		var greedy []*rawClient
		for range 3 * limit {
			greedy = append(greedy, s.connect("127.0.0.9"))
		}
		honest = append(honest, s.connect("127.0.0.1"), s.connect("10.0.0.1"))
		for i, c := range honest {
			c.send("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
			if got := c.answer("GET"); got.StatusCode != 200 {
				t.Errorf("client %d: %d", i, got.StatusCode)
			}
		}
		open := 0
		for _, c := range greedy {
			if !c.isCut() {
				open++
			}
		}
		if open != limit-len(honest) {
			t.Errorf("%d connections of the other address are open, want %d", open, limit-len(honest))
		}
	})
}

func TestIdleConnectionsMakeRoomAndThoseThatWaitStay(t *testing.T) {
	const limit = 4
	withConfig(t, limitConnections(limit), func(t *testing.T, h *harness) {
		s := h.serve()
		waiting, idle := s.connect("127.0.0.1"), s.connect("127.0.0.1")
		waiting.send(s.waitingAcquire(`,"poll":"1h"`))
		idle.send("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n")
		idle.answer("GET")
		time.Sleep(time.Minute)
		for range limit - 1 {
			s.connect("127.0.0.1")
		}
		if !idle.isCut() {
			t.Error("the idle connection is open")
		}
		synctest.Wait()
		h.post("/v1/keys/release", `{"key":"k","run_id":"holder"}`).is(200)
		if got := waiting.answer("POST"); got.StatusCode != 200 {
			t.Errorf("the wait ended with %d", got.StatusCode)
		}
	})
}

// secure returns what a server needs for TLS with HTTP/2.
func secure(t *testing.T) *tls.Config {
	server := httptest.NewTLSServer(nil) // has a certificate
	defer server.Close()
	return &tls.Config{Certificates: server.TLS.Certificates, NextProtos: []string{"h2", "http/1.1"}}
}

func TestAnAnswerThatIsNotReadIsGivenUp(t *testing.T) {
	config := secure(t)
	for name, over := range map[string]*tls.Config{"HTTP/1.1": nil, "HTTP/2.0": config} {
		withNode(t, func(t *testing.T, h *harness) {
			s := h.serveOver(over)
			url := "http://n1/v1/openapi.yaml"
			if over != nil {
				url = "https://n1/v1/openapi.yaml"
			}
			got, err := s.client.Get(url)
			if err != nil {
				t.Fatal(err)
			}
			defer got.Body.Close()
			time.Sleep(2 * time.Minute)
			if body, err := io.ReadAll(got.Body); err == nil || got.Proto != name {
				t.Errorf("%s: the answer of %d bytes was kept", got.Proto, len(body))
			}
		})
	}
}

func TestARequestForAStreamIsRefusedWithTheHeadersThatItsProtocolAllows(t *testing.T) {
	for _, c := range []struct {
		proto, url, upgrade string
		config              *tls.Config
	}{
		{"HTTP/1.1", "http://n1/v1/stream", "websocket", nil},
		{"HTTP/2.0", "https://n1/v1/stream", "", secure(t)},
	} {
		withNode(t, func(t *testing.T, h *harness) {
			got, err := h.serveOver(c.config).client.Get(c.url)
			if err != nil {
				t.Fatal(err)
			}
			defer got.Body.Close()
			if err := h.checker.Check(got.Request, nil, got); err != nil {
				t.Error(err)
			}
			// Go's client accepts Upgrade over HTTP/2. curl and browsers reset the stream.
			if got.Proto != c.proto || got.StatusCode != 426 || got.Header.Get("Upgrade") != c.upgrade {
				t.Errorf("%s: got %s %s with %v", c.proto, got.Proto, got.Status, got.Header)
			}
		})
	}
}

func TestLongWaitsAndEventStreamsWorkOverHTTP2(t *testing.T) {
	config := secure(t)
	withNode(t, func(t *testing.T, h *harness) {
		s := h.serveOver(config)
		h.post("/v1/keys/acquire", `{"key":"k","persistent":true,"run_id":"a"}`).is(200)
		events, err := s.client.Get("https://n1/v1/events")
		if err != nil {
			t.Fatal(err)
		}
		defer events.Body.Close()
		got, err := s.client.Post("https://n1/v1/keys/acquire", api.ContentJSON, strings.NewReader(`{"key":"k","run_id":"b","ttl":"10s","wait":"2h","poll":"1h"}`))
		if err != nil {
			t.Fatal(err)
		}
		defer got.Body.Close()
		if got.StatusCode != http.StatusAccepted || got.Proto != "HTTP/2.0" {
			t.Errorf("%s %s", got.Proto, got.Status)
		}
		h.post("/v1/keys/acquire", `{"key":"late","persistent":true,"run_id":"c"}`).is(200)
		lines := bufio.NewScanner(events.Body)
		for !strings.Contains(lines.Text(), `"run_id":"c"`) {
			if !lines.Scan() {
				t.Fatalf("the event stream ended: %v", lines.Err())
			}
		}
	})
}

func TestAMessageThatDoesNotEndIsGivenUp(t *testing.T) {
	withStream(t, func(t *testing.T, _ *harness, k *streamClient) {
		time.Sleep(time.Hour) // a client may be silent between messages
		writer, err := k.conn.Writer(t.Context(), websocket.MessageText)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(writer, "["+strings.Repeat(" ", 10_000)); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, _, err := k.conn.Read(ctx); err == nil || ctx.Err() != nil {
			t.Errorf("the stream is open after a minute: %v", err)
		}
	})
}

func TestRequestsAsProxiesSendThem(t *testing.T) {
	const body = `{"key":"k","run_id":"r","ttl":"1m"}`
	withNode(t, func(t *testing.T, h *harness) {
		s := h.serve()
		for name, c := range map[string]struct {
			request string
			status  int
			closes  bool
		}{
			"HTTP/1.0 without Host":        {"GET /livez HTTP/1.0\r\n\r\n", 200, true},
			"HTTP/1.0 with a body":         {"POST /v1/keys/acquire HTTP/1.0\r\nHost: 10.0.0.1\r\nConnection: close\r\nContent-Length: 35\r\n\r\n" + body, 200, true},
			"HTTP/1.0 with a long body":    {"GET /v1/openapi.yaml HTTP/1.0\r\n\r\n", 200, true},
			"Connection: close":            {"GET /livez HTTP/1.1\r\nHost: n1\r\nConnection: close\r\n\r\n", 200, true},
			"a chunked body":               {"POST /v1/keys/acquire HTTP/1.1\r\nHost: n1\r\nTransfer-Encoding: chunked\r\n\r\n23\r\n" + body + "\r\n0\r\n\r\n", 200, false},
			"the URL as request target":    {"GET http://n1:7410/livez HTTP/1.1\r\nHost: n1:7410\r\n\r\n", 200, false},
			"HEAD":                         {"HEAD /v1/openapi.yaml HTTP/1.1\r\nHost: n1\r\n\r\n", 200, false},
			"a token of 21 KB":             {"GET /livez HTTP/1.1\r\nHost: n1\r\nAuthorization: Bearer " + strings.Repeat("t", 21_000) + "\r\n\r\n", 200, false},
			"a decoded slash in a run":     {"GET /v1/runs?run_id=team/42 HTTP/1.1\r\nHost: n1\r\n\r\n", 200, false},
			"the release of such a run":    {"DELETE /v1/runs?run_id=team/42 HTTP/1.1\r\nHost: n1\r\n\r\n", 200, false},
			"no run":                       {"GET /v1/runs HTTP/1.1\r\nHost: n1\r\n\r\n", 400, false},
			"a name that nobody told it":   {"GET /v1/keys HTTP/1.1\r\nHost: n2.test\r\n\r\n", 403, false},
			"the name of nginx's upstream": {"GET /v1/keys HTTP/1.0\r\nHost: lockd_nodes\r\n\r\n", 200, true},
			"a health check's own name":    {"GET /readyz HTTP/1.1\r\nHost: backend\r\n\r\n", 200, false},
			"a token of 100 KB":            {"GET /livez HTTP/1.1\r\nHost: n1\r\nAuthorization: Bearer " + strings.Repeat("t", 100_000) + "\r\n\r\n", 431, false},
		} {
			client := s.connect("127.0.0.1")
			go func() { _, _ = io.WriteString(client, c.request) }()
			method, _, _ := strings.Cut(c.request, " ")
			got := client.answer(method)
			if got.StatusCode != c.status || got.Close != c.closes || got.ContentLength <= 0 {
				t.Errorf("%s: %s, %d bytes, closes %v", name, got.Status, got.ContentLength, got.Close)
			}
		}
	})
}
