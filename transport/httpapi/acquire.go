package httpapi

import (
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
