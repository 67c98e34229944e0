package readmodel

import (
	"slices"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/problem"
)

// run shows a run of the caller in full, and of another user's run the names that the caller may read.
func (t *tableReader) run(q *Query) any {
	user, found := t.userOf(q)
	if !found {
		return problem.NoUser(q.User)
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
	describe := func(request *gate.Request) *api.RunRequest {
		wants := slices.DeleteFunc(slices.Clone(request.Wants), func(w gate.Want) bool {
			return !isOwn && !t.rules.Sees(w.Name, w.Scope)
		})
		state.Hidden = state.Hidden || len(wants) < len(request.Wants)
		if len(wants) == 0 {
			return nil
		}
		return t.request(request, wants)
	}
	if request := t.view.RequestOf(run); request != nil {
		state.Request = describe(request)
	}
	for _, request := range t.view.DeferredRequests(run) {
		if described := describe(request); described != nil {
			state.Duplicates = append(state.Duplicates, *described)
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

func (t *tableReader) request(r *gate.Request, wants []gate.Want) *api.RunRequest {
	position, _ := t.view.Place(r)
	inTheWay := t.view.BlockedBy(r)
	state := &api.RunRequest{
		Session: r.Session.String(), Position: position,
		WaitMS: r.Wait.Milliseconds(), WaitedMS: t.since(r.At), Blockers: blockers(inTheWay),
		Reason: r.Reason, Client: Client(r.Client), Limit: r.Limit,
		Request: r.Number, Attributes: t.attributes(r.Attributes), Parked: t.view.IsParked(r),
		PromotedBy: operator(r.PromotedBy), Where: r.Select.Conditions(),
	}
	for _, h := range inTheWay.Ended {
		if t.rules.Sees(h.Name, h.Scope) {
			state.EndedHolds = append(state.EndedHolds, t.namedHold(h))
		}
	}
	if r.Wants[0].Name.Kind == gate.Key {
		state.Key = r.Wants[0].Name.Text
		return state
	}
	for _, w := range wants {
		state.Refs = append(state.Refs, api.LockWant{
			Ref: w.Name.Text, Mode: api.Mode(w.Mode.String()), Scope: api.Scope(w.Scope.String()),
		})
	}
	return state
}

// seesSession reports whether the caller owns the session or may read all names.
func (t *tableReader) seesSession(q *Query, s *gate.Session) bool {
	return s.User == q.Caller.User || t.rules.Sees(gate.Name{}, gate.Node)
}

func (t *tableReader) oneSession(q *Query) any {
	session, found := t.view.Session(gate.SessionID{Number: q.Number, Nonce: q.Nonce})
	switch {
	case !found:
		return problem.NoSession()
	case !t.seesSession(q, session):
		return problem.ForeignSession(q.Caller.User)
	}
	return t.session(session)
}

func (t *tableReader) session(s *gate.Session) api.SessionState {
	described := Client(s.Client)
	t.countBytes(described.Name, described.Host)
	holds, requests := t.view.SessionHolds(s.ID.Number)
	return api.SessionState{
		ID: s.ID.String(), User: s.User.Name(), TTLMS: s.TTL.Milliseconds(),
		LockDelayMS: s.LockDelay.Milliseconds(), ExpiresInMS: t.leaseLeft(s.ID),
		Private: s.Private, OpenedAt: WallTime(s.At), Holds: holds, Requests: requests, Lost: s.Lost, Client: described,
	}
}

func (t *tableReader) sessions(q *Query) api.SessionList {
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
