package httpapi

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/gate"
)

// queryOp says what a query asks.
type queryOp string

const (
	queryName       queryOp = "name"
	queryNames      queryOp = "names"
	queryHistory    queryOp = "history"
	queryCheck      queryOp = "check"
	queryRun        queryOp = "run"
	querySession    queryOp = "session"
	querySessions   queryOp = "sessions"
	queryReady      queryOp = "ready"
	queryBreaks     queryOp = "breaks"
	queryUser       queryOp = "user"
	queryUsers      queryOp = "users"
	queryAccess     queryOp = "access"
	queryPermission queryOp = "permission"
)

// query is a read of the lock table, as a node sends it to the leader. Op decides which
// other fields count.
type query struct {
	Op queryOp `json:"op"`
	// Caller sent the query. NeedsAdmin comes from its route.
	Caller     gate.Caller `json:"caller"`
	NeedsAdmin bool        `json:"needs_admin,omitzero"`
	// User is the name of the user that the query is about, and Verb what that user might do.
	User string      `json:"user,omitzero"`
	Verb access.Verb `json:"verb,omitzero"`
	Kind gate.Kind   `json:"kind,omitzero"`
	// Text is a name, a run id or a prefix.
	Text string `json:"text,omitzero"`
	// Limit is the size of a page. A page of names begins after After, one of a run's holds
	// after the name After of Kind, one of the holders and waiters of a name after Cursor, and
	// one of sessions or breaks after Number.
	Limit  int         `json:"limit,omitzero"`
	After  string      `json:"after,omitzero"`
	Cursor gate.Cursor `json:"cursor,omitzero"`
	// Number is a token, or the number of a session with that Nonce.
	Number uint64 `json:"number,omitzero"`
	Nonce  uint64 `json:"nonce,omitzero"`
}

// isList reports whether the answer has a list that can fill a page.
func (q *query) isList() bool {
	return q.Op == queryName || q.Op == queryNames || q.Op == queryRun || q.Op == querySessions || q.Op == queryBreaks || q.Op == queryUsers
}

func (q *query) name() gate.Name { return gate.Name{Kind: q.Kind, Text: q.Text} }

// check returns the problem of a query that its caller may not make.
func (q *query) check(users *access.Registry) *api.Problem {
	switch {
	case q.Op == queryReady:
		return nil
	case q.NeedsAdmin:
		return checkRule(users, q.Caller, access.Admin, gate.Name{})
	case q.Op == queryName || q.Op == queryHistory || q.Op == queryCheck:
		return checkRule(users, q.Caller, access.Read, q.name())
	}
	return checkCaller(users, q.Caller)
}

// NewReader returns the function that a node needs to answer the queries of this package. The
// function returns the status of the answer in two bytes, and then its JSON. It returns
// nothing if it does not know the query. It takes times from clock and is safe for
// concurrent use.
func NewReader(clock func() time.Time) cluster.Reader {
	return func(view *gate.View, index uint64, lease func(gate.SessionID) (time.Duration, bool), asked []byte) []byte {
		var q query
		if err := api.Unmarshal(asked, &q); err != nil {
			return nil
		}
		table := newTableReader(view, q.Caller.User, clock())
		table.index, table.lease = index, lease
		body, status := table.answer(&q), http.StatusOK
		switch body := body.(type) {
		case nil:
			return nil
		case *api.Problem:
			status = body.Status
		}
		return append(binary.BigEndian.AppendUint16(nil, uint16(status)), marshal(body)...)
	}
}

// tableReader describes one version of the lock table in the types of the API.
type tableReader struct {
	// view leaves out what the caller's rules do not allow to read. whole is for what the caller owns.
	view, whole *gate.View
	users       *access.Registry
	rules       access.Rules
	index       uint64
	// lease returns what is left of a session's lease. It is nil on followers, which do
	// not know the leases.
	lease func(gate.SessionID) (time.Duration, bool)
	now   time.Time
	// size is about how many bytes the answer has so far.
	size int
}

func newTableReader(view *gate.View, user gate.User, now time.Time) *tableReader {
	users := access.Of(view)
	rules := users.RulesOf(user)
	return &tableReader{view: view.Restricted(rules.NextReadable), whole: view, users: users, rules: rules, now: now}
}

// countBytes adds a record with the texts to the size of the answer.
func (t *tableReader) countBytes(texts ...string) {
	t.size += recordBytes
	for _, text := range texts {
		t.size += len(text)
	}
}

// isFull reports whether a page must end. Every page has at least one entry.
func (t *tableReader) isFull() bool { return t.size >= maxPageBytes }

func (t *tableReader) answer(q *query) any {
	if p := q.check(t.users); p != nil {
		return p
	}
	name := q.name()
	switch q.Op {
	case queryName:
		if q.Kind == gate.Key {
			return t.key(name, q.Cursor, q.Limit)
		}
		return t.lock(name, q.Cursor, q.Limit)
	case queryNames:
		if q.Kind == gate.Key {
			return t.keys(q)
		}
		return t.locks(q)
	case queryHistory:
		return t.history(name)
	case queryCheck:
		valid, current := t.view.Valid(name, q.Number)
		return api.Checked{Valid: valid, Current: current, Highest: t.view.Counters().Token}
	case queryRun:
		return t.run(q)
	case querySession:
		return t.oneSession(q)
	case queryBreaks:
		return t.breaks(q)
	case queryUser:
		if u := t.users.ByName(q.User); u != nil {
			return describeUser(u)
		}
		return noUser(q.User)
	case queryUsers:
		return t.userList(q)
	case queryAccess:
		return api.Access{Closed: !t.users.Header().Open, User: userName(q.Caller.User), Allow: t.rules.Strings()}
	case queryPermission:
		return t.permission(q)
	case querySessions:
		return t.sessions(q)
	case queryReady:
		return readiness{"ready"}
	}
	return nil
}

// key describes a key with most holders and as many waiting requests after a place.
func (t *tableReader) key(name gate.Name, after gate.Cursor, most int) api.KeyState {
	l, page := t.holdersAndWaiters(name, after, most)
	return api.KeyState{
		Key: name.Text, Occupied: l.HolderCount > 0, HolderRunID: firstRun(l.Holders), HoldersAndWaiters: page, Limit: l.Limit,
	}
}

func (t *tableReader) lock(name gate.Name, after gate.Cursor, most int) api.LockState {
	l, page := t.holdersAndWaiters(name, after, most)
	state := api.LockState{Ref: name.Text, HoldersAndWaiters: page}
	for i := range l.CoveredBy {
		state.CoveredBy = append(state.CoveredBy, t.namedHold(&l.CoveredBy[i]))
	}
	for i, wait := range t.waiters(l.WaitingAbove) {
		ref := l.WaitingAbove[i].Name.Text
		t.size += len(ref)
		state.WaitingAbove = append(state.WaitingAbove, api.NamedWait{Ref: ref, Wait: wait})
	}
	return state
}

// holdersAndWaiters returns a page of the name's lists, and the name with the first part of
// them.
func (t *tableReader) holdersAndWaiters(name gate.Name, after gate.Cursor, most int) (first gate.Lock, page api.HoldersAndWaiters) {
	t.countBytes(name.Text)
	first = t.view.LockAfter(name, after, min(most, partSize))
	part := first
	for left := most; ; part = t.view.LockAfter(name, part.Next, min(left, partSize)) {
		page.Holders = append(page.Holders, t.holds(part.Holders)...)
		page.Waiters = append(page.Waiters, t.waiters(part.Waiters)...)
		left -= partSize
		if part.Next == (gate.Cursor{}) || left <= 0 || t.isFull() {
			break
		}
	}
	page.HolderCount, page.WaiterCount, page.Next = first.HolderCount, first.WaiterCount, cursorText(part.Next)
	return first, page
}

// cursorText is the form in which clients get a place in the lists of a name.
func cursorText(c gate.Cursor) string {
	if c == (gate.Cursor{}) {
		return ""
	}
	return fmt.Sprintf("%d-%d-%d", c.Holder, c.Waiter.Turn, c.Waiter.Ahead)
}

func parseCursor(text string) (c gate.Cursor, ok bool) {
	parts := strings.Split(text, "-")
	if len(parts) != 3 {
		return gate.Cursor{}, false
	}
	var errs [3]error
	c.Holder, errs[0] = strconv.ParseUint(parts[0], 10, 64)
	c.Waiter.Turn, errs[1] = strconv.ParseUint(parts[1], 10, 64)
	c.Waiter.Ahead, errs[2] = strconv.ParseUint(parts[2], 10, 64)
	return c, errs == [3]error{}
}

func (t *tableReader) keys(q *query) api.KeyList {
	page := api.KeyList{Index: t.index}
	page.Next = t.eachName(q, func(n gate.Name) { page.Keys = append(page.Keys, t.key(n, gate.Cursor{}, partSize)) })
	return page
}

func (t *tableReader) locks(q *query) api.LockList {
	page := api.LockList{Index: t.index}
	page.Next = t.eachName(q, func(n gate.Name) { page.Locks = append(page.Locks, t.lock(n, gate.Cursor{}, partSize)) })
	return page
}

// eachName calls add for each name of one page. It returns the name after which the next
// page begins, if there is one.
func (t *tableReader) eachName(q *query, add func(gate.Name)) (next string) {
	left := q.Limit
	for name := range t.view.Names(q.Kind, q.Text, q.After) {
		if left == 0 || t.isFull() {
			return next
		}
		add(name)
		next = name.Text
		left--
	}
	return ""
}

func (t *tableReader) history(name gate.Name) api.History {
	var history api.History
	history.Key, history.Ref = keyAndRef(name)
	for _, e := range t.view.History(name) {
		history.Endings = append(history.Endings, ending(e))
	}
	return history
}

func (t *tableReader) breaks(q *query) api.BreakList {
	var page api.BreakList
	last := q.Number
	for _, e := range slices.Backward(slices.Collect(t.view.AllBreaks())) {
		if last != 0 && e.Order >= last || !strings.HasPrefix(e.Name.Text, q.Text) || !t.rules.Sees(e.Name, e.Scope) {
			continue
		}
		if len(page.Breaks) == q.Limit || t.isFull() {
			page.Next = strconv.FormatUint(last, 10)
			break
		}
		broken, holder := api.Break{Ending: ending(e)}, client(e.Client)
		broken.Key, broken.Ref = keyAndRef(e.Name)
		t.countBytes(e.Name.Text, e.Run, e.Reason, holder.Name, holder.Host, e.By.Reason, e.By.Client.Name, e.By.Client.Host)
		page.Breaks, last = append(page.Breaks, broken), e.Order
	}
	return page
}

func ending(e *gate.Ending) api.Ending {
	described := api.Ending{
		User: e.User.Name(), RunID: e.Run, Token: e.Token, Mode: api.Mode(e.Mode.String()), End: api.End(e.End.String()),
		AcquiredAt: wallTime(e.At), EndedAt: wallTime(e.EndedAt), HeldMS: max(0, int64(e.EndedAt-e.At)),
		Reason: e.Reason, Client: clientOrNil(client(e.Client)),
	}
	if e.Name.Kind == gate.Reference {
		described.Scope = api.Scope(e.Scope.String())
	}
	if by := e.By; by != nil {
		c := client(&by.Client)
		if c == (api.Client{}) {
			c.Host = by.Caller.Address
		}
		described.By = &api.BrokenBy{User: by.Caller.User.Name(), Address: by.Caller.Address, Reason: by.Reason, Client: clientOrNil(c)}
	}
	return described
}

// nameCursorText is the form in which clients get a place in the holds of a run: the last
// name before it, with its kind.
func nameCursorText(n gate.Name) string {
	key, ref := keyAndRef(n)
	if key != "" {
		return "key:" + key
	}
	return "ref:" + ref
}

func parseNameCursor(text string) (n gate.Name, ok bool) {
	kind, name, found := strings.Cut(text, ":")
	switch {
	case found && kind == "key":
		return gate.Name{Kind: gate.Key, Text: name}, true
	case found && kind == "ref":
		return gate.Name{Kind: gate.Reference, Text: name}, true
	}
	return gate.Name{}, false
}

// run shows a run of the caller in full, and of another user's run the names that the caller may read.
func (t *tableReader) run(q *query) any {
	user, found := t.userOf(q)
	if !found {
		return noUser(q.User)
	}
	run, isOwn := gate.Owner{User: user, Run: q.Text}, user == q.Caller.User
	after := gate.Name{Kind: q.Kind, Text: q.After}
	state := api.RunState{User: user.Name(), RunID: q.Text, HoldCount: t.whole.CountRunHolds(run)}
	view := t.whole
	if !isOwn {
		view = t.view
		// If this depended on the page, a caller could find a hidden name by bisection.
		first, _ := t.whole.RunHolds(run, gate.Name{}, api.MaxListed)
		state.Hidden = slices.ContainsFunc(first, func(h *gate.Hold) bool { return !t.rules.Sees(h.Name, h.Scope) })
	}
	holds, more := view.RunHolds(run, after, q.Limit)
	for _, h := range holds {
		if t.isFull() {
			more = true
			break
		}
		state.Holds, after = append(state.Holds, t.namedHold(h)), h.Name
	}
	if more {
		state.Next = nameCursorText(after)
	}
	if !isOwn && q.After == "" {
		state.Holds = append(t.treesAbove(run), state.Holds...)
	}
	if request := t.view.RequestOf(run); request != nil {
		wants := slices.DeleteFunc(slices.Clone(request.Wants), func(w gate.Want) bool { return !isOwn && !t.rules.Sees(w.Name, w.Scope) })
		state.Hidden = state.Hidden || len(wants) < len(request.Wants)
		if len(wants) > 0 {
			state.Request = t.request(request, wants)
		}
	}
	return state
}

// treesAbove returns the run's first tree holds on references that the caller may not read, but that
// cover one that the caller may.
func (t *tableReader) treesAbove(run gate.Owner) (holds []api.NamedHold) {
	for _, rule := range t.rules {
		for i, c := range rule.Name.Text {
			if c != '/' || rule.Name.Kind != gate.Reference || len(holds) == gate.MaxBlockers {
				continue
			}
			h := t.whole.HoldOf(run, gate.Name{Kind: gate.Reference, Text: rule.Name.Text[:i]})
			if h != nil && h.Scope == gate.Tree && !t.rules.Sees(h.Name, gate.Node) &&
				!slices.ContainsFunc(holds, func(listed api.NamedHold) bool { return listed.Token == h.Token }) {
				holds = append(holds, t.namedHold(h))
			}
		}
	}
	return holds
}

func (t *tableReader) namedHold(h *gate.Hold) api.NamedHold {
	named := api.NamedHold{Hold: t.hold(h)}
	named.Key, named.Ref = keyAndRef(h.Name)
	t.size += len(h.Name.Text)
	return named
}

func (t *tableReader) request(r *gate.Request, wants []gate.Want) *api.RunRequest {
	position, _ := t.view.Place(r)
	state := &api.RunRequest{
		Session: r.Session.String(), Position: position,
		WaitMS: r.Wait.Milliseconds(), WaitedMS: t.since(r.At), Blockers: blockers(t.view.BlockedBy(r)),
		Reason: r.Reason, Client: client(r.Client),
	}
	if r.Wants[0].Name.Kind == gate.Key {
		state.Key, state.Limit = r.Wants[0].Name.Text, r.Limit
		return state
	}
	for _, w := range wants {
		state.Refs = append(state.Refs, api.LockWant{Ref: w.Name.Text, Mode: api.Mode(w.Mode.String()), Scope: api.Scope(w.Scope.String())})
	}
	return state
}

// seesSession reports whether the caller owns the session or may read all names.
func (t *tableReader) seesSession(q *query, s *gate.Session) bool {
	return s.User == q.Caller.User || t.rules.Sees(gate.Name{}, gate.Node)
}

func (t *tableReader) oneSession(q *query) any {
	session, found := t.view.Session(gate.SessionID{Number: q.Number, Nonce: q.Nonce})
	switch {
	case !found:
		return noSession()
	case !t.seesSession(q, session):
		return foreignSession(q.Caller.User)
	}
	return t.session(session)
}

func (t *tableReader) session(s *gate.Session) api.SessionState {
	described := client(s.Client)
	t.countBytes(described.Name, described.Host)
	holds, requests := t.view.SessionHolds(s.ID.Number)
	return api.SessionState{
		ID: s.ID.String(), User: s.User.Name(), TTLMS: s.TTL.Milliseconds(), LockDelayMS: s.LockDelay.Milliseconds(), ExpiresInMS: t.leaseLeft(s.ID),
		Private: s.Private, OpenedAt: wallTime(s.At), Holds: holds, Requests: requests, Lost: s.Lost, Client: described,
	}
}

func (t *tableReader) sessions(q *query) api.SessionList {
	sessions, more := t.view.Sessions(q.Number, maxSessionsSeen)
	page := api.SessionList{Index: t.index}
	var last gate.SessionID
	for _, s := range sessions {
		if len(page.Sessions) == q.Limit || t.isFull() {
			more = true
			break
		}
		if last = s.ID; t.seesSession(q, s) {
			page.Sessions = append(page.Sessions, t.session(s))
		}
	}
	if more {
		page.Next = last.String()
	}
	return page
}

func (t *tableReader) holds(holds []gate.Hold) []api.Hold {
	list := make([]api.Hold, 0, len(holds))
	for i := range holds {
		list = append(list, t.hold(&holds[i]))
	}
	return list
}

func (t *tableReader) hold(h *gate.Hold) api.Hold {
	hold := api.Hold{
		User: h.User.Name(), RunID: h.Run, Session: h.Session.String(), Token: h.Token, Mode: api.Mode(h.Mode.String()),
		AcquiredAt: wallTime(h.At), HeldMS: t.since(h.At), Reason: h.Reason,
		Client: client(h.Client), ExpiresInMS: t.leaseLeft(h.Session), Ended: api.End(h.Ended.String()),
	}
	t.countBytes(hold.RunID, hold.Reason, hold.Client.Name, hold.Client.Host)
	if h.Name.Kind == gate.Reference {
		hold.Scope = api.Scope(h.Scope.String())
	} else {
		hold.Limit, hold.Slot = h.Limit, &h.Slot
	}
	if h.Window != nil {
		hold.MinHoldUntil = wallTime(h.Window.End())
	}
	return hold
}

func (t *tableReader) waiters(waiters []gate.QueuedRequest) []api.Wait {
	list := make([]api.Wait, 0, len(waiters))
	for _, w := range waiters {
		wait := api.Wait{
			User: w.Request.Caller.User.Name(), RunID: w.Request.Run, Session: w.Request.Session.String(), Mode: api.Mode(w.Mode.String()),
			Position: w.Position, WaitedMS: t.since(w.Request.At), Blockers: blockers(w.Blockers),
			Reason: shortened(w.Request.Reason, maxWaitReasonBytes), Client: client(w.Request.Client), Limit: w.Request.Limit, Latest: w.Request.Latest,
		}
		if w.Request.Wants[0].Name.Kind == gate.Reference {
			wait.Scope = api.Scope(w.Scope.String())
		}
		t.countBytes(append([]string{wait.RunID, wait.Reason, wait.Client.Name, wait.Client.Host}, wait.BlockedBy...)...)
		list = append(list, wait)
	}
	return list
}

// shortened cuts a text that has more than most bytes.
func shortened(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "") + "…"
}

func blockers(b gate.Blockers) api.Blockers {
	described := api.Blockers{MoreBlockers: b.More, Hidden: b.Hidden}
	hasUsers := slices.ContainsFunc(b.BlockedBy, func(o gate.Owner) bool { return o.User != gate.Nobody })
	for _, run := range b.BlockedBy {
		described.BlockedBy = append(described.BlockedBy, run.Run)
		if hasUsers {
			described.BlockedByUsers = append(described.BlockedByUsers, userName(run.User))
		}
	}
	return described
}

// since returns the milliseconds since a wall time, for display. The time may be that of
// another node, whose clock may be ahead.
func (t *tableReader) since(at gate.Wall) int64 { return max(0, t.now.UnixMilli()-int64(at)) }

// leaseLeft returns the milliseconds left of a session's lease, or nil if it is unknown.
func (t *tableReader) leaseLeft(id gate.SessionID) *int64 {
	if t.lease == nil || id.IsZero() {
		return nil
	}
	left, known := t.lease(id)
	if !known {
		return nil
	}
	return new(max(0, left.Milliseconds()))
}

func client(c *gate.Client) api.Client {
	if c == nil {
		return api.Client{}
	}
	return api.Client{Name: c.Name, Host: c.Host, PID: c.PID}
}

// clientOrNil returns nil for a client that says nothing about itself.
func clientOrNil(c api.Client) *api.Client {
	if c == (api.Client{}) {
		return nil
	}
	return &c
}

func wallTime(at gate.Wall) time.Time { return time.UnixMilli(int64(at)).UTC() }

// keyAndRef returns the name as the field key or ref. The other is empty.
func keyAndRef(n gate.Name) (key, ref string) {
	switch n.Kind {
	case gate.Key:
		return n.Text, ""
	case gate.Reference:
		return "", n.Text
	}
	return "", ""
}

// firstRun returns the first holder that is a run.
func firstRun(holds []gate.Hold) string {
	for i := range holds {
		if holds[i].Run != "" {
			return holds[i].Run
		}
	}
	return ""
}
