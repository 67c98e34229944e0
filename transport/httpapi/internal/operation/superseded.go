package operation

import (
	"fmt"

	"lockd/api"
	"lockd/gate"
)

// superseded explains which of rules 6, 19 and 31 has refused an acquire.
func superseded(op *gate.Acquire, r *gate.Result) *api.Problem {
	p := api.NewProblem(api.CodeSuperseded, "")
	p.SupersededBy, p.BuildNumber, p.SupersededByBuild = r.SupersededBy, op.BuildNumber, r.BuildNumber
	switch {
	case r.SupersededBy == "":
		p.Ref = op.Wants[0].Name.Text
		p.Detail = fmt.Sprintf("build %d is older than build %d, which has already locked %s; to roll back, "+
			"freeze it, acquire with through, and unfreeze it when the fixed build is waiting; "+
			"if the counter has restarted, use `lockctl lock reset-build-number REF`",
			op.BuildNumber, r.BuildNumber, p.Ref)
	case r.SupersededBy == r.Run:
		p.Detail = fmt.Sprintf("run %q has asked again with other options, and that request has replaced this one",
			r.Run)
	case op.BuildNumber != 0 && op.BuildNumber < r.BuildNumber:
		p.Detail = fmt.Sprintf("build %d is older than build %d of run %q, which replaces it",
			op.BuildNumber, r.BuildNumber, r.SupersededBy)
	case op.BuildNumber != 0 && op.BuildNumber == r.BuildNumber:
		p.Detail = fmt.Sprintf("run %q of the same build %d asked for the same lock later, and replaces this request",
			r.SupersededBy, r.BuildNumber)
	default:
		p.Detail = fmt.Sprintf("run %q asked for the same lock later, and replaces this request", r.SupersededBy)
	}
	return p
}

func tooManyBuildNumbers() *api.Problem {
	return api.NewProblem(api.CodeTooManyBuildNumbers, fmt.Sprintf("one user can give build numbers to %d references, "+
		"and all users to %d; nothing was changed, so run `lockctl lock reset-build-number` for those no longer in use",
		gate.MaxBuildRecords/gate.Share, gate.MaxBuildRecords))
}
