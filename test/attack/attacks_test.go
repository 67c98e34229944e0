package attack

import (
	"net/http"
	"slices"
	"time"
)

// attacks is the table of all attacks, by what they use up.
var attacks = slices.Concat(noAttack, logAttacks, workAttacks, replyAttacks, readAttacks, connectionAttacks, shareAttacks)

var noAttack = []attack{{
	name: "nothing", what: "no attack, for comparison",
	run: func(a *attacker) string {
		wait(a.ctx, 10*time.Second)
		a.awaitRise(0, 1, responses("POST /v1/keys/acquire", http.StatusOK))
		return ""
	},
}}
