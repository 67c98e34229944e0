package httpapi

import (
	"fmt"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
)

// acquireFields are the fields that both kinds of acquire have. Callers fill it by position,
// so that the compiler notices a forgotten field.
type acquireFields struct {
	run, session, reason string
	ttl, wait, minHold   api.Duration
	poll                 *api.Duration
	persistent, latest   bool
	once                 *api.Once
}

// acquire completes op, which has its names already.
func (r *request) acquire(kind gate.Kind, op *gate.Acquire, f acquireFields) operation.Operation {
	r.checkRun(f.run)
	r.checkText("reason", f.reason, gate.MaxReasonBytes)
	op.Run, op.Reason, op.Persistent = f.run, f.reason, f.persistent
	op.TTL, op.Wait = time.Duration(f.ttl), time.Duration(f.wait)
	checkRange(r, "ttl", op.TTL, gate.MinTTL, gate.MaxTTL)
	checkRange(r, "wait", op.Wait, 0, gate.MaxWait)
	op.Latest, op.MinHold = f.latest, time.Duration(f.minHold)
	checkRange(r, "min_hold", op.MinHold, 0, gate.MaxWindow)
	poll := api.DefaultPoll
	if f.poll != nil {
		poll = time.Duration(*f.poll)
		checkRange(r, "poll", poll, 0, api.MaxPoll)
	}
	switch {
	case op.Latest && (op.Wait == 0 || f.session == "" || f.once.Seq == 0):
		r.refuseField("latest",
			"needs wait, session and seq, so that a repeat cannot come back as the newest; send all three")
	case op.TTL != 0 && f.session != "":
		r.refuseField("ttl",
			"cannot be combined with session; send ttl to open a session for this lock alone, or the id of a session")
	case op.TTL != 0 && f.once.Seq != 0:
		r.refuseField("ttl", "cannot be combined with seq; open a session with POST /v1/sessions and send its id")
	case op.Wait > 0 && op.TTL == 0 && f.session == "":
		r.refuseField("wait", "needs session or ttl, so that the request ends with its client; send one of them")
	}
	if f.session == "" {
		op.Client = r.caller()
	} else {
		op.Client.Address = r.share() // the session says the rest
	}
	if op.TTL > 0 {
		op.Nonce = newNonce()
	}
	done := r.command(kind, op, f.session, f.once)
	done.Poll = poll
	return done
}

// attributes checks and converts the attributes of an acquire that names count different references.
func (r *request) attributes(b *api.LockAcquire, count int) gate.Attributes {
	a := gate.Attributes{Any: b.Any, HoldFor: time.Duration(b.HoldFor)}
	checkRange(r, "any", a.Any, 1, api.MaxRefs)
	checkRange(r, "hold_for", a.HoldFor, time.Second, gate.MaxHoldFor)
	switch {
	case int(a.Any) > count:
		r.refuseField("any", fmt.Sprintf("is %d, but there are only %d different references; name more, or ask for fewer",
			a.Any, count))
	case a.HoldFor != 0 && b.MinHold != 0:
		r.refuseField("hold_for", "cannot be combined with min_hold; send one of the two")
	case a.HoldFor != 0 && !b.Persistent && (b.Session != "" || b.TTL != 0):
		r.refuseField("hold_for", "is for persistent holds; send persistent, or neither session nor ttl")
	}
	return a
}
