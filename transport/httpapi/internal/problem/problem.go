package problem

import (
	"cmp"
	"fmt"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
)

// BadField refuses one field of a request. detail continues a sentence that begins with the field's
// name, and says what to send instead.
func BadField(field, detail string) *api.Problem {
	err := api.FieldError{Field: field, Detail: detail}
	return api.NewProblem(api.CodeInvalidRequest, err.Error())
}

// NoSession refuses a session that the lock table does not contain.
func NoSession() *api.Problem {
	return api.NewProblem(api.CodeSessionNotFound,
		"the session was never opened, is closed or has expired; open a new one and treat its locks as lost")
}

// NoUser refuses a name that no user has.
func NoUser(name string) *api.Problem {
	return api.NewProblem(api.CodeUserNotFound,
		fmt.Sprintf("%.100q is not a user; `lockctl user list` shows the users", name))
}

// Frozen refuses a grant or a keepalive after a restore.
func Frozen() *api.Problem {
	return api.NewProblem(api.CodeFrozen,
		"the cluster was restored, and neither grants locks nor renews sessions yet; after `lockctl thaw`, it still "+
			"waits for the longest TTL. `lockctl status` shows how far it is, and what an admin can do")
}

// CheckCaller returns the problem of a caller whose API token is not valid any more.
func CheckCaller(users *access.Registry, caller gate.Caller) *api.Problem {
	if users.Accepts(caller) {
		return nil
	}
	return Unauthenticated(users, caller, 0)
}

// CheckRule also returns the problem of a caller who has no rule for verb on name.
func CheckRule(users *access.Registry, caller gate.Caller, verb access.Verb, name gate.Name) *api.Problem {
	if p := CheckCaller(users, caller); p != nil || users.May(caller.User, verb, name) {
		return p
	}
	return Forbidden(caller.User, verb, name)
}

// UserName returns the name by which responses call a user, also gate.Nobody.
func UserName(user gate.User) string { return cmp.Or(user.Name(), api.UserNobody) }

// Unauthenticated refuses a caller without a valid API token. users may be behind the leader's registry, so a token
// whose time has come by now counts as expired.
func Unauthenticated(users *access.Registry, caller gate.Caller, now gate.Wall) *api.Problem {
	switch life := users.LifeOf(access.TokenOf(caller)); {
	case caller.User == gate.Nobody:
		return NoToken()
	case !life.HasExpired(now):
		return UnknownToken()
	case users.ByName(caller.User.Name()).Serial != caller.Serial:
		return expired(life, "it was replaced before, so use the user's newer credentials")
	default:
		return expired(life,
			"an admin makes a new one with `lockctl user rotate "+caller.User.Name()+" --file NEW_FILE`")
	}
}

func expired(life access.Life, remedy string) *api.Problem {
	at := time.UnixMilli(int64(life.Until)).UTC().Format(time.RFC3339)
	return api.NewProblem(api.CodeUnauthenticated, "the token expired at "+at+"; "+remedy)
}

// NoToken refuses a request without an API token.
func NoToken() *api.Problem {
	return api.NewProblem(api.CodeUnauthenticated,
		"this request needs a token; send it as `Authorization: Bearer TOKEN`, or give lockctl and the SDK "+
			"a credentials file in LOCKD_CREDENTIALS. Root on a node makes one with `lockctl user add`")
}

// UnknownToken refuses an API token that the registry does not contain.
func UnknownToken() *api.Problem {
	return api.NewProblem(api.CodeUnauthenticated,
		"the token was replaced, its user was removed, or it is another cluster's; "+
			"an admin makes a new one with `lockctl user rotate` or `lockctl user add`")
}

// ForbiddenTo refuses user for the reason in detail.
func ForbiddenTo(user gate.User, detail string) *api.Problem {
	p := api.NewProblem(api.CodeForbidden, detail)
	p.User = UserName(user)
	return p
}

// Forbidden names the rule that is missing. The zero name stands for all names.
func Forbidden(user gate.User, verb access.Verb, name gate.Name) *api.Problem {
	rule := access.Rule{Verb: verb, Name: name, Prefix: name == gate.Name{}}
	return ForbiddenTo(user, fmt.Sprintf(
		"the user %s has no rule that allows %q; "+
			"an admin replaces all its rules with `lockctl user set %[1]s`", UserName(user), rule))
}

// ForeignSession refuses user's request for another user's session.
func ForeignSession(user gate.User) *api.Problem {
	return ForbiddenTo(user,
		"the session belongs to another user; use the token of that user, or open a session of your own")
}

// NotCaughtUp refuses to serve lock data from a table that may be arbitrarily old.
func NotCaughtUp() *api.Problem {
	return api.NewProblem(api.CodeNoLeader, "this node has not caught up since it started, and does not know "+
		"which locks are held; ask another node, or run `lockctl status` to see what it waits for")
}
