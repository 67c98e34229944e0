package httpapi

import (
	"cmp"
	"strings"

	"github.com/hashicorp/go-hclog"

	"lockd/gate"
	"lockd/transport/httpapi/internal/problem"
)

// formerClaims is the rule of level 6 for a release with seq or from lockctl: it is a success unless it reports another
// outcome. The nodes of that level follow it, so all must until the level is raised. Delete this file when
// gate.MinLevel has passed 6.
type formerClaims struct {
	level  func() uint32
	logger hclog.Logger
}

// applies reports whether that rule decides on a release which reports neither a failure nor unfinished work. It logs
// each release that means something else at level 7, so that an operator finds the clients that are still to upgrade.
func (c *formerClaims) applies(r *request, op *gate.Release, f releaseFields) bool {
	if f.once.Seq == 0 && (f.success || !strings.HasPrefix(r.agent, "lockctl")) {
		return false
	}
	isFormer := c.level() < gate.StatedSuccessLevel
	if !f.success && !op.Withdraw && r.problem == nil {
		message := "a release states no outcome, so it is not a success; a client of 0.10.0 means one, and must be upgraded"
		if isFormer {
			message = "a release states no outcome, and is a success only until \"upgrade finish\"; upgrade its client first"
		}
		c.logger.Warn(message, "user", problem.UserName(r.who.User), "address", cmp.Or(r.who.Address, "socket"),
			"program", r.caller().Name)
	}
	return isFormer
}
