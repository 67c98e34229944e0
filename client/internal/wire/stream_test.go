package wire

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"lockd/api"
)

// queuedPath gets the status 202 from stalledNode.
const queuedPath = "/v1/keys/queued"

// stalledNode answers all but POSTs over a stream, and everything by HTTP. It passes the path of
// each POST of the stream to posts.
func stalledNode(t *testing.T, posts chan<- string) (*Transport, string) {
	return streamNode(t, func(request api.StreamRequest) []api.StreamMessage {
		status := http.StatusOK
		switch {
		case request.Method == http.MethodPost:
			posts <- request.Path
			return nil
		case request.Cancel:
			return nil
		case request.Path == queuedPath:
			status = http.StatusAccepted
		}
		return []api.StreamMessage{{ID: request.ID, Status: status, Body: request.Body}}
	})
}

// streamNode returns a transport with an open stream to a node that responds with what respond returns.
func streamNode(t *testing.T, respond func(api.StreamRequest) []api.StreamMessage) (*Transport, string) {
	transport, node := serve(t, streamHandler(respond))
	for transport.stream(t.Context(), node) == nil {
	}
	return transport, node
}

func streamHandler(respond func(api.StreamRequest) []api.StreamMessage) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderNode, "n1")
		if r.URL.Path != "/v1/stream" {
			return
		}
		conn, err := websocket.Accept(w, r, nil)
		for err == nil {
			var message []byte
			_, message, err = conn.Read(r.Context())
			requests, _ := api.UnmarshalStreamRequests(message) // none after an error
			for _, request := range requests {
				if messages := respond(request); messages != nil {
					answer, _ := api.Marshal(messages)
					err = conn.Write(r.Context(), websocket.MessageText, answer)
				}
			}
		}
	}
}

// serve returns a new transport and the URL of a server with that handler.
func serve(t *testing.T, handler http.HandlerFunc) (*Transport, string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	transport := New(Config{Token: func() (string, error) { return "", nil }})
	t.Cleanup(transport.Close)
	return transport, server.URL
}

func TestOnlyAnUnavailableNodeIsAskedForAStreamAgainAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		node       string
		status     int
		handshakes int32
	}{
		"a node that starts":           {"n1", http.StatusServiceUnavailable, 2},
		"a node with too many streams": {"n1", http.StatusTooManyRequests, 1},
		"a proxy that strips upgrades": {"n1", http.StatusUpgradeRequired, 1},
		"a proxy that refuses them":    {"", http.StatusServiceUnavailable, 1},
	} {
		var handshakes atomic.Int32
		transport, node := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			handshakes.Add(1)
			w.Header().Set(api.HeaderNode, c.node)
			w.WriteHeader(c.status)
		})
		for range 2 {
			transport.stream(t.Context(), node)
			transport.background.Wait()
		}
		if got := handshakes.Load(); got != c.handshakes {
			t.Errorf("%s: %d handshakes, want %d", name, got, c.handshakes)
		}
	}
}

func TestTheNextMessageOfAStreamLeavesAResponseAlone(t *testing.T) {
	transport, node := stalledNode(t, nil)
	bodies := []string{`"first"`, `"other"`, ""}
	var responses []*Response
	for _, body := range bodies {
		r := &Request{Method: http.MethodGet, Path: "/v1/keys"}
		r.Body = append(r.Body, body...)
		response, err := transport.Do(t.Context(), node, r)
		if err != nil {
			t.Fatal(err)
		}
		responses = append(responses, response)
	}
	for i, want := range bodies {
		if got := string(responses[i].Body); got != want {
			t.Errorf("response %d is %q, want %q", i, got, want)
		}
	}
}

func TestACommandStaysOnAStreamThatAnswersProbes(t *testing.T) {
	transport, node := stalledNode(t, make(chan string, 1))
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	command := &Request{Method: http.MethodPost, Path: "/v1/keys/acquire", Silence: 2500 * time.Millisecond}
	if _, err := transport.Do(ctx, node, command); ctx.Err() == nil {
		t.Errorf("the command ended before its context: %v", err)
	}
}

func TestAKeepaliveOvertakesTheCommandsOfACongestedStream(t *testing.T) {
	posts := make(chan string, 2)
	transport, node := stalledNode(t, posts)
	var pending sync.WaitGroup
	defer pending.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	pending.Go(func() {
		path := "/v1/keys/" + strings.Repeat("k", maxBytesAhead)
		_, _ = transport.Do(ctx, node, &Request{Method: http.MethodPost, Path: path}) // ends with ctx
	})
	<-posts
	if _, err := transport.Do(ctx, node, new(keepalive)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-posts:
	case <-ctx.Done():
		t.Error("the stream got no copy, so it would not report the losses of the session")
	}
}

// Each "lockctl run" asks this, and a second TLS handshake would delay its job.
func TestAQuestionForAPermissionTakesTheStream(t *testing.T) {
	transport, node := stalledNode(t, nil)
	const echo = `"only the stream returns this"`
	r := &Request{Method: http.MethodGet, Path: "/v1/can?verb=read&key=a", Body: []byte(echo)}
	response, err := transport.Do(t.Context(), node, r)
	if err != nil || string(response.Body) != echo {
		t.Errorf("%+v, %v", response, err)
	}
}

func TestAProbeOfAnOpenStreamNeedsAnAnswer(t *testing.T) {
	posts := make(chan string) // the node stands still at the first POST
	transport, node := stalledNode(t, posts)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := transport.Do(ctx, node, &Request{Method: http.MethodPost, Path: "/v1/keys/acquire"}); err == nil {
		t.Fatal("the node has answered")
	}
	ctx, cancel = context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := transport.Probe(ctx, node, false); err == nil {
		t.Error("a node that stands still passes the probe")
	}
	<-posts
}

func TestAStreamThatFallsSilentDuringARequestIsReplacedByAStream(t *testing.T) {
	t.Parallel()
	posts := make(chan string) // the node stands still at the first POST
	transport, node := stalledNode(t, posts)
	s := transport.stream(t.Context(), node)
	s.mu.Lock()
	s.lastHeard = time.Now().Add(100 * time.Millisecond) // the response to an earlier request
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), pongTimeout+500*time.Millisecond)
	defer cancel()
	if _, err := s.do(ctx, &Request{Method: http.MethodPost, Path: "/v1/keys/acquire"}); err == nil {
		t.Fatal("the node has answered")
	}
	if s.late.Load() || s.ctx.Err() == nil {
		t.Errorf("late: %v, ended: %v; want it closed, and no turn to HTTP", s.late.Load(), s.ctx.Err())
	}
	<-posts
}

func TestAProbeLearnsOfALeaderThatWasElectedAfterTheStreamOpened(t *testing.T) {
	var leader atomic.Pointer[api.Leader]
	transport, node := streamNode(t, func(request api.StreamRequest) (messages []api.StreamMessage) {
		if leader.Load() != nil {
			messages = append(messages, api.StreamMessage{Leader: leader.Load()})
		}
		// Even a refusal is a sign of life.
		return append(messages, api.StreamMessage{ID: request.ID, Status: http.StatusForbidden})
	})
	leader.Store(&api.Leader{ClientURL: "http://n2", Term: 2})
	response, err := transport.Probe(t.Context(), node, true)
	if err != nil || response.Status != http.StatusOK || response.Leader != "http://n2" {
		t.Errorf("%+v, %v", response, err)
	}
}

func TestAStreamReportsThatARequestIsQueued(t *testing.T) {
	transport, node := stalledNode(t, nil)
	for path, want := range map[string]bool{queuedPath: true, "/v1/keys": false} {
		waits := false
		r := &Request{Method: http.MethodGet, Path: path, Poll: time.Millisecond, OnWait: func() { waits = true }}
		if _, err := transport.Do(t.Context(), node, r); err != nil || waits != want {
			t.Errorf("%s: waits: %v, error: %v", path, waits, err)
		}
	}
}

func TestALineWaitsForTheStream(t *testing.T) {
	var isRefused atomic.Bool
	transport, node := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/stream" {
			<-time.After(2 * streamPatience)
			isRefused.Store(true)
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
	transport.hasStreamed = true
	line := transport.NewLine(node, nil, func(bool) {})
	defer line.Close(false)
	if _, err := line.Probe(t.Context()); err != nil || !isRefused.Load() {
		t.Errorf("the probe has overtaken the stream, or failed: %v", err)
	}
}

func TestAStreamOpensAtANodeThatIsSlowAtEverything(t *testing.T) {
	handler := streamHandler(func(request api.StreamRequest) []api.StreamMessage {
		<-time.After(silenceTimeout * 11 / 10)
		return []api.StreamMessage{{ID: request.ID, Status: http.StatusOK}}
	})
	transport, node := serve(t, func(w http.ResponseWriter, r *http.Request) {
		<-time.After(silenceTimeout)
		handler(w, r)
	})
	transport.stream(t.Context(), node)
	if <-transport.streams[node].opening.done; transport.stream(t.Context(), node) == nil {
		t.Error("the stream was given up")
	}
}

func TestTheEndOfAPollDoesNotNameTheLeaderOfItsBeginning(t *testing.T) {
	transport, node := streamNode(t, func(request api.StreamRequest) []api.StreamMessage {
		if request.Path != queuedPath {
			return []api.StreamMessage{{ID: request.ID, Status: http.StatusOK}}
		}
		return []api.StreamMessage{
			{Leader: &api.Leader{ClientURL: "http://former"}}, {ID: request.ID, Status: http.StatusAccepted},
			{Leader: &api.Leader{ClientURL: "http://present"}},
		}
	})
	response, err := transport.Do(t.Context(), node, &Request{Method: http.MethodPost, Path: queuedPath})
	if err != nil || response.Leader == "http://former" {
		t.Errorf("%+v, %v", response, err)
	}
}

func TestAStreamIsPingedEachSecondOnlyWhileARequestIsPending(t *testing.T) {
	t.Parallel()
	posts := make(chan string, 1)
	transport, node := stalledNode(t, posts)
	s := transport.stream(t.Context(), node)
	isPingedAfter := func(silence time.Duration) bool {
		heard := time.Now().Add(-silence)
		s.mu.Lock()
		s.lastHeard = heard
		if len(s.pending) == 0 {
			s.heartbeat.Reset(0) // it was set for the true time
		}
		s.mu.Unlock()
		time.Sleep(3 * heartbeatTick)
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.lastHeard != heard
	}
	if !isPingedAfter(restTimeout - heartbeatTick) {
		t.Error("a stream at rest was never pinged")
	}
	if isPingedAfter(silenceTimeout) {
		t.Error("a stream at rest was pinged early")
	}
	if _, _, err := s.enqueue(&Request{Method: http.MethodPost, Path: "/v1/keys/acquire"}); err != nil {
		t.Fatal(err)
	}
	if !isPingedAfter(silenceTimeout) {
		t.Error("a stream with a pending request was not pinged")
	}
}
