package fault

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"lockd/api"
	"lockd/test/history"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// An answer is the result of one attempt.
type answer struct{ httpcall.Response }

// caller makes single attempts over HTTP.
type caller struct {
	http      *http.Client
	transport *http.Transport
	// token is empty for that of the tests' admin.
	token string
}

func newCaller() *caller {
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: 500 * time.Millisecond}).DialContext,
		MaxIdleConnsPerHost: 16,
	}
	return &caller{http: &http.Client{Transport: real.Authenticate(transport)}, transport: transport}
}

// withToken returns a caller that shares the connections, and sends another API token.
func (c *caller) withToken(token string) *caller {
	return &caller{http: &http.Client{Transport: c.transport}, transport: c.transport, token: token}
}

// send makes one attempt, which net/http does not repeat.
func (c *caller) send(ctx context.Context, timeout time.Duration, method, base, path string, body any) answer {
	client := httpcall.Client{HTTP: c.http, Timeout: timeout, Token: c.token, Once: true}
	return answer{client.Do(ctx, method, base+path, body)}
}

// problem returns the problem in the answer, or an empty one.
func (a *answer) problem() api.Problem {
	var p api.Problem
	if a.Err != nil || a.Status < 400 {
		return p
	}
	if err := json.Unmarshal(a.Body, &p); err != nil {
		p.Code, p.Applied = api.CodeInternal, api.AppliedUnknown
	}
	return p
}

// outcome returns what the answer says about the command.
func (a *answer) outcome() history.Outcome {
	if a.Err != nil {
		if a.Unsent() {
			return history.None
		}
		return history.Unknown
	}
	if a.Status < 400 {
		return history.OK
	}
	switch p := a.problem(); {
	case p.Withdrawn:
		// The lock may have been granted, and lost before a node could answer.
		return history.Unknown
	case p.Code == api.CodeOccupied:
		return history.Occupied
	case p.Code == api.CodeSuperseded:
		return history.Superseded
	case p.Code == api.CodeNotHeld:
		return history.NotHeld
	case p.Code == api.CodeSessionNotFound:
		return history.Gone
	case p.Applied == api.AppliedNo:
		return history.None
	}
	return history.Unknown
}

func decode[T any](a answer) T {
	var v T
	if err := json.Unmarshal(a.Body, &v); err != nil {
		panic("fault: not an answer of lockd: " + string(a.Body))
	}
	return v
}

// readPath returns the path at which the state of the name is read.
func readPath(name history.Name) string {
	if name.IsKey() {
		return "/v1/keys?key=" + url.QueryEscape(name.Text())
	}
	return "/v1/locks?ref=" + url.QueryEscape(name.Text())
}

// shownIn returns the holders in the answer to a read.
func shownIn(a answer, name history.Name) []history.Holder {
	return holders(name, decode[struct {
		Holders []api.Hold `json:"holders"`
	}](a).Holders)
}

// holders converts the holders of a name.
func holders(name history.Name, held []api.Hold) []history.Holder {
	var all []history.Holder
	for _, h := range held {
		one := history.Holder{Name: name, Run: h.RunID, Token: h.Token}
		if !name.IsKey() {
			one.Shared, one.Tree = h.Mode == api.Shared, h.Scope == api.Tree
		}
		all = append(all, one)
	}
	return all
}

func acquireBody(op *history.Op, wait time.Duration, once api.Once) (string, any) {
	poll, session := api.Duration(pollTime), op.Session
	if op.TTL > 0 {
		// A repeated request could be granted again after the end of its session.
		poll, session = api.Duration(wait+time.Second), ""
	}
	if op.Latest {
		poll = api.Duration(deployPoll)
	}
	if first := op.Wants[0].Name; first.IsKey() {
		return "/v1/keys/acquire", api.KeyAcquire{
			Key: first.Text(), RunID: op.Run, Session: session, TTL: api.Duration(op.TTL), Limit: uint32(op.Limit), Wait: api.Duration(wait), Poll: &poll, Once: once,
			Latest: op.Latest, MinHold: api.Duration(op.MinHold),
		}
	}
	body := api.LockAcquire{
		RunID: op.Run, Session: session, TTL: api.Duration(op.TTL), Wait: api.Duration(wait), Poll: &poll, Once: once,
		Limit: uint32(op.Limit), Attributes: api.Attributes{Any: uint32(op.Any)},
	}
	for _, want := range op.Wants {
		mode, scope := modeAndScope(want)
		body.Refs = append(body.Refs, api.LockWant{Ref: want.Name.Text(), Mode: mode, Scope: scope})
	}
	if op.Any > 0 && strings.HasPrefix(op.Run, selectorPrefix) {
		body.Refs = []api.LockWant{{Ref: poolRoot, Mode: body.Refs[0].Mode}}
		body = body.Selecting([]string{"pool=yes"})
	}
	return "/v1/locks/acquire", body
}

// modeAndScope converts a want to the API's mode and scope.
func modeAndScope(want history.Want) (api.Mode, api.Scope) {
	mode, scope := api.Exclusive, api.Node
	if want.Shared {
		mode = api.Shared
	}
	if want.Tree {
		scope = api.Tree
	}
	return mode, scope
}

func releaseBody(op *history.Op, once api.Once) (string, any) {
	if first := op.Wants[0]; first.Name.IsKey() {
		return "/v1/keys/release", api.KeyRelease{
			Key: first.Name.Text(), RunID: op.Run, Token: first.Token, Session: op.Session, Once: once,
		}
	}
	body := api.LockRelease{RunID: op.Run, Session: op.Session, Once: once}
	for _, want := range op.Wants {
		body.Refs = append(body.Refs, api.LockGive{Ref: want.Name.Text(), Token: want.Token})
	}
	return "/v1/locks/release", body
}

func downgradeBody(op *history.Op, once api.Once) (string, any) {
	want := op.Wants[0]
	mode, scope := modeAndScope(want)
	return "/v1/locks/downgrade", api.LockDowngrade{
		Ref: want.Name.Text(), RunID: op.Run, Token: want.Token, Mode: mode, Scope: scope, Session: op.Session, Once: once,
	}
}

func breakBody(op *history.Op, once api.Once) (string, any) {
	const reason = "to see what happens"
	want, session := op.Wants[0], op.Session
	if once.Seq == 0 {
		session = ""
	}
	if want.Name.IsKey() {
		return "/v1/keys/break", api.KeyBreak{Key: want.Name.Text(), Token: want.Token, Reason: reason, Session: session, Once: once}
	}
	return "/v1/locks/break", api.LockBreak{Ref: want.Name.Text(), Token: want.Token, Reason: reason, Session: session, Once: once}
}

// addAnswer adds tokens or holders from the answer to the record.
func addAnswer(op *history.Op, a answer, outcome history.Outcome) {
	switch {
	case outcome == history.Superseded:
		op.SupersededBy = a.problem().SupersededBy
	case outcome == history.Occupied:
		p := a.problem()
		op.Repeated = p.Repeated
		for _, c := range p.Conflicts {
			op.Holders = append(op.Holders, holders(history.Ref(c.Ref), c.Holders)...)
		}
		if p.Key != "" {
			op.Holders = holders(history.Key(p.Key), p.Holders)
		}
	case (op.Kind == history.Acquire || op.Kind == history.Downgrade) && outcome == history.OK:
		granted := decode[struct {
			Token uint64          `json:"token"`
			Locks []api.LockGrant `json:"locks"`
		}](a)
		op.Wants[0].Token = granted.Token
		setTokens(op, granted.Locks)
		if op.Any > 0 && len(granted.Locks) > 0 {
			op.Wants = grantedWants(granted.Locks)
		}
	}
}

// setTokens adds the tokens of references to the record.
func setTokens(op *history.Op, locks []api.LockGrant) {
	for i, want := range op.Wants {
		for _, l := range locks {
			if history.Ref(l.Ref) == want.Name {
				op.Wants[i].Token = l.Token
			}
		}
	}
}
