package httpapi

import (
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
)

// acquireFields are the fields that both kinds of acquire have. Callers fill it by position,
// so that the compiler notices a forgotten field.
type acquireFields struct {
	run, outer, session, reason string
	ttl, wait, minHold          api.Duration
	poll                        *api.Duration
	persistent, latest          bool
	once                        *api.Once
	open                        *api.SessionOpen
}

// acquire completes op, which has its names already.
func (r *request) acquire(kind gate.Kind, op *gate.Acquire, f acquireFields) operation.Operation {
	op.Run = r.acquiringRun(f)
	r.checkText("reason", f.reason, gate.MaxReasonBytes)
	op.Reason, op.Persistent = f.reason, f.persistent
	r.checkText("outer_run_id", f.outer, gate.MaxRunBytes)
	op.Outer = f.outer
	op.TTL, op.Wait = time.Duration(f.ttl), time.Duration(f.wait)
	checkRange(r, "ttl", op.TTL, gate.MinTTL, gate.MaxTTL)
	checkRange(r, "wait", op.Wait, 0, gate.MaxLongWait)
	op.Latest, op.MinHold = f.latest, time.Duration(f.minHold)
	checkRange(r, "min_hold", op.MinHold, 0, gate.MaxWindow)
	checkRange(r, "keep_on_failure", op.KeepOnFailure, time.Second, gate.MaxHoldFor)
	if op.Reason == "" && (op.First || op.Through != "") {
		r.refuseField("reason", "is missing; with first or through, say why, for the waiting jobs")
	}
	poll := op.Wait + waitGrace
	if f.poll != nil {
		poll = time.Duration(*f.poll)
		checkRange(r, "poll", poll, 0, api.MaxPoll)
	}
	r.checkLifetime(op, f)
	if f.open != nil {
		if op.Open = r.sessionOpen("open.", f.open); f.once.Seq == 0 {
			r.refuseField("open", "needs session and seq; reserve a session with POST /v1/sessions, and send its id")
		}
	}
	if f.session == "" {
		op.Client = r.caller()
	} else {
		op.Client.Address = r.share() // the session says the rest
	}
	if op.TTL > 0 {
		op.Nonce = newNonce()
		r.who.UseSessionBriefly(op.TTL, min(op.Wait, poll)) // never refused: it may be the next poll of a waiter
	}
	done := r.command(kind, op, f.session, f.once)
	done.Poll, done.Polls = poll, f.poll != nil
	done.HasNewRun = f.run == ""
	return done
}

// acquiringRun returns the run id of an acquire. It makes one if the caller never needs it before the response.
func (r *request) acquiringRun(f acquireFields) string {
	switch {
	case f.run != "" || r.has("run_id"):
		r.checkRun(f.run)
	case f.ttl == 0 && f.session == "" && !f.persistent && !r.has("hold_for") && !r.has("extend"):
		// checkLifetime has better advice
	case f.persistent || f.ttl == 0:
		r.refuseField("run_id", "is missing; only a lock that expires with its ttl needs none, so send ttl or run_id")
	case f.poll != nil:
		r.refuseField("run_id", "is missing; with poll, send a new one such as a UUID, and the same in each repeat")
	default:
		return "run-" + strings.ToLower(rand.Text())
	}
	return f.run
}

// checkLifetime refuses an acquire that does not say when its holds end, or whose other fields need another lifetime.
func (r *request) checkLifetime(op *gate.Acquire, f acquireFields) {
	hasLease := op.TTL != 0 || f.session != ""
	switch {
	case op.Latest && (op.Wait == 0 || f.session == "" || f.once.Seq == 0):
		r.refuseField("latest",
			"needs wait, session and seq, so that a repeat cannot come back as the newest; send all three")
	case op.UntilSuccess && op.MinHold == 0:
		r.refuseField("until_success", "needs min_hold; send the time for which a success blocks the name")
	case op.UntilSuccess && (f.persistent || !hasLease):
		r.refuseField("until_success", "is not for persistent holds, which are never a success; send session or ttl")
	case op.TTL != 0 && f.session != "":
		r.refuseField("ttl",
			"cannot be combined with session; send ttl to open a session for this lock alone, or the id of a session")
	case op.TTL != 0 && f.once.Seq != 0:
		r.refuseField("ttl", "cannot be combined with seq; open a session with POST /v1/sessions and send its id")
	case op.TTL != 0 && f.persistent && op.Wait == 0:
		r.refuseField("ttl", "does not limit a persistent hold, only its wait; send either ttl or persistent")
	case op.Wait > 0 && !hasLease:
		r.refuseField("wait", "needs session or ttl, so that the request ends with its client; send one of them")
	case !hasLease && !f.persistent && op.HoldFor == 0 && !op.Extend && !r.has("session"):
		r.refuseField("ttl", `is missing; send a ttl such as "1m" and renew it, or "persistent": true for a lock that `+
			"outlives a crash")
	}
}

// setAttributes checks and converts the attributes of an acquire of references. op has its names and limit.
func (r *request) setAttributes(op *gate.Acquire, b *api.LockAcquire) {
	op.Attributes, op.Extend = gate.Attributes{
		Any: b.Any, HoldFor: time.Duration(b.HoldFor), First: b.First, KeepOnFailure: time.Duration(b.KeepOnFailure),
		UntilSuccess: b.UntilSuccess,
	}, b.Extend
	checkRange(r, "any", op.Any, 1, api.MaxRefs)
	r.setSelector(op, b)
	checkRange(r, "hold_for", op.HoldFor, time.Second, gate.MaxHoldFor)
	setsEnd, field := op.HoldFor != 0 || op.Extend, "hold_for"
	if op.Extend {
		field = "extend"
	}
	switch {
	case int(op.Any) > len(op.Wants) && b.Where == nil:
		r.refuseField("any", fmt.Sprintf("is %d, but there are only %d different references; name more, or ask for fewer",
			op.Any, len(op.Wants)))
	case setsEnd && b.MinHold != 0:
		r.refuseField(field, "cannot be combined with min_hold; send one of the two")
	case setsEnd && !b.Persistent && (b.Session != "" || b.TTL != 0):
		r.refuseField(field, "is for persistent holds; send persistent, or neither session nor ttl")
	}
	r.setThrough(op, b)
	r.setBuildNumber(op, b)
}

func (r *request) setThrough(op *gate.Acquire, b *api.LockAcquire) {
	refs := b.AllThrough()
	switch {
	case b.Through == "" && (len(refs) > 0 || r.has("through")):
		r.refuseField("through", "is missing; it may not be empty")
	case len(refs) > gate.MaxThrough:
		r.refuseField("also_through", fmt.Sprintf("has more than %d entries; send fewer", gate.MaxThrough-1))
		return
	}
	for i, text := range refs {
		field := "through"
		if i > 0 {
			field = fmt.Sprintf("also_through[%d]", i-1)
		}
		ref := r.ref(field, text).Text
		if r.problem == nil && !op.ThroughMatters(ref, op.Wants) {
			r.refuseField(field, fmt.Sprintf("is %q, and %q is not below it; name the reference that is frozen",
				ref, op.Wants[0].Name.Text))
		}
		op.AddThrough(ref)
	}
	if len(op.AlsoThrough) > gate.MaxThroughBytes {
		r.refuseField("also_through", fmt.Sprintf("has more than %d bytes; send fewer references", gate.MaxThroughBytes))
	}
}
