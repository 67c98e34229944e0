package readmodel

import (
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/transport/httpapi/internal/problem"
)

// Op says what a query asks. Its values travel between nodes.
type Op string

// The queries.
const (
	OpName       Op = "name"
	OpNames      Op = "names"
	OpHistory    Op = "history"
	OpCheck      Op = "check"
	OpRun        Op = "run"
	OpSession    Op = "session"
	OpSessions   Op = "sessions"
	OpReady      Op = "ready"
	OpBreaks     Op = "breaks"
	OpLosses     Op = "losses"
	OpUser       Op = "user"
	OpUsers      Op = "users"
	OpAccess     Op = "access"
	OpPermission Op = "permission"
	OpResources  Op = "resources"
	OpFreezes    Op = "freezes"
	OpWork       Op = "work"
	OpTimeline   Op = "timeline"
)

// Query is a read of the lock table. Op decides which other fields count. Nodes send it to the
// leader as JSON, so its tags must not change.
type Query struct {
	Op Op `json:"op"`
	// Caller sent the query. NeedsAdmin comes from its route.
	Caller     gate.Caller `json:"caller"`
	NeedsAdmin bool        `json:"needs_admin,omitzero"`
	// User is the name of the user that the query is about, and Verb what that user might do.
	User string      `json:"user,omitzero"`
	Verb access.Verb `json:"verb,omitzero"`
	Kind gate.Kind   `json:"kind,omitzero"`
	// Text is a name, a run id or a prefix.
	Text string `json:"text,omitzero"`
	// Search is a part of any text of a loss or a resource. Where and State narrow the resources.
	Search string        `json:"search,omitzero"`
	Where  gate.Selector `json:"where,omitzero"`
	State  api.Use       `json:"state,omitzero"`
	// Limit is the size of a page. A page of names begins after After, one of a run's holds
	// after the name After of Kind, one of the holders and waiters of a name after Cursor, and
	// one of sessions or breaks after Number.
	Limit  int         `json:"limit,omitzero"`
	After  string      `json:"after,omitzero"`
	Cursor gate.Cursor `json:"cursor,omitzero"`
	// Number is a fencing token, or the number of a session with that Nonce.
	Number uint64 `json:"number,omitzero"`
	Nonce  uint64 `json:"nonce,omitzero"`
	// Scope, Since and Until are those of a gate.SpanQuery.
	Scope gate.Scope `json:"scope,omitzero"`
	Since gate.Wall  `json:"since,omitzero"`
	Until gate.Wall  `json:"until,omitzero"`
}

// IsList reports whether the response contains a list that can fill a page, or may need a long search.
func (q *Query) IsList() bool {
	switch q.Op {
	case OpName, OpNames, OpRun, OpSessions, OpBreaks, OpLosses, OpUsers, OpResources,
		OpFreezes, OpWork, OpHistory, OpTimeline:
		return true
	}
	return false
}

func (q *Query) name() gate.Name { return gate.Name{Kind: q.Kind, Text: q.Text} }

// check returns the problem of a query that its caller may not make.
func (q *Query) check(users *access.Registry) *api.Problem {
	switch {
	case q.Op == OpReady:
		return nil
	case q.NeedsAdmin:
		return problem.CheckRule(users, q.Caller, access.Admin, gate.Name{})
	case q.Op == OpName || q.Op == OpHistory || q.Op == OpCheck || q.Op == OpWork,
		q.Op == OpTimeline && q.Scope == gate.Node:
		return problem.CheckRule(users, q.Caller, access.Read, q.name())
	}
	return problem.CheckCaller(users, q.Caller)
}

// Lease returns what is left of a session's TTL. Only the leader knows that.
type Lease = func(gate.SessionID) (left time.Duration, known bool)

// Answer returns the body of the response to q: a type of package api, or an *api.Problem. It
// returns nil if this build does not know q.Op. view is the table at the log index, and lease may
// be nil.
func Answer(q *Query, view *gate.View, index uint64, lease Lease, now time.Time) any {
	t := newTableReader(view, q.Caller.User, now)
	t.index, t.lease = index, lease
	return t.answer(q)
}

// Readiness is the response to OpReady, and to a check of liveness.
type Readiness struct {
	Status string `json:"status"`
}

// tableReader describes one version of the lock table in the types of the API.
type tableReader struct {
	// view leaves out what the caller's rules do not allow to read. whole is for what the caller owns.
	view, whole *gate.View
	users       *access.Registry
	rules       access.Rules
	index       uint64
	// lease is nil for a stale read.
	lease Lease
	now   time.Time
	// size is about how many bytes the response has so far.
	size int
}

func newTableReader(view *gate.View, user gate.User, now time.Time) *tableReader {
	users := access.Of(view)
	rules := users.RulesOf(user)
	return &tableReader{view: view.Restricted(rules.NextReadable), whole: view, users: users, rules: rules, now: now}
}

// countBytes adds a record with the texts to the size of the response.
func (t *tableReader) countBytes(texts ...string) {
	t.size += recordBytes
	for _, text := range texts {
		t.size += len(text)
	}
}

// isFull reports whether a page must end. Every page has at least one entry.
func (t *tableReader) isFull() bool { return t.size >= MaxPageBytes }

func (t *tableReader) answer(q *Query) any {
	if p := q.check(t.users); p != nil {
		return p
	}
	name := q.name()
	switch q.Op {
	case OpName:
		if q.Kind == gate.Key {
			return t.key(name, q.Cursor, q.Limit)
		}
		return t.lock(name, q.Cursor, q.Limit)
	case OpNames:
		if q.Kind == gate.Key {
			return t.keys(q)
		}
		return t.locks(q)
	case OpHistory:
		return t.history(name)
	case OpTimeline:
		return t.timeline(q)
	case OpCheck:
		valid, current := t.view.Valid(name, q.Number)
		return api.Checked{Valid: valid, Current: current, Highest: t.view.Counters().Token}
	case OpRun:
		return t.run(q)
	case OpSession:
		return t.oneSession(q)
	case OpBreaks:
		return t.breaks(q)
	case OpLosses:
		return t.losses(q)
	case OpResources:
		return t.resources(q)
	case OpFreezes:
		return t.freezeList(q)
	case OpWork:
		return t.work(name)
	case OpUser:
		if u := t.users.ByName(q.User); u != nil {
			return describeUser(u)
		}
		return problem.NoUser(q.User)
	case OpUsers:
		return t.userList(q)
	case OpAccess:
		return api.Access{
			Closed: !t.users.Header().Open, User: problem.UserName(q.Caller.User), Allow: t.rules.Strings(),
		}
	case OpPermission:
		return t.permission(q)
	case OpSessions:
		return t.sessions(q)
	case OpReady:
		return Readiness{"ready"}
	}
	return nil
}
