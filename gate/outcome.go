package gate

// A SuccessClaim says whether a release claims that the work has succeeded (rule 29).
type SuccessClaim uint8

// The numbers are in the log.
const (
	// ImplicitClaim is that of a sender which names the hold's session, unless that is private.
	ImplicitClaim SuccessClaim = 0
	// ExplicitClaim also counts if the release does not name the hold's session.
	ExplicitClaim SuccessClaim = 1
	// NoClaim is that of a release which says nothing about the work, as in a clean-up.
	NoClaim SuccessClaim = 2
)

// SuccessClaimLevel is the level from which a release may have another claim than ImplicitClaim.
const SuccessClaimLevel = 6

// StatedSuccessLevel is the level from which a node claims a success only for a release that states one.
const StatedSuccessLevel = uint32(releasesTellVerdict)

// unclaimedFailure is the failure of a hold that needs an outcome, and is released without one.
const unclaimedFailure = "released without a claim of success"

// forHold returns op with the outcome that it reports for h.
func (op *Release) forHold(h *Hold) Release {
	if op.Claim != NoClaim {
		return *op
	}
	decided := *op
	switch {
	case h.IsKept(): // its job has ended before
	case h.UntilSuccess || h.KeepOnFailure > 0:
		decided.Failure = unclaimedFailure
	default:
		decided.Unfinished = !h.Session.IsZero() || h.Unrepaired != nil
	}
	return decided
}

// spares reports whether g, a part of op, leaves h alone. A repeated clean-up must not lift the failure that its job
// has left, and neither must that of a retry which has given up waiting.
func (op *Release) spares(g Give, h *Hold) bool {
	return op.Claim == NoClaim && g.Token == 0 && h.IsKeptFailure()
}
