package httpapi

import (
	"cmp"
	"strings"
	"unicode"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
)

// releaseFields are the fields that both kinds of release have. Callers fill it by position,
// so that the compiler notices a forgotten field.
type releaseFields struct {
	api.Failed
	success, closes bool
	session         string
	once            *api.Once
}

// readRelease is read for a release. Its caller must not just drop a field that was meant to report the outcome.
func (r *request) readRelease(body any) {
	r.read(body)
	r.adviseOnUnknown("", `To report the outcome, send "success": true or "failure": "WHY"`)
}

// release completes a release that has its names already.
func (r *request) release(kind gate.Kind, op *gate.Release, f releaseFields) operation.Operation {
	isDenial := !f.success && f.Failure == "" && !f.Unfinished && !op.Withdraw && r.has("success")
	switch {
	case f.Failure == "" && r.has("failure"):
		r.refuseField("failure", "is empty; send any text if the work has failed, and leave it out after a success")
	case f.success && (f.Failure != "" || f.Unfinished || op.Withdraw):
		r.refuseField("success", "cannot be combined with failure, unfinished or withdraw; send one outcome")
	case isDenial:
		f.Failure = "failed"
	case f.Failure == "" && f.NoKeep:
		r.refuseField("no_keep", "needs failure; send any text as the failure that is not to be kept")
	case f.Failure != "" && op.Withdraw:
		r.refuseField("failure", "cannot be combined with withdraw, which ends no hold; send one of the two")
	}
	if f.closes && f.session == "" {
		r.refuseField("close", "needs session; send the id of the session to be closed")
	}
	op.Failure, op.NoKeep, op.Close = storableFailure(f.Failure), f.NoKeep, f.closes
	op.Unfinished = f.Unfinished
	op.Claim = r.successClaim(op, f)
	return r.command(kind, op, f.session, f.once)
}

// successClaim tells a claim of a success from a clean-up that says nothing about the work (rule 29).
func (r *request) successClaim(op *gate.Release, f releaseFields) gate.SuccessClaim {
	switch {
	case f.Failure != "", f.Unfinished, r.formerClaims.applies(r, op, f):
		return gate.ImplicitClaim
	case f.success:
		return gate.ExplicitClaim
	}
	return gate.NoClaim
}

// storableFailure makes one short line of a text such as an exception's. A refusal would leave the lock held.
func storableFailure(text string) string {
	if strings.ContainsFunc(text, unicode.IsControl) {
		text = cmp.Or(strings.Join(strings.FieldsFunc(text, unicode.IsControl), " "), "failed")
	}
	if len(text) > gate.MaxFailureBytes {
		const more = "..."
		return strings.ToValidUTF8(text[:gate.MaxFailureBytes-len(more)], "") + more
	}
	return text
}

// checkReleasingRun is checkRun with advice for a caller that has left the run id to the node.
func (r *request) checkReleasingRun(run string) {
	if run == "" {
		r.refuseField("run_id", "is missing; send the run_id of the grant")
	}
	r.checkRun(run)
}
