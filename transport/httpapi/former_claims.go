package httpapi

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/hashicorp/go-hclog"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/problem"
)

// formerClaims is the rule of level 6 for a release with seq or from lockctl: it is a success unless it reports another
// outcome. The nodes of that level follow it, so all must until the level is raised. Delete this file when
// gate.MinLevel has passed 6.
type formerClaims struct {
	node   Node
	logger hclog.Logger
	budget *messageBudget
}

// applies reports whether that rule decides on a release which reports neither a failure nor unfinished work. It logs
// each release that means something else at level 7, so that an operator finds the clients that are still to upgrade.
func (c *formerClaims) applies(r *request, op *gate.Release, f releaseFields) bool {
	if f.once.Seq == 0 && (f.success || !strings.HasPrefix(r.agent, "lockctl")) {
		return false
	}
	if f.success || op.Withdraw { // each copy of a seq must be the same command, whatever level its node has applied
		return f.once.Seq != 0
	}
	_, _, _, hasCaughtUp := c.node.Stale()
	isFormer := c.node.Level() < gate.StatedSuccessLevel
	if isFormer && !hasCaughtUp { // the level may have been raised in the log that this node lacks
		r.refuse(api.NewProblem(api.CodeNoLeader, "this node is still catching up; try again, or state the outcome"))
	}
	if r.problem == nil {
		c.log(r, op.Gives[0].Name, isFormer)
	}
	return isFormer
}

// log names the lock and the client in the message, because the logger merges equal ones.
func (c *formerClaims) log(r *request, name gate.Name, isFormer bool) {
	const what = "a release states no outcome: "
	effect := "it is not a success, but a client of 0.10.0 means one: upgrade that"
	if isFormer {
		effect = `it is a success only until "upgrade finish": upgrade its client first`
	}
	client := problem.UserName(r.who.User) + " at " + cmp.Or(r.who.Address, "socket")
	message := fmt.Sprintf("%s%q by %s", what, tokenPattern.ReplaceAllString(name.Text, "[token]"), client)
	c.logger.Warn(c.budget.admit(what+client, message, what+"more by "+client, what+"more by other clients"),
		"program", r.caller().Name, "effect", effect)
}
