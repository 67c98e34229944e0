package access

import (
	"cmp"
	"fmt"
	"slices"

	"lockd/gate"
)

// Op is an operation on the registry. Operations are entries of the log.
type Op interface {
	apply(*Registry, Moment) (*Registry, Result)
}

// A Moment is the time of a log entry, and the level that the log has reached with it.
type Moment struct {
	Now   gate.Wall
	Level uint32
}

// life returns that of a token which is made at this moment.
func (at Moment) life(until gate.Wall) Life {
	if at.Level < LifeLevel {
		return Life{}
	}
	return Life{Made: at.Now, Until: until}
}

// Command is an operation with its caller.
type Command struct {
	Caller gate.Caller
	Op     Op
}

// Needs returns the lowest level that has the operation and all fields that it uses, and a name for what requires it.
// A node must keep the command out of a log that has not reached that level.
func (c *Command) Needs() (level uint32, feature string) {
	const expiry = "a token that expires"
	switch op := c.Op.(type) {
	case *AddUser:
		if op.Until != 0 {
			return LifeLevel, expiry
		}
	case *RotateToken:
		if op.Until != 0 || op.Forever {
			return LifeLevel, expiry
		}
	case *ExpireTokens, *NoteUse:
		return LifeLevel, expiry
	case *SignOut:
		return LifeLevel, "a sign-out"
	}
	return 1, ""
}

// AddUser adds a user. The caller has made a new random token. So a repeated AddUser is known
// by its token and accepted again.
type AddUser struct {
	Name  string
	Token Hash
	Rules Rules
	// Until is when the token expires, or zero.
	Until gate.Wall
}

// SetRules replaces all rules of a user.
type SetRules struct {
	Name  string
	Rules Rules
}

// RotateToken gives a user a new token. The token before it works for FormerTokenLasts or until
// the next rotation, or ends at once if Now is set.
type RotateToken struct {
	Name  string
	Token Hash
	Now   bool
	// Until is when the new token expires. Without Until and Forever, it lasts as long as the one
	// that it replaces was meant to.
	Until   gate.Wall
	Forever bool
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
func (r *Registry) Apply(cmd *Command, at Moment) (*Registry, Result) {
	switch {
	case !r.Accepts(cmd.Caller):
		return r, Result{Code: Unauthenticated}
	case !r.May(cmd.Caller.User, Admin, gate.Name{}):
		return r, Result{Code: Forbidden}
	}
	after, result := cmd.Op.apply(r, at)
	if result.Code != Accepted {
		return r, result
	}
	return after, result
}

func (op *AddUser) apply(r *Registry, at Moment) (*Registry, Result) {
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
	case at.life(op.Until).HasExpired(at.Now):
		return nil, expiredAlready()
	case len(r.users) >= MaxUsers:
		return nil, result(Full, "the cluster has %d users, which is the maximum. "+
			"First run `lockctl user remove NAME`", MaxUsers)
	}
	header := r.header
	header.LastNumber++
	added := &User{Name: op.Name, Number: header.LastNumber, Token: op.Token, Rules: slices.Clone(op.Rules)}
	added.Life = at.life(op.Until)
	return newRegistry(header, append(slices.Clone(r.users), added)), result(Accepted, "%s is a user", op.Name)
}

func tokenUsed() Result {
	return result(TokenUsed, "this token was given to a user before: make a new one")
}

func expiredAlready() Result {
	return result(Invalid, "the token would have expired already by the cluster's clock: choose a later time")
}

func notUser(name string) Result {
	return result(NotUser, "%q is not a user. `lockctl user list` shows the users", name)
}

func (op *SetRules) apply(r *Registry, _ Moment) (*Registry, Result) {
	u := r.ByName(op.Name)
	if u == nil {
		return nil, notUser(op.Name)
	}
	if err := checkRules(op.Rules); err != nil {
		return nil, result(Invalid, "%v", err)
	}
	after := r.clone()
	after.edit(u.ID()).Rules = slices.Clone(op.Rules)
	return after, result(Accepted, "%s has %d rules", op.Name, len(op.Rules))
}

func (op *RotateToken) apply(r *Registry, at Moment) (*Registry, Result) {
	u, owner := r.ByName(op.Name), r.byToken[op.Token].User
	switch {
	case u == nil:
		return nil, notUser(op.Name)
	case op.Token == Hash{}:
		return nil, result(Invalid, "a user needs a token")
	case owner != gate.Nobody && u.Token != op.Token:
		// This may be an earlier rotation that comes late. It must not end the current token.
		return nil, tokenUsed()
	case owner == gate.Nobody && at.life(op.Until).HasExpired(at.Now):
		return nil, expiredAlready()
	}
	users := slices.Clone(r.users)
	users[r.places[u.ID()]] = op.rotate(*u, at)
	after := newRegistry(r.header, users)
	switch {
	case op.Now:
		return after, result(Accepted, "%s has a new token, and all earlier ones are revoked", op.Name)
	case at.Level >= LifeLevel:
		return after, result(Accepted, "%s has a new token. The former one works for a week at most", op.Name)
	}
	return after, result(Accepted,
		"%s has a new token. The former one works until the next `lockctl user rotate %[1]s`", op.Name)
}

func (op *RotateToken) rotate(u User, at Moment) *User {
	if u.Token != op.Token {
		until := op.Until
		if until == 0 && !op.Forever && u.Life.Until != 0 {
			until = at.Now + u.Life.Until - u.Life.Made
		}
		if at.Level >= LifeLevel {
			u.FormerLife = u.Life.retire(at.Now)
		}
		u.Token, u.Former = op.Token, u.Token
		u.Life = at.life(until)
		u.Serial++
	}
	if op.Now {
		u.Former, u.FormerLife = Hash{}, Life{}
	}
	return &u
}

func (op *RemoveUser) apply(r *Registry, _ Moment) (*Registry, Result) {
	i := r.index(op.Name)
	if i < 0 {
		return nil, notUser(op.Name)
	}
	return newRegistry(r.header, slices.Delete(slices.Clone(r.users), i, i+1)), result(Accepted, "%s is no longer a user", op.Name)
}

func (*CloseAccess) apply(r *Registry, _ Moment) (*Registry, Result) {
	after := *r
	after.header.Open = false
	return &after, result(Accepted, "the cluster is closed: requests need a token")
}
