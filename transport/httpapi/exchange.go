package httpapi

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
)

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
func (x *exchange) carryOut(op *operation.Operation) {
	if op.Command != nil {
		x.command(op)
		return
	}
	response, _ := x.s.executor.Answer(x.r.Context(), op)
	x.send(response)
}

// command carries out a command. It answers at once, unless the request is queued: then
// when the request ends, or with 202 when poll is over. The request stays queued even if
// the connection breaks (rule 9).
func (x *exchange) command(op *operation.Operation) {
	permit, p := x.s.limits.Renewals.Acquire(x.r.Context(), &x.who, op.Renewals())
	if p != nil {
		x.refuse(p)
		return
	}
	defer permit.Release()
	reply, p := x.s.executor.Do(x.r.Context(), op)
	if p != nil {
		x.refuse(p)
		return
	}
	if reply.Late == nil {
		x.send(x.s.executor.Result(op, reply))
		return
	}
	defer reply.Close()
	if last := x.await(reply, op.Poll-time.Since(x.begun)); last != nil {
		x.send(x.s.executor.Result(op, x.s.executor.WithPresentPlace(x.who.User, last)))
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

func (x *exchange) refuse(p *api.Problem) { x.send(operation.Refusal(p)) }

// send sends an answer, with the headers that its status asks for.
func (x *exchange) send(a operation.Response) {
	if a.Status >= http.StatusInternalServerError && x.r.Context().Err() != nil {
		return // the request failed because the client is gone
	}
	x.s.metrics.countRefusal(a)
	header := x.w.Header()
	contentType := api.ContentJSON
	if a.Status >= http.StatusBadRequest {
		contentType = api.ContentProblem
	}
	switch a.Status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		header.Set("Retry-After", strconv.Itoa(int(operation.RetryAfter.Seconds())))
	case http.StatusUnauthorized:
		header.Set("WWW-Authenticate", `Bearer realm="lockd"`)
		if x.r.Header.Get("Sec-Fetch-Site") == "" { // a browser would ask for a password
			header.Add("WWW-Authenticate", `Basic realm="lockd"`)
		}
		header.Set("Connection", "close")
	case http.StatusRequestEntityTooLarge:
		header.Set("Connection", "close")
	}
	if a.StalenessMS != nil {
		header.Set(api.HeaderStaleness, strconv.FormatInt(*a.StalenessMS, 10))
	}
	x.write(a.Status, a.Index, contentType, append(operation.Marshal(a.Body), '\n'))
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
	x.setIndex(index)
	x.status = status
	x.w.WriteHeader(status)
}

func (x *exchange) setIndex(index uint64) {
	x.w.Header().Set(api.HeaderIndex, strconv.FormatUint(x.s.index.AtLeast(index), 10))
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
