package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"lockd/api"
)

// New returns a transport. It connects to nothing yet.
func New(config Config) *Transport {
	t := &Transport{
		config:    config,
		hosts:     hosts{dialer: newDialer(), onLanes: config.OnLanes},
		streams:   make(map[string]*streamSlot),
		routes:    make(map[string]*route),
		pools:     make(map[pool]*http.Client),
		unsettled: make(map[chan struct{}]struct{}),
	}
	t.token.Store(new(cachedToken))
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	t.hosts.resolver = &resolver{
		ctx: t.ctx, latest: make(map[string]*lookup),
		lookUp: t.hosts.dialer.Resolver.LookupNetIP, lookUpPatiently: newNetResolver(lookupTimeout).LookupNetIP,
	}
	return t
}

// A pool is a set of connections. A reserved one lets a keepalive do without a new connection while waiting
// requests use up all others, or all file descriptors. Streams are opened in it, too.
type pool struct {
	lane     int
	reserved bool
}

// SetTLS replaces Config.TLS for new connections. Streams and requests in progress go on.
func (t *Transport) SetTLS(config *tls.Config) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closeIdleConnections()
	clear(t.pools)
	t.config.TLS = config
}

// closeIdleConnections makes the next HTTP requests connect anew. The caller must hold t.mu.
func (t *Transport) closeIdleConnections() {
	for _, client := range t.pools {
		client.CloseIdleConnections()
	}
}

func (t *Transport) httpClient(node string, reserved bool) *http.Client {
	if t.config.BeforeHTTP != nil {
		t.config.BeforeHTTP()
	}
	_, lane := splitLane(node)
	p := pool{lane, reserved}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.pools[p] == nil {
		t.pools[p] = t.newHTTPClient(p)
	}
	return t.pools[p]
}

func (t *Transport) newHTTPClient(p pool) *http.Client {
	handshakeLimit := handshakeTimeout
	if p.reserved {
		handshakeLimit = reservedHandshakeTimeout
	}
	dial := t.config.DialContext
	if dial == nil {
		dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			return t.hosts.dial(ctx, network, address, p.lane)
		}
	}
	// With HTTP/2, a long poll could delay other requests on the same connection.
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	return &http.Client{
		Transport: &http.Transport{
			Proxy:                  proxyFor,
			OnProxyConnectResponse: checkTunnel,
			DialContext:            withHooks(withSockets(dial)),
			TLSClientConfig:        t.config.TLS,
			TLSHandshakeTimeout:    handshakeLimit,
			Protocols:              protocols,
			MaxIdleConnsPerHost:    maxIdleConns,
			IdleConnTimeout:        idleTimeout,
			DisableCompression:     true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

func (t *Transport) doHTTP(ctx context.Context, node string, r *Request) (*Response, error) {
	response, body, err := t.openHTTP(ctx, node, r)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	response.Body, err = io.ReadAll(io.LimitReader(body, maxResponseBytes+1))
	if err == nil && len(response.Body) > maxResponseBytes {
		err = fmt.Errorf("the response is longer than %d bytes", maxResponseBytes)
	}
	if err != nil {
		return nil, &SendError{Err: err}
	}
	return response, nil
}

func (t *Transport) openHTTP(ctx context.Context, node string, r *Request) (*Response, io.ReadCloser, error) {
	var connected, wasReused atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(info httptrace.GotConnInfo) {
			connected.Store(true)
			wasReused.Store(info.Reused)
		},
	})
	if r.NoLateCopy {
		ctx = resetUntilResponse(ctx)
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, httpURL(node)+r.Path, bytes.NewReader(r.Body))
	if err != nil {
		return nil, nil, &SendError{Err: err, NotSent: true, Permanent: true}
	}
	request.Header = t.header(t.readToken())
	if len(r.Body) > 0 {
		request.Header.Set("Content-Type", api.ContentJSON)
	}
	if r.ClientID != "" {
		request.Header.Set(api.HeaderClientID, r.ClientID)
	}
	if r.LastEventID != "" {
		request.Header.Set("Last-Event-ID", r.LastEventID)
	}
	pool := t.httpClient(node, r.Urgent || r.Reserved)
	response, err := pool.Do(request)
	if refused, ok := errors.AsType[*tunnelError](err); ok {
		return &Response{Status: refused.status, Proxy: proxyOf(request)}, http.NoBody, nil
	}
	if err != nil {
		if wasReused.Load() && ctxError(ctx) == context.DeadlineExceeded {
			pool.CloseIdleConnections() // they may be silent, too
		}
		return nil, nil, &SendError{Err: explain(err, request), NotSent: !connected.Load(), Permanent: isPermanent(err)}
	}
	answer := readHeader(response.StatusCode, response.Header)
	answer.Proxy = proxyOf(request)
	return answer, response.Body, nil
}

// header returns what every request says about the client.
func (t *Transport) header(token string) http.Header {
	h := http.Header{"User-Agent": {t.config.UserAgent}}
	if token != "" {
		h.Set("Authorization", "Bearer "+token)
	}
	return h
}

func readHeader(status int, h http.Header) *Response {
	r := &Response{
		Status: status, Node: h.Get(api.HeaderNode), Leader: h.Get(api.HeaderLeader),
		Server: h.Get("Server"), Location: h.Get("Location"),
		RequestID: h.Get(api.HeaderRequestID), RetryAfter: retryAfter(h.Get("Retry-After"), time.Now()),
	}
	if ms, err := strconv.ParseInt(h.Get(api.HeaderStaleness), 10, 64); err == nil {
		r.Staleness = time.Duration(ms) * time.Millisecond
	}
	return r
}

// retryAfter reads both forms of the header (RFC 9110, section 10.2.3).
func retryAfter(value string, now time.Time) time.Duration {
	value = strings.TrimSpace(value)
	if seconds, err := strconv.ParseUint(value, 10, 16); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(value); err == nil {
		return min(max(at.Sub(now), 0), maxRetryAfter)
	}
	return 0
}

// tunnelError is the refusal of a proxy to connect to a node.
type tunnelError struct{ status int }

func (e *tunnelError) Error() string {
	return fmt.Sprintf("the proxy answered with status %d", e.status)
}

func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, response *http.Response) error {
	if response.StatusCode != http.StatusOK {
		return &tunnelError{response.StatusCode}
	}
	return nil
}

// proxyOf names the proxy that the environment prescribes for the request, and the
// variable that does. It returns "" if there is none.
func proxyOf(request *http.Request) string {
	proxy, err := proxyFor(request)
	if proxy == nil || err != nil {
		return ""
	}
	variable := strings.ToUpper(request.URL.Scheme) + "_PROXY"
	if os.Getenv(variable) == "" {
		variable = strings.ToLower(variable)
	}
	return fmt.Sprintf("the proxy %s that %s names", proxy.Redacted(), variable)
}

// explain shortens the error of a request and says what to do about it.
func explain(err error, request *http.Request) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err // without the URL, which the caller knows
	}
	switch proxy := proxyOf(request); {
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w: use http:// in the address", err)
	case proxy != "":
		return fmt.Errorf("%w (through %s; NO_PROXY=%s avoids it)", err, proxy, request.URL.Hostname())
	}
	return err
}

// isPermanent reports whether err says that the settings of client and node do not fit
// together. A certificate that is not valid at this time is no such error: the clock of
// the machine may be wrong, or the certificate may be renewed.
func isPermanent(err error) bool {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return false
	}
	return errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(tls.RecordHeaderError))
}
