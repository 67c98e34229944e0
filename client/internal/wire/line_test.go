package wire

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
)

var keepalive = Request{Method: http.MethodPost, Path: "/v1/sessions/s1/keepalive", Urgent: true}

func newLine(t *testing.T, transport *Transport, node string, beside ...*Line) *Line {
	transport.mu.Lock()
	transport.hasStreamed = true
	transport.mu.Unlock()
	line := transport.NewLine(node, beside, func(bool) {})
	t.Cleanup(func() { line.Close(false) })
	return line
}

func respondOK(request api.StreamRequest) []api.StreamMessage {
	return []api.StreamMessage{{ID: request.ID, Status: http.StatusOK, Body: []byte(`"stream"`)}}
}

func TestALineOutlastsTheTimeoutsOfOtherRequests(t *testing.T) {
	t.Parallel()
	var handshakes atomic.Int32
	handler := streamHandler(func(request api.StreamRequest) []api.StreamMessage {
		if request.Method == http.MethodPost { // pings get no response meanwhile
			<-time.After(silenceTimeout + pongTimeout + 2*heartbeatTick)
		}
		return respondOK(request)
	})
	transport, node := serve(t, func(w http.ResponseWriter, r *http.Request) {
		handshakes.Add(1)
		<-time.After(streamOpenTimeout + time.Second)
		handler(w, r)
	})
	line := newLine(t, transport, node)
	transport.stream(t.Context(), node)
	response, err := line.Do(t.Context(), keepalive, func() {})
	if err != nil || string(response.Body) != `"stream"` || handshakes.Load() != 1 {
		t.Errorf("%+v and %v after %d handshakes", response, err, handshakes.Load())
	}
}

func TestAnOvertakenLineClosesItsSilentStream(t *testing.T) {
	posts := make(chan string, 1)
	transport, node := stalledNode(t, posts)
	silent := transport.stream(t.Context(), node)
	first := transport.NewLine(node, nil, func(bool) {})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		<-posts
		if _, err := newLine(t, transport, node, first).Probe(ctx); err != nil {
			t.Error(err)
		}
	}()
	if _, err := first.Do(ctx, keepalive, func() {}); err == nil {
		t.Fatal("the node has responded")
	}
	first.Close(true)
	if next := transport.stream(t.Context(), node); silent.ctx.Err() == nil || next == silent || next == nil {
		t.Errorf("the first stream has ended with %v, and the next one is %p", silent.ctx.Err(), next)
	}
}

func TestALineGoesByHTTPBesideAHandshakeThatAProxyHasSwallowed(t *testing.T) {
	swallowed := make(chan context.Context)
	transport, node := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/stream" {
			swallowed <- r.Context()
			<-r.Context().Done()
		}
	})
	transport.hasStreamed = true
	first := transport.NewLine(node, nil, func(bool) {})
	handshake := <-swallowed
	if _, err := newLine(t, transport, node, first).Do(t.Context(), keepalive, func() {}); err != nil {
		t.Fatal(err)
	}
	first.Close(true)
	<-handshake.Done()
	if _, err := newLine(t, transport, node).Do(t.Context(), keepalive, func() {}); err != nil {
		t.Error(err)
	}
}
