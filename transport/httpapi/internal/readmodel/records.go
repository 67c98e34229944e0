package readmodel

import (
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/internal/attributes"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/problem"
)

// Holds describes the holds in the result of a command.
func Holds(holds []gate.Hold, now time.Time) []api.Hold {
	t := tableReader{now: now}
	return t.holds(holds)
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
		AcquiredAt: WallTime(h.At), HeldMS: t.since(h.At), Reason: h.Reason,
		Client: Client(h.Client), ExpiresInMS: t.leaseLeft(h.Session), Ended: api.End(h.Ended.String()),
		Attributes: t.attributes(h.Attributes), Scope: scopeOf(h.Name, h.Scope),
	}
	t.countBytes(hold.RunID, hold.Reason, hold.Through, string(h.AlsoThrough), h.Outer, hold.Client.Name, hold.Client.Host)
	if h.Keep != nil && h.Run != "" {
		hold.Kept, hold.ToBeKept, hold.Failure = h.IsKept(), !h.IsKept(), h.Keep.Failure
	}
	if h.Stopping != nil {
		hold.StoppingRunID, hold.ToBeKept = h.Stopping.Run, h.IsToBeKept()
		t.countBytes(hold.StoppingRunID)
	}
	if h.Limit > 0 {
		hold.Limit, hold.Slot = h.Limit, &h.Slot
	}
	switch {
	case h.EndsAt() != 0:
		hold.EndsAt = WallTime(h.EndsAt())
	case h.Window != nil:
		hold.MinHoldUntil = WallTime(h.Window.End())
	}
	if hold.ExpiresInMS != nil {
		if session, found := t.whole.Session(h.Session); found {
			hold.LastHeardMS = new(max(0, session.TTL.Milliseconds()-*hold.ExpiresInMS))
		}
	}
	return hold
}

// attributes leaves out the references in through that the caller may not see. An acquire of several names can go
// through a reference that covers only one of them.
func (t *tableReader) attributes(a gate.Attributes) api.Attributes {
	described := attributes.Describe(a)
	described.SetThrough(slices.DeleteFunc(described.AllThrough(), func(ref string) bool {
		return !t.rules.Sees(gate.Name{Kind: gate.Reference, Text: ref}, gate.Tree)
	}))
	return described
}

func (t *tableReader) namedHold(h *gate.Hold) api.NamedHold {
	named := api.NamedHold{Hold: t.hold(h)}
	named.Key, named.Ref = keyAndRef(h.Name)
	t.size += len(h.Name.Text)
	return named
}

func (t *tableReader) waiters(waiters []gate.QueuedRequest) []api.Wait {
	list := make([]api.Wait, 0, len(waiters))
	for _, w := range waiters {
		wait := api.Wait{
			User: w.Request.Caller.User.Name(), RunID: w.Request.Run,
			Session: w.Request.Session.String(), Mode: api.Mode(w.Mode.String()),
			Position: w.Position, WaitedMS: t.since(w.Request.At), Blockers: blockers(w.Blockers),
			Reason: shortened(w.Request.Reason, maxWaitReasonBytes),
			Client: Client(w.Request.Client), Limit: w.Request.Limit, Latest: w.Request.Latest,
			Request: w.Request.Number, Attributes: t.attributes(w.Request.Attributes),
			Parked: t.view.IsParked(w.Request), SameRun: w.Request.Deferred,
			PromotedBy: operator(w.Request.PromotedBy), Where: w.Request.Select.Conditions(),
			Scope: scopeOf(w.Request.Wants[0].Name, w.Scope),
		}
		if by := wait.PromotedBy; by != nil {
			t.countBytes(by.Reason)
		}
		if slices.ContainsFunc(w.At, func(at string) bool { return at != w.Name.Text }) {
			wait.BlockedAt = w.At
			t.size += len(strings.Join(w.At, ""))
		}
		for _, h := range w.Ended {
			if closed := h.Name.Text; closed != w.Name.Text && !slices.Contains(wait.BlockedRefs, closed) {
				wait.BlockedRefs = append(wait.BlockedRefs, closed)
				t.size += len(closed)
			}
		}
		if w.Request.Any > 0 && wait.Where == nil {
			wait.PoolSize = len(w.Request.Wants)
		}
		t.countBytes(append([]string{wait.RunID, wait.Reason, string(w.Request.Select), wait.Client.Name, wait.Client.Host},
			wait.BlockedBy...)...)
		t.size += len(strings.Join(wait.FrozenBy, "")) + len(w.Request.AlsoThrough) + len(w.Request.Outer)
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
	described := api.Blockers{MoreBlockers: b.More, Hidden: b.Hidden, FrozenBy: frozenRefs(b.FrozenBy)}
	hasUsers := slices.ContainsFunc(b.BlockedBy, func(o gate.Owner) bool { return o.User != gate.Nobody })
	for _, run := range b.BlockedBy {
		described.BlockedBy = append(described.BlockedBy, run.Run)
		if hasUsers {
			described.BlockedByUsers = append(described.BlockedByUsers, problem.UserName(run.User))
		}
	}
	return described
}

func ending(e *gate.Ending) api.Ending {
	return api.Ending{
		User: e.User.Name(), RunID: e.Run, Token: e.Token, Scope: scopeOf(e.Name, e.Scope),
		Mode: api.Mode(e.Mode.String()), End: api.End(e.End.String()),
		AcquiredAt: WallTime(e.At), EndedAt: WallTime(e.EndedAt), HeldMS: max(0, int64(e.EndedAt-e.At)),
		Reason: e.Reason, Client: clientOrNil(Client(e.Client)), By: operator(e.By), Failure: e.Failure,
		BuildNumber: e.BuildNumber, Unfinished: e.Unfinished,
	}
}

// scopeOf returns the scope at a reference. A key has none.
func scopeOf(name gate.Name, scope gate.Scope) api.Scope {
	if name.Kind != gate.Reference {
		return ""
	}
	return api.Scope(scope.String())
}

// operator describes by, which may be nil.
func operator(by *gate.Breaker) *api.BrokenBy {
	if by == nil {
		return nil
	}
	c := Client(&by.Client)
	if c == (api.Client{}) {
		c.Host = by.Caller.Address
	}
	return &api.BrokenBy{User: by.Caller.User.Name(), Address: by.Caller.Address, Reason: by.Reason, Client: clientOrNil(c)}
}

// Event describes a change of the lock table.
func Event(e *gate.Event) *api.Event {
	described := &api.Event{
		Kind: api.EventKind(e.Kind.String()), At: WallTime(e.At), RunID: e.Run, Session: e.Session.String(),
		Token: e.Token, Reason: e.Reason, User: e.User.Name(), Scope: scopeOf(e.Name, e.Scope),
	}
	isLifted := e.Details != nil && e.Details.Lifted
	if e.Kind == gate.EventBroken || e.Kind == gate.EventUnfrozen || isLifted {
		described.By, described.Actor = e.By.User.Name(), e.By.Address
	}
	if d := e.Details; d != nil {
		described.Kept, described.Failure = d.Kept, d.Failure
		described.FreezeID = d.FreezeID
		if e.Kind == gate.EventFrozen && d.HoldFor > 0 {
			described.EndsAt = described.At.Add(d.HoldFor)
		}
	}
	described.Key, described.Ref = keyAndRef(e.Name)
	if e.Name.Kind != 0 && described.FreezeID == "" {
		described.Mode = api.Mode(e.Mode.String())
	}
	if e.Kind == gate.EventLeader {
		described.Leader = &api.Leader{ID: memberid.Display(e.Leader), ClientURL: e.ClientURL, Term: e.Term}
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

// Client describes c, which may be nil.
func Client(c *gate.Client) api.Client {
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

// WallTime returns a time of the lock table in UTC.
func WallTime(at gate.Wall) time.Time { return time.UnixMilli(int64(at)).UTC() }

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

// FirstRun returns the first holder that is a run.
func FirstRun(holds []gate.Hold) string {
	for i := range holds {
		if holds[i].Run != "" {
			return holds[i].Run
		}
	}
	return ""
}

// Verdict returns the API's name of v, or "" for zero.
func Verdict(v gate.Verdict) api.Verdict {
	return [...]api.Verdict{
		gate.Succeeded: api.VerdictSuccess, gate.Failed: api.VerdictFailure, gate.Neither: api.VerdictNeither,
	}[v]
}
