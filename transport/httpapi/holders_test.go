package httpapi_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
	"lockd/transport/httpapi"
)

func (c *rawClient) post(path, body string, want int) []byte {
	c.t.Helper()
	c.send(fmt.Sprintf("POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", path, len(body), body))
	got := c.answer("POST")
	text, _ := io.ReadAll(got.Body)
	if got.StatusCode != want {
		c.t.Fatalf("%s: got %d, want %d: %s", path, got.StatusCode, want, text)
	}
	return text
}

const newSession = `{"ttl":"50s"}`

// openSession returns the path of the session's keepalives.
func (c *rawClient) openSession() string {
	c.t.Helper()
	var opened api.SessionOpened
	if err := json.Unmarshal(c.post("/v1/sessions", newSession, http.StatusCreated), &opened); err != nil {
		c.t.Fatal(err)
	}
	return "/v1/sessions/" + opened.ID + "/keepalive"
}

func TestNewcomersAreRefusedWhileHoldersStillFit(t *testing.T) {
	withConfig(t, limitConnections(16), func(t *testing.T, h *harness) {
		s := h.serve()
		first := s.connect("10.0.0.1")
		keepalive := first.openSession()
		for range 7 {
			s.connect("10.0.0.1").openSession()
		}
		newcomer := s.connect("10.0.0.1")
		refusal := string(newcomer.post("/v1/sessions", newSession, http.StatusTooManyRequests))
		if !strings.Contains(refusal, "8 for one user") || !strings.Contains(refusal, "more memory") {
			t.Errorf("want the limit and the cure: %s", refusal)
		}
		first.openSession()
		for range 4 { // as after the death of another node
			s.connect("10.0.0.1").post(keepalive, "", http.StatusOK)
		}
		s.connect("10.0.0.2").openSession()
		s.connect("10.0.0.3").openSession()
		s.connect("10.0.0.4").post("/v1/sessions", newSession, http.StatusTooManyRequests)
		time.Sleep(time.Minute)
		newcomer.openSession()
	})
}

func TestConnectionsThatNoSessionNeedsKeepNobodyOut(t *testing.T) {
	t.Run("the pool of a proxy", func(t *testing.T) {
		withConfig(t, limitConnections(16), func(_ *testing.T, h *harness) {
			s := h.serve()
			keepalive := s.connect("10.0.0.1").openSession()
			for range 10 {
				s.connect("10.0.0.1").post(keepalive, "", http.StatusOK)
			}
			s.connect("10.0.0.1").openSession()
		})
	})
	t.Run("leaked after an acquire", func(t *testing.T) {
		withConfig(t, limitConnections(16), func(_ *testing.T, h *harness) {
			s := h.serve()
			for i := range 10 {
				body := fmt.Sprintf(`{"ref":"r%d","run_id":"r","ttl":"1m"}`, i)
				s.connect("10.0.0.1").post("/v1/locks/acquire", body, http.StatusOK)
				time.Sleep(2 * time.Second)
			}
			s.connect("10.0.0.1").openSession()
		})
	})
}

func TestAFloodOfConnectionsSparesHoldersAndIsReportedWhileItLasts(t *testing.T) {
	withConfig(t, limitConnections(8), func(t *testing.T, h *harness) {
		s := h.serve()
		keepalive, holder := s.connect("10.0.0.1").openSession(), s.connect("10.0.0.1")
		holder.post(keepalive, "", http.StatusOK)
		time.Sleep(15 * time.Second)
		for second := range 3 {
			if err := h.server.ConnectionsErr(); err != nil {
				t.Errorf("after %d s: %v", second, err)
			}
			for i := range 20 {
				s.connect(fmt.Sprint("10.0.1.", i))
			}
			time.Sleep(time.Second)
		}
		holder.post(keepalive, "", http.StatusOK)
		if h.server.ConnectionsErr() == nil {
			t.Error("the shortage is not reported")
		}
		time.Sleep(time.Minute)
		for range 30 { // closing unused connections is no shortage
			s.connect("10.0.0.2").post("/nowhere", "", http.StatusNotFound)
			time.Sleep(3 * time.Second)
			if err := h.server.ConnectionsErr(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestOneClientCannotMakeAllConnectionsThoseOfHolders(t *testing.T) {
	withConfig(t, limitConnections(16), func(t *testing.T, h *harness) {
		s := h.serve()
		keepalive := s.connect("10.0.0.1").openSession()
		for range 15 {
			s.connect("10.0.0.1").post(keepalive, "", http.StatusOK)
		}
		others := []*rawClient{s.connect("10.0.0.2"), s.connect("10.0.0.2"), s.connect("10.0.0.2")}
		for _, c := range others {
			c.post("/nowhere", "", http.StatusNotFound)
		}
		others[0].openSession()
	})
}

func TestAHolderThatReconnectsAmongNewcomersGetsAsFarAsItsKeepalive(t *testing.T) {
	withConfig(t, limitConnections(32), func(t *testing.T, h *harness) {
		s := h.serve()
		keepalive, holder := s.connect("10.0.0.1").openSession(), s.connect("10.0.0.1")
		for i := range 40 { // their addresses have fewer connections than the holder's
			time.Sleep(10 * time.Millisecond)
			s.connect(fmt.Sprint("10.0.1.", i))
		}
		holder.post(keepalive, "", http.StatusOK)
		time.Sleep(3 * time.Second) // silent connections are not spared for long
		s.connect("10.0.0.2").post(keepalive, "", http.StatusOK)
	})
}

// littleMemory leaves 4 MiB for buffers, and one request and one large message for each client.
func littleMemory(c *httpapi.Config) { c.LargeConnections = 1 }

func TestWaitersCrowdOutNothingAndNothingCrowdsOutKeepalives(t *testing.T) {
	withConfig(t, littleMemory, func(t *testing.T, h *harness) {
		s := h.serve()
		holder := s.connect("10.0.0.1")
		keepalive := holder.openSession()
		s.connect("10.0.0.1").send(s.waitingAcquire(""))
		synctest.Wait()
		holder.openSession()
		s.connect("10.0.0.1").send("GET /v1/events HTTP/1.1\r\nHost: localhost\r\n\r\n")
		synctest.Wait()
		holder.post("/v1/sessions", newSession, http.StatusTooManyRequests)
		holder.post(keepalive, "", http.StatusOK)
	})
}

func TestUnfinishedHeadersTakeOnlySoMuchMemory(t *testing.T) {
	withConfig(t, littleMemory, func(t *testing.T, h *harness) {
		s := h.serve()
		const begin = "GET /livez HTTP/1.1\r\nHost: localhost\r\nCookie: "
		honest := s.connect("10.0.0.2")
		honest.send(begin + strings.Repeat("c", 20<<10))
		var greedy []*rawClient
		for range 100 {
			c := s.connect("10.0.0.1")
			_, _ = io.WriteString(c, begin+strings.Repeat("c", 104<<10)) // the node may close it
			greedy = append(greedy, c)
		}
		open := 0
		for _, c := range greedy {
			if !c.isCut() {
				open++
			}
		}
		if open < 35 || open > 41 {
			t.Errorf("%d connections of 100 KiB are open, want about 4 MiB", open)
		}
		honest.send("\r\n\r\n")
		honest.answer("GET")
	})
}

func TestALongHeaderLimitsTheConnectionsThatCouldInheritItsBuffer(t *testing.T) {
	withConfig(t, littleMemory, func(t *testing.T, h *harness) {
		s := h.serve()
		const begin = "GET /livez HTTP/1.1\r\nHost: localhost\r\n"
		var idle, unfinished []*rawClient
		for range 100 {
			first, second := s.connect("10.0.0.1"), s.connect("10.0.0.1")
			first.send(begin + "\r\n")
			second.send(begin + "\r\n" + begin)
			first.answer("GET")
			second.answer("GET")
			idle, unfinished = append(idle, first), append(unfinished, second)
		}
		honest := s.connect("10.0.0.2")
		honest.send(begin)
		synctest.Wait()
		long := s.connect("10.0.0.1")
		long.send(begin + "Cookie: " + strings.Repeat("c", 100<<10) + "\r\n\r\n")
		long.answer("GET")
		honest.send("\r\n")
		honest.answer("GET")
		if open := len(slices.DeleteFunc(unfinished, (*rawClient).isCut)); open != 39 {
			t.Errorf("%d connections with an unfinished header are open, want 4 MiB at 100 KiB each", open)
		}
		if slices.ContainsFunc(idle, (*rawClient).isCut) {
			t.Error("an idle connection was closed")
		}
	})
}

func TestOnlyALargeMessageWaitsForMemory(t *testing.T) {
	withConfig(t, littleMemory, func(t *testing.T, h *harness) {
		s := h.serve()
		stalled, other := s.openStream(), s.openStream()
		writer, err := stalled.conn.Writer(t.Context(), websocket.MessageText)
		if err != nil {
			t.Fatal(err)
		}
		padding := strings.Repeat(" ", 10_000)
		if _, err := io.WriteString(writer, padding); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		time.AfterFunc(5*time.Second, func() { _ = stalled.conn.CloseNow() })
		for _, padding := range []string{"", padding} {
			other.send(padding + `[{"id":1,"method":"GET","path":"/v1/keys/k"}]`)
			other.is(1, http.StatusOK)
			if hasWaited := time.Since(began) >= 5*time.Second; hasWaited != (padding != "") {
				t.Errorf("%d bytes: answered after %v", len(padding), time.Since(began))
			}
		}
		_ = other.conn.CloseNow()
	})
}
