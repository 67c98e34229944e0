package wire

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"lockd/api"
)

// The node of a link never responds to ignoredPath.
const ignoredPath, answeredPath = "/v1/keys/ignored", "/v1/keys/answered"

// A link is a transport's first connection to a node, with a relay that sees how it closes.
type link struct {
	*Transport
	node string
	// ignored gets an item for each request that the node ignores.
	ignored chan struct{}
	// isMute drops everything from the node. Unread input would turn any close into a reset.
	isMute atomic.Bool
	// closed gets nil after an orderly close.
	closed chan error
}

func newLink(t *testing.T, hasTLS, plainHTTP bool) *link {
	l := &link{ignored: make(chan struct{}, 2), closed: make(chan error, 1)}
	streams := streamHandler(func(r api.StreamRequest) []api.StreamMessage {
		if r.Path == ignoredPath {
			l.ignored <- struct{}{}
		}
		if r.Path == ignoredPath || r.Cancel {
			return nil
		}
		return []api.StreamMessage{{ID: r.ID, Status: http.StatusOK}}
	})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == ignoredPath {
			l.ignored <- struct{}{}
			<-r.Context().Done()
		}
		streams(w, r)
	}))
	t.Cleanup(server.Close)
	relay, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = relay.Close() })
	config := Config{Token: func() (string, error) { return "", nil }, PlainHTTP: plainHTTP}
	if hasTLS {
		server.StartTLS()
		config.TLS = server.Client().Transport.(*http.Transport).TLSClientConfig
		l.node = "https://" + relay.Addr().String()
	} else {
		server.Start()
		l.node = "http://" + relay.Addr().String()
	}
	go func() { l.closed <- l.relay(relay, server.Listener.Addr().String()) }()
	l.Transport = New(config)
	t.Cleanup(l.Close)
	for !plainHTTP && l.stream(t.Context(), l.node) == nil {
	}
	return l
}

func (l *link) relay(listener net.Listener, target string) error {
	near, err := listener.Accept()
	if err != nil {
		return err
	}
	defer near.Close()
	far, err := net.Dial("tcp", target)
	if err != nil {
		return err
	}
	defer far.Close()
	go func() { _, _ = io.Copy(mutable{near, &l.isMute}, far) }() // until far is closed
	_, err = io.Copy(bestEffort{far}, near)
	return err
}

type mutable struct {
	io.Writer
	isMute *atomic.Bool
}

func (w mutable) Write(b []byte) (int, error) {
	if w.isMute.Load() {
		return len(b), nil
	}
	return w.Writer.Write(b)
}

// bestEffort hides the errors of the node's side of a relay.
type bestEffort struct{ io.Writer }

func (w bestEffort) Write(b []byte) (int, error) {
	_, _ = w.Writer.Write(b)
	return len(b), nil
}

func (l *link) post(ctx context.Context, path string, noLateCopy bool) error {
	_, err := l.Do(ctx, l.node, &Request{Method: http.MethodPost, Path: path, NoLateCopy: noLateCopy})
	return err
}

// abandon cancels a command when the node has received it. mutes says whether the node falls silent then.
func (l *link) abandon(t *testing.T, noLateCopy, mutes bool) {
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		<-l.ignored
		l.isMute.Store(mutes)
		cancel()
	}()
	if err := l.post(ctx, ignoredPath, noLateCopy); !errors.Is(err, context.Canceled) {
		t.Errorf("the abandoned command returned %v", err)
	}
}

func TestOnlyAConnectionWithAnUnansweredCommandIsReset(t *testing.T) {
	for name, c := range map[string]struct {
		use  func(*testing.T, *link)
		want error
	}{
		"unanswered":            {func(t *testing.T, l *link) { l.abandon(t, true, true) }, syscall.ECONNRESET},
		"unanswered with a seq": {func(t *testing.T, l *link) { l.abandon(t, false, true) }, nil},
		"answered": {func(t *testing.T, l *link) {
			if err := l.post(t.Context(), answeredPath, true); err != nil {
				t.Error(err)
			}
		}, nil},
	} {
		for route, over := range map[string]struct{ hasTLS, plainHTTP bool }{
			"ws": {false, false}, "wss": {true, false}, "http": {false, true}, "https": {true, true},
		} {
			t.Run(name+" over "+route, func(t *testing.T) {
				l := newLink(t, over.hasTLS, over.plainHTTP)
				c.use(t, l)
				l.isMute.Store(true)
				l.Close()
				if err := <-l.closed; !errors.Is(err, c.want) {
					t.Errorf("the connection closed with %v, want %v", err, c.want)
				}
			})
		}
	}
}

func TestACancelledCommandLeavesAHealthyStreamAlone(t *testing.T) {
	l := newLink(t, false, false)
	s := l.stream(t.Context(), l.node)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var other sync.WaitGroup
	other.Go(func() {
		if err := l.post(ctx, ignoredPath, false); !errors.Is(err, context.Canceled) {
			t.Errorf("another request failed: %v", err)
		}
	})
	<-l.ignored
	l.abandon(t, true, false)
	if err := l.awaitSettled(ctx); err != nil || s.ctx.Err() != nil {
		t.Fatalf("error %v, and the stream has failed with %v", err, context.Cause(s.ctx))
	}
	cancel()
	other.Wait()
	l.isMute.Store(true)
	l.Close()
	if err := <-l.closed; err != nil {
		t.Errorf("the stream closed with %v", err)
	}
}

func TestTheNextCommandWaitsUntilASilentStreamIsReset(t *testing.T) {
	t.Parallel()
	l := newLink(t, false, false)
	s := l.stream(t.Context(), l.node)
	l.abandon(t, true, true)
	_, elsewhere := serve(t, streamHandler(nil))
	command := &Request{Method: http.MethodPost, Path: "/v1/freezes/remove", NoLateCopy: true}
	if _, err := l.Do(t.Context(), elsewhere, command); err != nil {
		t.Fatal(err)
	}
	if s.ctx.Err() == nil {
		t.Fatal("the next command was sent while the abandoned one could still arrive")
	}
	if err := <-l.closed; !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the stream closed with %v", err)
	}
}
