package access

import (
	"cmp"
	"fmt"
	"slices"

	"lockd/gate"
)

// Op is an operation on the registry. Operations are entries of the log.
type Op interface {
	apply(*Registry) (*Registry, Result)
}

// Command is an operation with its caller.
type Command struct {
	Caller gate.Caller
	Op     Op
}

// AddUser adds a user. The caller has made a new random token. So a repeated AddUser is known
// by its token and accepted again.
type AddUser struct {
	Name  string
	Token Hash
	Rules Rules
}

// SetRules replaces all rules of a user.
type SetRules struct {
	Name  string
	Rules Rules
}

// RotateToken gives a user a new token. The token before it works until the next rotation, or
// ends at once if Now is set.
type RotateToken struct {
	Name  string
	Token Hash
	Now   bool
}

// RemoveUser removes a user. The tokens end at once.
type RemoveUser struct {
	Name string
}

// CloseAccess refuses requests without a token from now on. Nothing opens a cluster again.
type CloseAccess struct{}

// Code says how an operation ended. The numbers are on the wire between nodes: never reuse
// one.
type Code uint8

const (
	// Accepted: the registry has what the operation asked for, perhaps already before.
	Accepted Code = 1
	// Invalid: the operation breaks a rule for names, tokens or rules.
	Invalid Code = 2
	// NameTaken: another user has the name.
	NameTaken Code = 3
	// TokenUsed: the token is or was that of a user.
	TokenUsed Code = 4
	// Full: the cluster has MaxUsers.
	Full Code = 5
	// NotUser: no user has that name.
	NotUser Code = 6
	// Unauthenticated: the caller's token has ended.
	Unauthenticated Code = 7
	// Forbidden: the caller is no admin.
	Forbidden Code = 8
)

// Result is the answer to an operation. If Code is not Accepted, nothing has changed.
type Result struct {
	Code Code
	// Message says in plain English what happened and what to do.
	Message string
}

func result(code Code, format string, args ...any) Result {
	return Result{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Apply returns the registry after the command, and its result. r itself never changes.
func (r *Registry) Apply(cmd *Command) (*Registry, Result) {
	switch {
	case !r.Accepts(cmd.Caller):
		return r, Result{Code: Unauthenticated}
	case !r.May(cmd.Caller.User, Admin, gate.Name{}):
		return r, Result{Code: Forbidden}
	}
	after, result := cmd.Op.apply(r)
	if result.Code != Accepted {
		return r, result
	}
	return after, result
}

func (op *AddUser) apply(r *Registry) (*Registry, Result) {
	if err := cmp.Or(checkName(op.Name), checkRules(op.Rules)); err != nil {
		return nil, result(Invalid, "%v", err)
	}
	switch u := r.ByName(op.Name); {
	case op.Token == Hash{}:
		return nil, result(Invalid, "a user needs a token")
	case u != nil && u.Token == op.Token:
		return r, result(Accepted, "%s is a user", op.Name)
	case u != nil:
		return nil, result(NameTaken, "the user %s already exists. `lockctl user set %[1]s` changes the rules, "+
			"and `lockctl user rotate %[1]s` makes a new token", op.Name)
	case r.byToken[op.Token].User != gate.Nobody:
		return nil, tokenUsed()
	case len(r.users) >= MaxUsers:
		return nil, result(Full, "the cluster has %d users, which is the maximum. "+
			"First run `lockctl user remove NAME`", MaxUsers)
	}
	header := r.header
	header.LastNumber++
	added := &User{Name: op.Name, Number: header.LastNumber, Token: op.Token, Rules: slices.Clone(op.Rules)}
	return newRegistry(header, append(slices.Clone(r.users), added)), result(Accepted, "%s is a user", op.Name)
}

func tokenUsed() Result {
	return result(TokenUsed, "this token was given to a user before: make a new one")
}

func notUser(name string) Result {
	return result(NotUser, "%q is not a user. `lockctl user list` shows the users", name)
}

// replace returns a registry in which the user with the given name is changed. There must be one.
func (r *Registry) replace(name string, change func(*User)) *Registry {
	users, i := slices.Clone(r.users), r.index(name)
	changed := *users[i]
	change(&changed)
	users[i] = &changed
	return newRegistry(r.header, users)
}

func (op *SetRules) apply(r *Registry) (*Registry, Result) {
	if r.ByName(op.Name) == nil {
		return nil, notUser(op.Name)
	}
	if err := checkRules(op.Rules); err != nil {
		return nil, result(Invalid, "%v", err)
	}
	after := r.replace(op.Name, func(u *User) { u.Rules = slices.Clone(op.Rules) })
	return after, result(Accepted, "%s has %d rules", op.Name, len(op.Rules))
}

func (op *RotateToken) apply(r *Registry) (*Registry, Result) {
	u, owner := r.ByName(op.Name), r.byToken[op.Token].User
	switch {
	case u == nil:
		return nil, notUser(op.Name)
	case op.Token == Hash{}:
		return nil, result(Invalid, "a user needs a token")
	case owner != gate.Nobody && u.Token != op.Token:
		// This may be an earlier rotation that comes late. It must not end the current token.
		return nil, tokenUsed()
	}
	after := r.replace(op.Name, func(u *User) {
		if u.Token != op.Token {
			u.Token, u.Former = op.Token, u.Token
			u.Serial++
		}
		if op.Now {
			u.Former = Hash{}
		}
	})
	if op.Now {
		return after, result(Accepted, "%s has a new token, and all earlier ones are revoked", op.Name)
	}
	return after, result(Accepted, "%s has a new token. The former one works until the next `lockctl user rotate %[1]s`", op.Name)
}

func (op *RemoveUser) apply(r *Registry) (*Registry, Result) {
	i := r.index(op.Name)
	if i < 0 {
		return nil, notUser(op.Name)
	}
	return newRegistry(r.header, slices.Delete(slices.Clone(r.users), i, i+1)), result(Accepted, "%s is no longer a user", op.Name)
}

func (*CloseAccess) apply(r *Registry) (*Registry, Result) {
	after := *r
	after.header.Open = false
	return &after, result(Accepted, "the cluster is closed: requests need a token")
}
