package gate

import "slices"

// A SuccessClaim says whether a release claims that the work has succeeded (rule 29).
type SuccessClaim uint8

// The numbers are in the log.
const (
	// ImplicitClaim is that of a sender which reports every other outcome in Failure or Unfinished.
	ImplicitClaim SuccessClaim = 0
	// ExplicitClaim also counts if the release does not name the hold's session.
	ExplicitClaim SuccessClaim = 1
	// NoClaim is that of a release which says nothing about the work, as in a clean-up.
	NoClaim SuccessClaim = 2
)

// SuccessClaimLevel is the level from which a release may have another claim than ImplicitClaim.
const SuccessClaimLevel = 6

// unclaimedFailure is the failure of a hold that needs an outcome, and is released without one.
const unclaimedFailure = "released without a claim of success"

// forHold returns op with the outcome that it reports for h.
func (op *Release) forHold(h *Hold) *Release {
	if op.Claim != NoClaim {
		return op
	}
	decided := *op
	switch {
	case h.IsKept(): // only a caller that has seen the kept hold knows its token
		decided.Unfinished = !slices.Contains(op.Gives, Give{Name: h.Name, Token: h.Token})
	case h.UntilSuccess || h.KeepOnFailure > 0:
		decided.Failure = unclaimedFailure
	default:
		decided.Unfinished = !h.Session.IsZero() || h.Unrepaired != nil
	}
	return &decided
}
