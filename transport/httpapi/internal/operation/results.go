package operation

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/attributes"
	"lockd/internal/refusal"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

// Result returns the response to a command.
func (e *Executor) Result(op *Operation, reply *cluster.Reply) Response {
	r := reply.Result
	a := Response{Status: http.StatusOK, Index: reply.Index}
	switch r.Code {
	case gate.Queued:
		waited := time.Duration(e.clock().UnixMilli()-int64(r.At)) * time.Millisecond
		a.Status = http.StatusAccepted
		a.Body = api.QueuedAnswer{
			Result: api.Queued, Position: r.Position, Waiting: r.Waiting,
			WaitLeftMS: max(0, min(r.Wait, r.Wait-waited)).Milliseconds(), Session: r.Session.String(),
			SameRun: r.SameRun,
		}
	case gate.Acquired, gate.Downgraded:
		a.Body = acquired(op.Kind, r)
	case gate.Released:
		a.Body = released(op.Kind, r)
	case gate.Broken:
		a.Body = api.BrokenAnswer{Result: api.Broken, RunID: r.Run, Token: r.Grants[0].Token, Kept: r.Kept}
	case gate.Promoted:
		a.Body = api.PromotedAnswer{Result: api.Promoted, RunID: r.Run, Position: r.Position, Waiting: r.Waiting}
	case gate.Done:
		a.Body = api.ResourceChanged{Changed: r.Count > 0}
	case gate.FreezeSet:
		a.Body = api.FreezeAnswer{Freeze: readmodel.Freezes(r.Freezes, e.clock())[0], Replaced: r.Reentrant}
	case gate.Unfrozen:
		a.Body = api.FreezesRemoved{Removed: readmodel.Freezes(r.Freezes, e.clock())}
	case gate.BuildNumberReset:
		a.Body = api.BuildNumberRemoved{BuildNumber: r.BuildNumber}
	case gate.SessionOpened:
		a.Status, a.Body = http.StatusCreated, sessionOpened(r.Session, r.TTL, r.LockDelay)
	case gate.SessionClosed, gate.RunReleased:
		a.Body = api.ReleasedCount{Released: r.Count}
	default:
		a.refuse(e.refused(op, r))
	}
	return a
}

func sessionOpened(id gate.SessionID, ttl, lockDelay time.Duration) api.SessionOpened {
	return api.SessionOpened{
		ID: id.String(), TTLMS: ttl.Milliseconds(), LockDelayMS: lockDelay.Milliseconds(), ExpiresInMS: ttl.Milliseconds(),
	}
}

// WithPresentPlace returns the reply to a request that still waits with its place as this node sees it
// now. It returns other replies as they are.
func (e *Executor) WithPresentPlace(reply *cluster.Reply) *cluster.Reply {
	if reply.Result.Code != gate.Queued {
		return reply
	}
	r := *reply.Result
	view, index, _, _ := e.node.Stale()
	request := view.Request(r.Request)
	if index < reply.Index || request == nil {
		return reply
	}
	r.Position, r.Waiting = view.Place(request)
	r.SameRun = request.Deferred
	return &cluster.Reply{Result: &r, Index: index}
}

func acquired(kind gate.Kind, r *gate.Result) any {
	if kind == gate.Key {
		return &api.KeyAcquired{
			Result: api.Acquired, Key: r.Grants[0].Name.Text, RunID: r.Run, Session: r.Session.String(),
			Reentrant: r.Reentrant, AcquiredAt: readmodel.WallTime(r.At),
			Limit: r.Limit, Slot: r.Grants[0].Slot, Grant: granted(&r.Grants[0]),
		}
	}
	locks := make([]api.LockGrant, 0, len(r.Grants))
	for i := range r.Grants {
		grant := &r.Grants[i]
		lock := api.LockGrant{
			Ref: grant.Name.Text, Mode: api.Mode(grant.Mode.String()), Scope: api.Scope(grant.Scope.String()),
			Grant: granted(grant), Attributes: attributes.Describe(grant.Attributes),
		}
		if grant.Limit > 0 {
			lock.Limit, lock.Slot = grant.Limit, &grant.Slot
		}
		if grant.EndsAt != 0 {
			lock.EndsAt = readmodel.WallTime(grant.EndsAt)
		}
		if grant.Labels != "" {
			lock.Labels = new(api.Labels(maps.Collect(grant.Labels.All)))
		}
		locks = append(locks, lock)
	}
	return &api.LockAcquired{
		Result: api.Acquired, RunID: r.Run, Session: r.Session.String(), Reentrant: r.Reentrant,
		Locks: locks, AcquiredAt: readmodel.WallTime(r.At),
	}
}

func granted(g *gate.Grant) api.Grant {
	grant := api.Grant{Token: g.Token}
	if last := g.Previous; last != nil {
		grant.Previous = &api.Previous{RunID: last.Run, End: api.End(last.End.String())}
		grant.PreviousFailure = &api.PreviousFailure{RunID: last.Run, Failure: last.End.String()}
	}
	if last := g.Failed; last != nil {
		grant.PreviousFailure = &api.PreviousFailure{RunID: last.Run, Failure: last.Failure}
	}
	return grant
}

func released(kind gate.Kind, r *gate.Result) any {
	if kind == gate.Key {
		return &api.KeyReleased{
			Result: api.Released, Key: r.Grants[0].Name.Text, RunID: r.Run, Token: r.Grants[0].Token, Kept: r.Kept,
			Verdict: readmodel.Verdict(r.Verdict),
		}
	}
	refs := make([]string, 0, len(r.Grants))
	for i := range r.Grants {
		refs = append(refs, r.Grants[i].Name.Text)
	}
	return &api.LockReleased{Result: api.Released, Refs: refs, Kept: r.Kept, Verdict: readmodel.Verdict(r.Verdict)}
}

// unauthenticated returns the problem of a caller whose token the leader has refused. This node's copy of the cluster's
// clock may be a little behind.
func (e *Executor) unauthenticated(caller gate.Caller) *api.Problem {
	view, _, _, _ := e.node.Stale()
	return problem.Unauthenticated(access.Of(view), caller, gate.Wall(e.clock().Add(time.Second).UnixMilli()))
}

// refused returns the problem of a command that the lock table refused.
func (e *Executor) refused(op *Operation, r *gate.Result) *api.Problem {
	switch r.Code {
	case gate.Occupied:
		return e.occupied(op, r)
	case gate.NotHeld:
		return notHeldFor(op, r)
	case gate.Deadlock:
		why := strings.Join(r.Cycle, " waits for ")
		if r.Hidden {
			why = "a run that holds what you want waits for your run, through locks that you may not read"
		} else if why == "" {
			why = "a run that holds what you want waited for your run when this command was first sent"
		}
		if isAboutRequest(op.Command.Op) {
			why = "the run of this request is in a cycle of runs that wait for each other"
		}
		p := api.NewProblem(api.CodeDeadlock, "waiting would never end: "+why+"; release something first")
		p.Result, p.Cycle, p.Hidden, p.Repeated = api.Deadlock, r.Cycle, r.Hidden, r.Repeated
		return p
	case gate.AlreadyWaiting:
		return api.NewProblem(api.CodeAlreadyWaiting, fmt.Sprintf(
			"run %q is already waiting for another lock or with other options; wait for that request, "+
				"release its names to withdraw it, or use another run id", r.Run))
	case gate.LimitMismatch:
		return limitMismatch(op.Kind, r.Limit)
	case gate.Superseded:
		return superseded(op.Command.Op.(*gate.Acquire), r)
	case gate.TooManyBuildNumbers:
		return tooManyBuildNumbers()
	case gate.NoMatch:
		return noMatch(op.Command.Op.(*gate.Acquire), r)
	case gate.TooManyResources:
		return api.NewProblem(api.CodeTooManyResources, fmt.Sprintf(
			"the cluster stores at most %d resources; nothing was changed, so remove some first", gate.MaxResources))
	case gate.LabelsDoNotFit:
		return problem.BadField("labels", fmt.Sprintf("do not fit with the stored ones: they would be more than %d, "+
			"or two would be the same variable; nothing was changed, so remove some first", gate.MaxLabels))
	case gate.SeveralFreezes:
		return e.severalFreezes(r)
	case gate.TooManyFreezes:
		return api.NewProblem(api.CodeTooManyFreezes, fmt.Sprintf("there may be %d freezes on one reference, %d of one user "+
			"and %d in all; nothing was changed, so remove some first, or send the id of one to replace it",
			gate.MaxFreezesOfName, gate.MaxFreezes/gate.Share, gate.MaxFreezes))
	case gate.StaleRequest:
		return api.NewProblem(api.CodeStaleRequest,
			"acked or done said that the answer to this seq was seen; use a new seq")
	case gate.SeqReused:
		return api.NewProblem(api.CodeSeqReused,
			"this seq was used with another body; send the same body again, or use a new seq")
	case gate.Overloaded:
		return api.NewProblem(api.CodeOverloaded, "the lock table has no room for this: "+
			"there are too many queued requests, holds, sessions or answers not yet acked, perhaps from your user "+
			"or address alone, or too many runs wait for each other; nothing was changed, so release what you do not need, "+
			"and try again after the time in Retry-After")
	case gate.Frozen:
		return problem.Frozen()
	case gate.SessionNotFound:
		return problem.NoSession()
	case gate.Unauthenticated:
		return e.unauthenticated(op.Client.Caller)
	case gate.Forbidden:
		return forbiddenCommand(op, r)
	case gate.NotWeaker:
		return problem.BadField("mode",
			"or scope asks for more than the run holds; a downgrade only weakens, so use acquire to strengthen")
	}
	panic(fmt.Sprintf("httpapi: a command ended with code %d", r.Code))
}

func (e *Executor) severalFreezes(r *gate.Result) *api.Problem {
	p := api.NewProblem(api.CodeSeveralFreezes, fmt.Sprintf("%d freezes are in effect on %s; nothing was changed, "+
		"so send the id of one, or all", len(r.Freezes), r.Freezes[0].Name.Text))
	p.Freezes = readmodel.Freezes(r.Freezes, e.clock())
	return p
}

func noMatch(op *gate.Acquire, r *gate.Result) *api.Problem {
	p := api.NewProblem(api.CodeNoMatch, fmt.Sprintf("%d of the resources below %s", r.Count, r.Missing[0].Text))
	if conditions := op.Select.Conditions(); len(conditions) > 0 {
		p.Detail += " have " + strings.Join(conditions, " and ")
	} else {
		p.Detail += " exist"
	}
	p.Detail, p.Values = fmt.Sprintf("%s, and the request needs %d", p.Detail, op.Any), make(map[string][]string)
	var pairs []string
	for key, value := range r.Values.All {
		p.Values[key], pairs = append(p.Values[key], value), append(pairs, key+"="+value)
	}
	if len(pairs) > 0 {
		p.Detail += "; there are " + strings.Join(pairs, ", ")
	}
	p.Detail += "; `lockctl resource list` shows all, and `lockctl resource set` adds one"
	return p
}

// isAboutRequest reports whether an operation removes or promotes a waiting request.
func isAboutRequest(op gate.Op) bool {
	b, isBreak := op.(*gate.Break)
	_, isPromote := op.(*gate.Promote)
	return isPromote || isBreak && b.Request != 0
}

// limitMismatch refuses a lower limit than held, that of the run's hold, which is zero if it has none.
func limitMismatch(kind gate.Kind, held uint32) *api.Problem {
	detail := fmt.Sprintf("the run holds the key with limit %d and cannot lower it; release it first, "+
		"or leave the limit out", held)
	switch {
	case held == 0:
		detail = "the run shares the reference without a limit, and cannot add one; release it first"
	case kind == gate.Reference:
		detail = fmt.Sprintf("the run holds the reference with limit %d and cannot lower it; release it first, "+
			"or ask for that limit", held)
	}
	p := api.NewProblem(api.CodeLimitMismatch, detail)
	p.Limit = held
	return p
}

// occupied reports who holds what the request asked for.
func (e *Executor) occupied(op *Operation, r *gate.Result) *api.Problem {
	p := api.NewProblem(api.CodeOccupied, "")
	p.Result = api.Occupied
	now := e.clock()
	if op.Kind == gate.Key {
		p.Key, p.Holders, p.Waiting = op.Command.Op.(*gate.Acquire).Wants[0].Name.Text, []api.Hold{}, new(uint32)
		if len(r.Conflicts) > 0 {
			p.HolderRunID = readmodel.FirstRun(r.Conflicts[0].Holders)
			p.Holders = readmodel.Holds(r.Conflicts[0].Holders, now)
			*p.Waiting = r.Conflicts[0].Waiting
		}
	} else {
		p.Conflicts = make([]api.Conflict, 0, len(r.Conflicts))
		for _, c := range r.Conflicts {
			p.Conflicts = append(p.Conflicts, readmodel.Conflict(&c, now))
		}
	}
	wasQueued := !r.Session.IsZero() // the table names the session of queued requests only
	if wasQueued {
		p.WaitedMS = new(r.Waited.Milliseconds())
	}
	p.Withdrawn, p.Repeated, p.Removed = r.Withdrawn, r.Repeated, r.Removed
	p.SameRun = r.SameRun
	switch {
	case r.Removed:
		p.Detail = "an operator has taken the request out of the queue: " + r.Reason
	case r.Withdrawn:
		p.Detail = "the request has left the queue: its names were released, " +
			"or it was granted and lost before this node could tell; acquire again if that was not intended"
	default:
		p.Detail = cmp.Or(refusal.Style{}.Occupied(p), "another run held it, or was ahead in the queue")
	}
	return p
}

// notHeldFor is notHeld with the advice that fits the operation.
func notHeldFor(op *Operation, r *gate.Result) *api.Problem {
	p := notHeld(op.Kind, r)
	_, isExtend := op.Command.Op.(*gate.Acquire)
	b, isBreak := op.Command.Op.(*gate.Break)
	switch {
	case r.SameRun:
		p.SameRun = true
		p.Detail = "the same run is at work elsewhere: it holds or waits for this in another session; " +
			"nothing was changed. If that is you, name the session, or the fencing token of the hold"
	case isExtend:
		p.Detail = "the run does not hold this any more, so there is nothing to extend; nothing was changed, " +
			"and others may have had the lock meanwhile"
	case isAboutRequest(op.Command.Op):
		p.Detail = "no request with this number waits for the name; it was granted or has left, " +
			"and nothing was changed, so check who holds the name now"
	case isBreak && b.Lift:
		p.Detail = "no persistent hold has this token, and the hold of a running job can only be broken; " +
			"nothing was changed, so check who holds the name now"
	}
	return p
}

func notHeld(kind gate.Kind, r *gate.Result) *api.Problem {
	p := api.NewProblem(api.CodeNotHeld, "the run does not hold this, or not with this token; nothing was changed, "+
		"so check who holds it before you continue")
	if r.Run == "" { // a break
		p.Detail = "no hold has this token any more, or the name is only blocked for a moment, which ends by itself; " +
			"nothing was changed, so check who holds it now before you break that"
	}
	p.Result, p.AttemptingRunID = api.NotHeld, r.Run
	if kind == gate.Key {
		p.Key = r.Missing[0].Text
		return p
	}
	p.Refs = make([]string, 0, len(r.Missing))
	for _, n := range r.Missing {
		p.Refs = append(p.Refs, n.Text)
	}
	return p
}

// forbiddenCommand explains a result with the code gate.Forbidden.
func forbiddenCommand(op *Operation, r *gate.Result) *api.Problem {
	user := op.Command.Caller.User
	_, isAcquire := op.Command.Op.(*gate.Acquire)
	switch {
	case r.Request != 0:
		return problem.ForbiddenTo(user, fmt.Sprintf("the request also waits for names that the user %s may not break; "+
			"an admin replaces all its rules with `lockctl user set %[1]s`", problem.UserName(user)))
	case len(r.Missing) > 0 && (!isAcquire || r.NeedsBreak):
		return problem.Forbidden(user, access.Break, r.Missing[0])
	case len(r.Missing) > 0:
		return problem.Forbidden(user, access.Lock, r.Missing[0])
	case !r.Session.IsZero():
		return problem.ForeignSession(user)
	case r.Withdrawn:
		return problem.ForbiddenTo(user, "the request has left the queue, "+
			"because the token that it was sent with was revoked; acquire again with a new seq")
	}
	return problem.ForbiddenTo(user, fmt.Sprintf(
		"the user %s has no lock permission, and so cannot open a session; "+
			"an admin replaces all its rules with `lockctl user set %[1]s`", problem.UserName(user)))
}
