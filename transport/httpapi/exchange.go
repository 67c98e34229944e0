package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/signin"
)

// exchange is one HTTP request and its answer. Only the handler's goroutine uses it.
type exchange struct {
	w     http.ResponseWriter
	r     *http.Request
	begun time.Time
	who   admission.Client
	// formerUser had the revoked API token of the request, if the node knows that. It is only logged.
	formerUser gate.User
	// ticket is nil unless the caller was identified by a sign-in to the web page.
	ticket *signin.Ticket
	// route is the name of the request's route, for the metrics and the log.
	route string
	// status is zero until the answer has begun.
	status int
	// permit counts the request among those in progress. It is zero before and after that.
	permit admission.Permit

	// metrics, denials and index are those of the server.
	metrics *metrics
	denials *denialLog
	index   *operation.HighestIndex
}

// releasePermit may be called more than once.
func (x *exchange) releasePermit() {
	if x.permit != (admission.Permit{}) {
		x.permit.Release()
		x.permit = admission.Permit{}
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
	return api.NewProblem(api.CodeHeaderTooLarge,
		"the header is larger than 32 KiB; send a smaller token, and no cookies")
}

// readBody returns the request's body. It cuts the connection of a client that takes too
// long to send it.
func (x *exchange) readBody() ([]byte, *api.Problem) {
	if x.r.ContentLength == 0 || x.r.Body == nil {
		return nil, nil
	}
	// FleetLock prescribes no media type, and the example in its specification declares a form.
	if p := checkMedia(x.r.Header); p != nil && !x.isFleetLock() {
		return nil, p
	}
	body, err := io.ReadAll(http.MaxBytesReader(x.w, x.r.Body, api.MaxBodyBytes))
	var timeout interface{ Timeout() bool }
	switch {
	case err == nil:
		return body, nil
	case errors.As(err, new(*http.MaxBytesError)):
		return nil, bodyTooLarge()
	case errors.As(err, &timeout) && timeout.Timeout():
		panic(http.ErrAbortHandler)
	}
	return nil, api.NewProblem(api.CodeInvalidRequest,
		"the body ended early; send as many bytes as Content-Length says")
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
	return api.NewProblem(api.CodeUnsupportedMediaType,
		"the body is not declared as JSON; send it with -H 'Content-Type: application/json'")
}

// limitWrite gives the client that much time to take the answer.
func (x *exchange) limitWrite(timeout time.Duration) {
	// Only a test's recorder has no deadlines.
	_ = http.NewResponseController(x.w).SetWriteDeadline(time.Now().Add(timeout))
}

func (x *exchange) refuse(p *api.Problem) { x.send(operation.Refusal(p)) }

func (x *exchange) ok(body any) *api.Problem {
	return x.send(operation.Response{Status: http.StatusOK, Body: body})
}

func (x *exchange) done(format string, args ...any) *api.Problem {
	return x.ok(api.Done{Detail: fmt.Sprintf(format, args...)})
}

// send sends an answer, with the headers that its status asks for. Like write, it returns nil for
// the handler to return.
func (x *exchange) send(a operation.Response) *api.Problem {
	if a.Status >= http.StatusInternalServerError && x.r.Context().Err() != nil {
		return nil // the request failed because the client is gone
	}
	x.metrics.countRefusal(a)
	x.logDenial(a)
	header := x.w.Header()
	contentType := api.ContentJSON
	if a.Status >= http.StatusBadRequest {
		contentType = api.ContentProblem
	}
	if p, refused := a.Body.(*api.Problem); refused && x.isFleetLock() {
		contentType, a.Body = api.ContentJSON, fleetLockError{p.Code, p.Detail}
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
	return x.write(a.Status, a.Index, contentType, append(operation.Marshal(a.Body), '\n'))
}

// logDenial logs response if it is a denial.
func (x *exchange) logDenial(response operation.Response) {
	if x.route == "" {
		return // only checkHost denies a request before it is routed, and logs that itself
	}
	who := x.who
	who.User = cmp.Or(who.User, x.formerUser)
	x.denials.record(who, x.route, response)
}

// write sends a whole answer.
func (x *exchange) write(status int, index uint64, contentType string, body []byte) *api.Problem {
	x.w.Header().Set("Content-Type", contentType)
	x.w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	x.begin(status, index)
	// An error means that the client is gone.
	_, _ = x.w.Write(body)
	return nil
}

// begin sends the header.
func (x *exchange) begin(status int, index uint64) {
	x.setIndex(index)
	x.status = status
	x.w.WriteHeader(status)
}

func (x *exchange) setIndex(index uint64) {
	x.w.Header().Set(api.HeaderIndex, strconv.FormatUint(x.index.AtLeast(index), 10))
}
