package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
	"lockd/internal/chans"
	"lockd/internal/joblease"
	"lockd/internal/patience"
)

// call is one request, however many attempts it takes.
type call struct {
	wire.Request
	// maxPause bounds the pause between attempts. Zero means no bound.
	maxPause time.Duration
	// repeatable says that a second copy does no harm: the request is a read, or the
	// cluster recognises copies by their seq.
	repeatable bool
	// inSession marks a command whose context ends with its session, and so with the client.
	inSession bool
	// isRenewal marks the keepalive of a session of the client, whose response says whether the voters have changed.
	isRenewal bool
	// isCheck marks a POST that only reads.
	isCheck bool
	// onOverload is called before the attempt after a 429. It may be nil.
	onOverload func(refusal error)
	// onRepeat is called before each attempt but the first. It may be nil.
	onRepeat  func()
	attempted bool
	// mayBeApplied says that an attempt has failed, but may have had its effect.
	mayBeApplied bool
	// report is the body of the last response that has reported the acquire as waiting.
	report []byte
	// overdue, unless it is zero, is when an acquire that still waits fails with errOverdue.
	overdue time.Time
	// isResuming says that the node of an acquire with a long poll may be gone: see resumeNode.
	isResuming bool
	// sent is set before each attempt, by the clock of the client, unless inSession is set.
	sent time.Duration
}

// isCommand reports whether the answer to r waits for the disks of the cluster.
func (r *call) isCommand() bool { return r.Method != http.MethodGet && !r.Urgent && !r.isCheck }

// do sends r to one node after the other until one answers with success or with a
// refusal that another attempt would not change. It ends early when ctx is done, when
// the client is closed, and when r must not be repeated but may have been applied.
func (c *Client) do(ctx context.Context, r *call) (response *wire.Response, err error) {
	if c.ctx.Err() != nil && !isAfterClose(ctx) {
		return nil, ErrClosed
	}
	// A node would close the stream, and all requests on it would fail.
	if n := max(len(r.Path), len(r.Body)); n > api.MaxBodyBytes {
		return nil, fmt.Errorf("client: %w: the request has %d bytes, at most %d are allowed", ErrTooLarge, n, api.MaxBodyBytes)
	}
	if r.isCommand() {
		c.warnIfBypassingTest()
	}
	if !r.Urgent && !r.attempted { // the latter is the next poll of a waiting acquire
		began := c.nodes.noteRequest()
		defer func() {
			if response != nil && !wasQueued(response, err) {
				c.nodes.noteResponse(began)
			}
		}()
	}
	defer c.noteConnected()
	if r.inSession {
		return c.doAfterClose(ctx, r)
	}
	ctx, stop := merge(ctx, c.ctx)
	defer stop()
	return c.doAfterClose(ctx, r)
}

// doAfterClose is like do, but also works on a closed client.
func (c *Client) doAfterClose(ctx context.Context, r *call) (*wire.Response, error) {
	failed, warnAt := &unansweredError{}, time.Now().Add(warnAfter)
	for attempts, overloads := 0, 0; ; {
		if time.Now().After(warnAt) && !hasDeadline(ctx) {
			c.warnNoNode(r.Path)
		}
		next, pause := c.nodes.pickFor(r)
		// Nodes are also paused for refusing commands, and may well renew a session meanwhile.
		if r.Urgent && len(failed.nodes) == 0 {
			pause = 0
		}
		if failed.cause = r.pause(ctx, pause); failed.cause != nil {
			return nil, failed
		}
		var at *node
		if r.isResuming {
			at = c.resumeNode(ctx, next, r, failed)
		} else {
			at = c.aliveNode(ctx, next, r, &failed.nodes)
		}
		if at == nil {
			if failed.cause = c.givenUp(ctx, failed.nodes); failed.cause != nil {
				return nil, failed
			}
			continue
		}
		response, err := c.attempt(ctx, at, r, attempts < c.nodes.count())
		attempts++
		if err != nil && ctx.Err() != nil {
			failed.cause = ended(ctx)
			failed.mayBeApplied = failed.mayBeApplied || mayBeApplied(r, err)
			e, ok := errors.AsType[*wire.SendError](err)
			failed.isQueued = ok && e.Queued
			if failed.isQueued {
				r.report = e.Report
			}
			return nil, failed
		}
		o := c.judge(r, at, response, err)
		r.isResuming = r.Poll > hurryTime && (err != nil || response.Status == http.StatusAccepted || isShuttingDown(o.err))
		if o.final {
			return response, o.err
		}
		failed.nodes.add(at, o)
		r.mayBeApplied = r.mayBeApplied || o.mayBeApplied
		failed.mayBeApplied = failed.mayBeApplied || o.mayBeApplied
		if o.mayBeApplied && !r.repeatable {
			failed.cause = errNotRepeated
			return nil, failed
		}
		if failed.cause = c.givenUp(ctx, failed.nodes); failed.cause != nil {
			return nil, failed
		}
		if o.overloaded {
			overloads++
			r.NoteWait()
			if failed.cause = r.pause(ctx, max(backoff(overloads), jitter(o.retryAfter))); failed.cause != nil {
				return nil, failed
			}
			if r.onOverload != nil {
				r.onOverload(o.err)
			}
		}
	}
}

func hasDeadline(ctx context.Context) bool {
	_, ends := ctx.Deadline()
	return ends
}

// warnNoNode logs one line in warnEvery, however many calls wait.
func (c *Client) warnNoNode(path string) {
	now, until := c.now(), c.quietUntil.Load()
	if int64(now) >= until && c.quietUntil.CompareAndSwap(until, int64(now+warnEvery)) {
		c.warn(joblease.LogNoNode, "path", path, "nodes", c.Addrs())
	}
}

// givenUp returns why a call ends after a failure: because ctx is done, because all nodes
// have failed in a way that time does not mend, or because most have refused the token.
// Otherwise it returns nil.
func (c *Client) givenUp(ctx context.Context, failed nodeErrors) error {
	switch {
	case ctx.Err() != nil:
		return ended(ctx)
	case failed.permanent() >= c.nodes.count(), failed.unauthenticated() >= c.nodes.majority():
		return errNoneAccepts
	}
	return nil
}

func (r *call) pause(ctx context.Context, d time.Duration) error {
	if r.maxPause > 0 {
		d = min(d, r.maxPause)
	}
	return sleep(ctx, d)
}

// attempt sends r to one node. first shortens the timeout.
func (c *Client) attempt(ctx context.Context, at *node, r *call, first bool) (*wire.Response, error) {
	timeout := requestTimeout
	if first {
		timeout = firstTimeout
	}
	if !r.repeatable {
		timeout = requestTimeout + decisionTimeout
	}
	if r.attempted && r.onRepeat != nil {
		r.onRepeat()
	}
	r.attempted = true
	if !r.inSession { // reading this clock is a system call
		r.sent = c.now()
	}
	if !r.isCommand() {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return c.wire.Do(ctx, at.route, &r.Request)
	}
	// A copy at another node would wait for the same disks.
	r.Silence = timeout
	response, err := c.wire.Do(ctx, at.route, &r.Request)
	if err == nil && isSuccess(response) {
		patience.From(ctx).Progress(time.Now())
	}
	return response, err
}

// outcome says what one attempt means for its call.
type outcome struct {
	// final ends the call: with success if err is nil.
	final bool
	err   error
	// mayBeApplied says that the attempt had an effect or may still have one.
	mayBeApplied bool
	// permanent says that this node would fail again in the same way.
	permanent bool
	// overloaded says that the cluster wants less of this client. Another node would
	// say the same.
	overloaded bool
	retryAfter time.Duration
}

// judge returns the outcome of one attempt and records how the node did.
func (c *Client) judge(r *call, at *node, response *wire.Response, err error) outcome {
	if err != nil {
		c.nodes.failed(at, 0)
		e, ok := errors.AsType[*wire.SendError](err)
		return outcome{err: unreachable(err), mayBeApplied: mayBeApplied(r, err), permanent: ok && e.Permanent}
	}
	if isSuccess(response) {
		c.nodes.answered(at, response.Leader)
		if !r.isRenewal {
			c.learnSoon(at)
		}
		c.prefetch()
		return outcome{final: true}
	}
	e := newError(response)
	o := outcome{err: e, retryAfter: response.RetryAfter}
	o.mayBeApplied = e.Problem.Applied != api.AppliedNo && r.Method != http.MethodGet
	switch {
	case e.Problem.Code == api.CodeOverloaded:
		o.overloaded = true
	case concernsNode(e):
		o.permanent = isDenied(response.Status) || response.Node != "" && response.Status != http.StatusServiceUnavailable
		c.nodes.failed(at, response.RetryAfter)
		return o
	default:
		o.final = true
	}
	c.nodes.answered(at, response.Leader)
	return o
}

// isSuccess reports whether a node has done what it was asked to do. A proxy or another
// program on the port may send 200, too.
func isSuccess(response *wire.Response) bool {
	return response.Node != "" && response.Status >= http.StatusOK && response.Status < http.StatusMultipleChoices
}

func isShuttingDown(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Problem.Code == api.CodeShuttingDown
}

// concernsNode reports whether another node may accept what was refused with e: because the
// answer is not lockd's, or because the node cannot serve, is set up differently or runs
// another version.
func concernsNode(e *Error) bool {
	switch e.Problem.Code {
	case api.CodeNoLeader, api.CodeOutcomeUnknown, api.CodeShuttingDown, api.CodeInternal,
		api.CodeUnauthenticated, api.CodeNotFound, api.CodeMethodNotAllowed:
		return true
	case api.CodeForbidden:
		return e.Problem.User == ""
	}
	return e.Node == ""
}

// mayBeApplied reports whether r may have been applied although it got no answer.
func mayBeApplied(r *call, err error) bool {
	e, ok := errors.AsType[*wire.SendError](err)
	return !(ok && e.NotSent) && r.Method != http.MethodGet
}

// doUntilDecided is like do, and resumes an acquire that still waits: a node answers
// 202 when the poll is over or when it shuts down, and any node resumes the acquire in
// its place in the queue when it gets the same body.
func (c *Client) doUntilDecided(ctx context.Context, r *call) (*wire.Response, error) {
	for queued := false; ; queued = true {
		began := time.Now()
		response, err := c.do(ctx, r)
		if e, ok := errors.AsType[*unansweredError](err); ok {
			e.isDuplicate = r.isDuplicate()
			if queued {
				e.mayBeApplied, e.isQueued = true, e.isQueued || len(e.nodes) == 0
			}
		}
		if err != nil || response.Status != http.StatusAccepted {
			return response, err
		}
		r.report = response.Body
		if !r.overdue.IsZero() && !time.Now().Before(r.overdue) {
			return nil, errOverdue
		}
		if time.Since(began) > minBackoff {
			continue
		}
		if err := sleep(ctx, resumePause); err != nil {
			return nil, &unansweredError{cause: err, mayBeApplied: true, isQueued: true, isDuplicate: r.isDuplicate()}
		}
	}
}

// isDuplicate reports whether the acquire was last known to wait for another client of its run (rule 32).
func (r *call) isDuplicate() bool {
	var queued api.QueuedAnswer
	return r.report != nil && api.Unmarshal(r.report, &queued) == nil && queued.SameRun
}

// fetch does a call and decodes its answer.
func fetch[T any](ctx context.Context, c *Client, r *call) (*T, error) {
	response, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	return decode[T](response)
}

func decode[T any](response *wire.Response) (*T, error) {
	value := new(T)
	if err := api.Unmarshal(response.Body, value); err != nil {
		return nil, newError(response)
	}
	return value, nil
}

// encode returns the JSON of a request. The json package copies a body that is not a pointer.
func encode(body any) ([]byte, error) {
	raw, err := api.Marshal(body)
	if err != nil { // such as text that is not UTF-8
		return nil, fmt.Errorf("%w: %w", ErrInvalidRequest, err)
	}
	return raw, nil
}

// sleep waits for d. It returns early, with the error of ended, when ctx is done.
func sleep(ctx context.Context, d time.Duration) error {
	if ctx.Err() != nil || d > 0 && !chans.Sleep(ctx, d) {
		return ended(ctx)
	}
	return nil
}

// endedError says why a context is done. It also wraps the context's own error.
type endedError struct{ cause, err error }

func (e endedError) Error() string   { return e.cause.Error() }
func (e endedError) Unwrap() []error { return []error{e.cause, e.err} }

// ended returns the endedError of ctx, which is done.
func ended(ctx context.Context) error {
	err, cause := ctx.Err(), context.Cause(ctx)
	if errors.Is(cause, err) {
		return cause
	}
	return endedError{cause, err}
}

// merge returns a context that is done when ctx or other is, with the cause of that
// context.
func merge(ctx, other context.Context) (context.Context, func()) {
	merged, cancel := context.WithCancelCause(ctx)
	if other.Err() != nil { // AfterFunc would cancel too late to keep a request from being sent
		cancel(context.Cause(other))
	}
	stop := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	return merged, func() {
		stop()
		cancel(nil)
	}
}
