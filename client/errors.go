package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
)

// Error is a refusal by the cluster, or of a wrong value by the client. Get it with errors.As,
// or compare its code with errors.Is and the constants below.
type Error struct {
	// Problem is the answer.
	Problem api.Problem
	// Node is the name of the node that answered. Its log has the RequestID. Node is "" if
	// something other than lockd answered, such as a load balancer, or if nothing was sent.
	Node      string
	RequestID string
	// RetryAfter is how long the server asks the client to wait, or zero.
	RetryAfter time.Duration
}

// Error returns the code and the reason. For ErrOccupied, it names the lock and its holder.
func (e *Error) Error() string {
	if e.Node == "" {
		return e.Problem.Detail
	}
	return "lockd: " + string(e.Problem.Code) + ": " + e.explanation()
}

// Unwrap lets errors.Is find the code, as in errors.Is(err, ErrOccupied).
func (e *Error) Unwrap() error { return codeError(e.Problem.Code) }

// Is lets errors.Is find ErrRemoved.
func (e *Error) Is(target error) bool { return target == ErrRemoved && e.Problem.Removed }

// newError returns the error for a response that is no success.
func newError(response *wire.Response) *Error {
	e := &Error{Node: response.Node, RequestID: response.RequestID, RetryAfter: response.RetryAfter}
	if err := api.Unmarshal(response.Body, &e.Problem); err != nil || e.Problem.Code == "" || e.Node == "" {
		e.Node, e.Problem = "", foreignProblem(response)
	}
	e.Problem.Status = response.Status
	return e
}

// foreignProblem describes an answer that is not lockd's. It does not show the body, which
// is often a web page.
func foreignProblem(response *wire.Response) api.Problem {
	p := api.Problem{Title: http.StatusText(response.Status), Applied: api.AppliedUnknown}
	if response.Status >= http.StatusMultipleChoices && response.Status < http.StatusInternalServerError {
		p.Applied = api.AppliedNo
	}
	switch {
	case response.Status == http.StatusForbidden:
		p.Code = api.CodeForbidden
	case isDenied(response.Status):
		p.Code = api.CodeUnauthenticated
	}
	who := "something other than lockd"
	if response.Server != "" {
		who += " (" + printable(response.Server, maxNameBytes) + ")"
	}
	advice := ""
	switch {
	case response.Proxy != "":
		who, advice = response.Proxy, "set NO_PROXY to reach the node without it"
	case response.Location != "":
		advice = "it redirects to " + printable(response.Location, maxNameBytes)
	case p.Code != "":
		advice = "check your token or client certificate"
	case response.Status == http.StatusBadRequest && bytes.Contains(response.Body, []byte("HTTPS")): // as Go and nginx say
		who, advice = "a port with TLS", "use https:// in the address"
	}
	p.Detail = strings.TrimSpace(fmt.Sprintf("%s answered %d %s", who, response.Status, p.Title))
	if advice != "" {
		p.Detail += ": " + advice
	}
	return p
}

// isDenied reports whether the status says that the client has no access.
func isDenied(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusProxyAuthRequired
}

type codeError api.Code

func (c codeError) Error() string { return "lockd: " + string(c) }

// There is one error for each problem code. errors.Is finds it in every error that
// an answer with this code has caused. It also finds ErrOutcomeUnknown in the error of
// a request that got no answer but may have been applied.
const (
	ErrInvalidRequest      = codeError(api.CodeInvalidRequest)
	ErrUnauthenticated     = codeError(api.CodeUnauthenticated)
	ErrForbidden           = codeError(api.CodeForbidden)
	ErrSessionNotFound     = codeError(api.CodeSessionNotFound)
	ErrNotFound            = codeError(api.CodeNotFound)
	ErrOccupied            = codeError(api.CodeOccupied)
	ErrNotHeld             = codeError(api.CodeNotHeld)
	ErrDeadlock            = codeError(api.CodeDeadlock)
	ErrAlreadyWaiting      = codeError(api.CodeAlreadyWaiting)
	ErrLimitMismatch       = codeError(api.CodeLimitMismatch)
	ErrSuperseded          = codeError(api.CodeSuperseded)
	ErrNoMatch             = codeError(api.CodeNoMatch)
	ErrTooManyResources    = codeError(api.CodeTooManyResources)
	ErrSeveralFreezes      = codeError(api.CodeSeveralFreezes)
	ErrTooManyBuildNumbers = codeError(api.CodeTooManyBuildNumbers)
	ErrTooManyFreezes      = codeError(api.CodeTooManyFreezes)
	ErrStaleRequest        = codeError(api.CodeStaleRequest)
	ErrSeqReused           = codeError(api.CodeSeqReused)
	ErrMembersRefused      = codeError(api.CodeMembersRefused)
	ErrUsersRefused        = codeError(api.CodeUsersRefused)
	ErrUserNotFound        = codeError(api.CodeUserNotFound)
	ErrTooOld              = codeError(api.CodeTooOld)
	ErrTooLarge            = codeError(api.CodeTooLarge)
	ErrOverloaded          = codeError(api.CodeOverloaded)
	ErrInternal            = codeError(api.CodeInternal)
	ErrNoLeader            = codeError(api.CodeNoLeader)
	ErrOutcomeUnknown      = codeError(api.CodeOutcomeUnknown)
	ErrFrozen              = codeError(api.CodeFrozen)
	ErrThawRefused         = codeError(api.CodeThawRefused)
	ErrUpgradeRefused      = codeError(api.CodeUpgradeRefused)
	ErrShuttingDown        = codeError(api.CodeShuttingDown)
)

var (
	// ErrConfig is wrapped by every error about a Config.
	ErrConfig = errors.New("client: bad config")
	// ErrClosed is returned after Close. It is also the cause of the contexts that
	// Close has ended.
	ErrClosed = errors.New("client: closed")
	// ErrUnreachable is wrapped by the error of a request that reached no node.
	ErrUnreachable = errors.New("client: node not reached")
	// ErrUnavailable says that no node served at the end of a wait that Wait, NoWait or a deadline has limited.
	// Errors that wrap it also wrap context.DeadlineExceeded.
	ErrUnavailable = errors.New("client: unavailable: no node is serving")
	// ErrRemoved says that an operator has taken a waiting request out of the queue. The message has
	// the operator's reason. Errors that match it also match ErrOccupied.
	ErrRemoved = errors.New("client: removed from the queue")
	// ErrReleased is the cause of a guard's context after Release.
	ErrReleased = errors.New("client: lock released")
	// ErrLost is wrapped by the errors below, which say how a lock was lost.
	ErrLost = errors.New("client: lock lost")
)

// These errors are causes of a guard's context. All wrap ErrLost.
const (
	// ErrLeaseExpired says that no keepalive was acknowledged in time. The cluster
	// may give the lock to another run after the margin, not before. If the process stood
	// still, the cause wraps this error and says so.
	ErrLeaseExpired = lostError("no keepalive was acknowledged in time")
	// ErrSessionEnded says that the cluster has ended the session. Another run may
	// hold the lock already.
	ErrSessionEnded = lostError("the cluster has ended the session")
	// ErrTaken says that an operator has broken the hold, or that the same run has released it
	// or weakened it, and not through this guard.
	ErrTaken = lostError("the hold was released, broken or moved")
)

type lostError string

func (l lostError) Error() string { return "client: lock lost: " + string(l) }

func (l lostError) Unwrap() error { return ErrLost }

// unansweredError says that a call ended without an answer.
type unansweredError struct {
	// cause is why the call ended: the error of its context, ErrUnavailable,
	// errNotRepeated or errNoneAccepts.
	cause error
	// nodes has what was wrong with each node.
	nodes nodeErrors
	// mayBeApplied says that an attempt had an effect or may still have one.
	mayBeApplied bool
	// isQueued says that a node has reported the acquire as waiting, and that no attempt has failed since.
	isQueued bool
	// isDuplicate says that the acquire was waiting for another client of its run.
	isDuplicate bool
}

var (
	errNotRepeated = errors.New("the answer was lost")
	errNoneAccepts = errors.New("no node accepts the request")
	errNotServed   = errors.New("no node served the request in time")
	errNoAnswer    = errors.New("no answer in time")
	errNoConn      = errors.New("no connection in time")
)

func (u *unansweredError) Error() string {
	var text strings.Builder
	if errors.Is(u.cause, context.DeadlineExceeded) {
		text.WriteString(errNotServed.Error())
	} else {
		text.WriteString(u.cause.Error())
	}
	if u.isDuplicate {
		text.WriteString("; " + sameRunText)
	}
	if u.mayBeApplied {
		text.WriteString("; the request may have been applied")
	}
	for _, n := range u.nodes {
		fmt.Fprintf(&text, "\n  %s: %v", n.at.url, n.outcome.err)
	}
	return text.String()
}

func (u *unansweredError) Unwrap() []error {
	errs := []error{u.cause}
	for _, n := range u.nodes {
		errs = append(errs, n.outcome.err)
	}
	if u.mayBeApplied {
		errs = append(errs, ErrOutcomeUnknown)
	}
	return errs
}

// nodeErrors has the last failure of each node during a call.
type nodeErrors []nodeError

type nodeError struct {
	at      *node
	outcome outcome
}

// add keeps an earlier failure if the new one says only that the call has ended meanwhile.
func (n *nodeErrors) add(at *node, o outcome) {
	known := slices.ContainsFunc(*n, func(e nodeError) bool { return e.at == at })
	if known && (errors.Is(o.err, errNoAnswer) || errors.Is(o.err, errNoConn)) {
		return
	}
	*n = slices.DeleteFunc(*n, func(e nodeError) bool { return e.at == at })
	*n = append(*n, nodeError{at, o})
}

// permanent returns how many nodes would fail again in the same way.
func (n nodeErrors) permanent() int {
	count := 0
	for _, e := range n {
		if e.outcome.permanent {
			count++
		}
	}
	return count
}

// unauthenticated returns how many nodes have refused the token themselves.
func (n nodeErrors) unauthenticated() int {
	count := 0
	for _, failure := range n {
		if e, ok := errors.AsType[*Error](failure.outcome.err); ok && e.Node != "" && e.Problem.Code == api.CodeUnauthenticated {
			count++
		}
	}
	return count
}

// unreachable returns the error of an attempt without an answer. It wraps ErrUnreachable if
// the node has received nothing.
func unreachable(err error) error {
	e, ok := errors.AsType[*wire.SendError](err)
	notSent := ok && e.NotSent
	if errors.Is(err, context.DeadlineExceeded) { // that of the attempt
		err = errNoAnswer
		if notSent {
			err = errNoConn
		}
	}
	if notSent {
		return &unreachableError{err}
	}
	return err
}

type unreachableError struct{ err error }

func (u *unreachableError) Error() string { return u.err.Error() }

func (u *unreachableError) Unwrap() []error { return []error{ErrUnreachable, u.err} }
