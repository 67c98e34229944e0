package httpapi

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"lockd/api"
	"lockd/cluster"
	"lockd/transport/httpapi/internal/admission"
)

// response is what an operation is answered with, over HTTP or over a stream.
type response struct {
	status int
	// body becomes JSON. A jsontext.Value is JSON already.
	body any
	// index is the log index at which the answer holds. An answer with index 0 holds
	// at any index.
	index uint64
	// staleness is how old the answer may be, in milliseconds; nil unless the request
	// asked for a stale answer.
	staleness *int64
}

func refusal(p *api.Problem) response { return response{status: p.Status, body: p} }

// marshalOptions replace text that is not UTF-8, which an error message may contain.
var marshalOptions = jsontext.AllowInvalidUTF8(true)

// marshal returns the JSON of a body.
func marshal(body any) []byte {
	b, err := json.Marshal(body, marshalOptions)
	if err != nil {
		panic("httpapi: an answer does not encode: " + err.Error())
	}
	return b
}

// exchange is one HTTP request and its answer. Only the handler's goroutine uses it.
type exchange struct {
	s     *Server
	w     http.ResponseWriter
	r     *http.Request
	begun time.Time
	who   admission.Client
	// route is the name of the request's route, for the metrics.
	route     string
	requestID string
	// status is zero until the answer has begun.
	status int
}

// setHeaders sets the headers that every answer has, except the index.
func (x *exchange) setHeaders() {
	header := x.w.Header()
	header.Set(api.HeaderNode, x.s.config.NodeName)
	header.Set("Cache-Control", "no-store")
	x.requestID = x.r.Header.Get(api.HeaderRequestID)
	if !validRequestID(x.requestID) {
		x.requestID = x.s.ids.next()
	}
	header.Set(api.HeaderRequestID, x.requestID)
	if _, url, _, known := x.s.node.Leader(); known && url != "" {
		header.Set(api.HeaderLeader, url)
	}
}

// checkHeader returns the problem of a header that is too large.
func checkHeader(r *http.Request) *api.Problem {
	size := len(r.RequestURI)
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value)
		}
	}
	if size <= maxHeaderBytes {
		return nil
	}
	return headerTooLarge()
}

// readBody returns the request's body. It cuts the connection of a client that takes too
// long to send it.
func (x *exchange) readBody() ([]byte, *api.Problem) {
	if x.r.ContentLength == 0 || x.r.Body == nil {
		return nil, nil
	}
	if p := checkMedia(x.r.Header); p != nil {
		return nil, p
	}
	body, err := io.ReadAll(http.MaxBytesReader(x.w, x.r.Body, api.MaxBodyBytes))
	var timeout interface{ Timeout() bool }
	switch {
	case err == nil:
		return body, nil
	case isType[*http.MaxBytesError](err):
		return nil, bodyTooLarge()
	case errors.As(err, &timeout) && timeout.Timeout():
		panic(http.ErrAbortHandler)
	}
	return nil, api.NewProblem(api.CodeInvalidRequest, "the body ended early; send as many bytes as Content-Length says")
}

func isType[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

func bodyTooLarge() *api.Problem {
	return api.NewProblem(api.CodeTooLarge, "the body is larger than 64 KiB; split the request")
}

func checkMedia(header http.Header) *api.Problem {
	if encoding := header.Get("Content-Encoding"); encoding != "" && encoding != "identity" {
		return api.NewProblem(api.CodeUnsupportedMediaType, "the body is compressed; send it without Content-Encoding")
	}
	// JSON is always UTF-8, whatever parameters say (RFC 8259, section 11).
	media, _, _ := strings.Cut(header.Get("Content-Type"), ";")
	if media = strings.TrimSpace(media); media == "" || strings.EqualFold(media, api.ContentJSON) {
		return nil
	}
	return api.NewProblem(api.CodeUnsupportedMediaType, "the body is not declared as JSON; send it with -H 'Content-Type: application/json'")
}

// carryOut carries out an operation and answers it.
func (x *exchange) carryOut(op *operation) {
	switch {
	case op.command != nil:
		x.command(op)
	case op.keepalive != nil:
		a, _ := x.s.keepAlive(x.r.Context(), &x.who, op.keepalive)
		x.send(a)
	default:
		x.send(x.s.query(x.r.Context(), op))
	}
}

// command carries out a command. It answers at once, unless the request is queued: then
// when the request ends, or with 202 when poll is over. The request stays queued even if
// the connection breaks (rule 9).
func (x *exchange) command(op *operation) {
	permit, p := x.s.limits.Renewals.Acquire(x.r.Context(), &x.who, renewalsOf(op.command))
	if p != nil {
		x.refuse(p)
		return
	}
	defer permit.Release()
	// The node keeps the session of a waiting request alive until this context ends.
	ctx := cluster.WithClient(x.r.Context(), x.who.Account())
	reply, err := x.s.node.Do(ctx, op.command)
	if err != nil {
		x.refuse(nodeProblem(err, op.command))
		return
	}
	if reply.Late == nil {
		x.send(x.s.result(op, reply))
		return
	}
	defer reply.Close()
	if last := x.await(reply, op.poll-time.Since(x.begun)); last != nil {
		x.send(x.s.result(op, x.s.withPresentPlace(x.who.User, last)))
	}
}

// await waits for the end of a queued request. It returns reply if the request is still queued
// when poll is over, and nil if the client is gone. A client that has closed only its own
// direction of an HTTP/1 connection counts as gone, because the server cannot tell it from one
// that has closed both.
func (x *exchange) await(reply *cluster.Reply, poll time.Duration) *cluster.Reply {
	x.s.metrics.waiting.Inc()
	defer x.s.metrics.waiting.Dec()
	x.limitWrite(poll + writeTimeout) // HTTP/2 ends a request at its deadline, written to or not
	defer x.limitWrite(writeTimeout)
	timer := time.NewTimer(poll)
	defer timer.Stop()
	check := time.NewTicker(checkInterval)
	defer check.Stop()
	for {
		select {
		case late := <-reply.Late:
			if late.Err != nil {
				return reply
			}
			return &late
		case <-timer.C:
			return reply
		case <-x.s.draining.Done():
			return reply
		case <-x.r.Context().Done():
			return nil
		case <-check.C:
			if !admission.WouldNoticeClose(x.r) {
				return reply // a live client asks again
			}
		}
	}
}

// limitWrite gives the client that much time to take the answer.
func (x *exchange) limitWrite(timeout time.Duration) {
	// Only a test's recorder has no deadlines.
	_ = http.NewResponseController(x.w).SetWriteDeadline(time.Now().Add(timeout))
}

func (x *exchange) refuse(p *api.Problem) { x.send(refusal(p)) }

// send sends an answer, with the headers that its status asks for.
func (x *exchange) send(a response) {
	if a.status >= http.StatusInternalServerError && x.r.Context().Err() != nil {
		return // the request failed because the client is gone
	}
	x.s.metrics.countRefusal(&a)
	header := x.w.Header()
	contentType := api.ContentJSON
	if a.status >= http.StatusBadRequest {
		contentType = api.ContentProblem
	}
	switch a.status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		header.Set("Retry-After", strconv.Itoa(int(retryAfter.Seconds())))
	case http.StatusUnauthorized:
		header.Set("WWW-Authenticate", `Bearer realm="lockd"`)
		if x.r.Header.Get("Sec-Fetch-Site") == "" { // a browser would ask for a password
			header.Add("WWW-Authenticate", `Basic realm="lockd"`)
		}
		header.Set("Connection", "close")
	case http.StatusRequestEntityTooLarge:
		header.Set("Connection", "close")
	}
	if a.staleness != nil {
		header.Set(api.HeaderStaleness, strconv.FormatInt(*a.staleness, 10))
	}
	x.write(a.status, a.index, contentType, append(marshal(a.body), '\n'))
}

// write sends a whole answer.
func (x *exchange) write(status int, index uint64, contentType string, body []byte) {
	x.w.Header().Set("Content-Type", contentType)
	x.w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	x.begin(status, index)
	// An error means that the client is gone.
	_, _ = x.w.Write(body)
}

// begin sends the header.
func (x *exchange) begin(status int, index uint64) {
	x.w.Header().Set(api.HeaderIndex, strconv.FormatUint(x.s.index.atLeast(index), 10))
	x.status = status
	x.w.WriteHeader(status)
}

// highestIndex is the highest log index that this node has put into an answer. Answers
// that hold at any index, such as refused bodies, get it.
type highestIndex struct{ index atomic.Uint64 }

// atLeast records index and returns it, or the highest index if it is 0.
func (h *highestIndex) atLeast(index uint64) uint64 {
	for {
		highest := h.index.Load()
		if index == 0 {
			return highest
		}
		if index <= highest || h.index.CompareAndSwap(highest, index) {
			return index
		}
	}
}

// requestIDs makes ids that are unique in the cluster.
type requestIDs struct {
	prefix string
	last   atomic.Uint64
}

func newRequestIDs() *requestIDs {
	var random [6]byte
	// crypto/rand.Read never fails.
	_, _ = rand.Read(random[:])
	// The letter keeps an id from being read as a number.
	return &requestIDs{prefix: "r" + hex.EncodeToString(random[:]) + "-"}
}

func (ids *requestIDs) next() string { return ids.prefix + strconv.FormatUint(ids.last.Add(1), 16) }

// validRequestID reports whether an id that a client chose is safe in answers and logs.
func validRequestID(id string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:"
	return id != "" && len(id) <= maxRequestIDBytes && strings.Trim(id, allowed) == ""
}

// query has the leader answer a query, or this node if the query may be stale. The node
// bounds the time.
func (s *Server) query(ctx context.Context, op *operation) response {
	limit := s.limits.Reads
	if op.query.IsList() {
		limit = s.limits.Lists
	}
	permit, p := limit.Acquire(ctx, op.who, 1)
	if p != nil {
		return refusal(p)
	}
	var a response
	var body []byte
	defer func() { permit.ReleasePage(len(body)) }()
	var err error
	if op.stale {
		var age time.Duration
		body, a.index, age, err = s.node.ReadStale(ctx, marshal(op.query))
		a.staleness = new(max(0, age.Milliseconds()))
	} else {
		body, a.index, err = s.node.Read(ctx, marshal(op.query))
	}
	switch {
	case op.stale && errors.Is(err, cluster.ErrNoLeader):
		return refusal(api.NewProblem(api.CodeNoLeader, "the node has heard of no leader and cannot say how old its version is; ask another node"))
	case err != nil:
		return refusal(nodeProblem(err, nil))
	case len(body) > 2:
		a.status, a.body = int(binary.BigEndian.Uint16(body)), jsontext.Value(body[2:])
		return a
	}
	return refusal(api.NewProblem(api.CodeInternal, "the leader does not understand this read; let all nodes run the same version"))
}
