package httpapi

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/usertoken"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

func listUsers(r *request) operation.Operation {
	return r.ask(readmodel.Query{Op: readmodel.OpUsers, After: r.nameParam("after"), Limit: r.pageSize()})
}

func getUser(r *request) operation.Operation {
	return r.ask(readmodel.Query{Op: readmodel.OpUser, User: asInJSON(r.userArg())})
}

// userArg returns the name of the user in the path.
func (r *request) userArg() string {
	name, err := url.PathUnescape(r.arg)
	if err != nil || len(name) > access.MaxNameBytes {
		r.refuse(problem.NoUser(r.arg))
	}
	return name
}

func getAccess(r *request) operation.Operation { return r.ask(readmodel.Query{Op: readmodel.OpAccess}) }

func getPermission(r *request) operation.Operation {
	verb, err := access.ParseVerb(r.params.Get("verb"))
	if err != nil {
		r.refuseField("verb", "must be read, lock, break or admin")
	}
	var name gate.Name
	if verb != access.Admin {
		name = r.keyOrRef(r.params.Get("key"), r.params.Get("ref"))
	}
	return r.ask(readmodel.Query{
		Op: readmodel.OpPermission, User: r.nameParam("user"), Verb: verb, Kind: name.Kind, Text: name.Text,
	})
}

// userHandler changes the registry of users.
type userHandler struct{ *Config }

func (h *userHandler) addUser(x *exchange, r *request) *api.Problem {
	var b api.UserAdd
	r.read(&b)
	r.checkText("name", b.Name, access.MaxNameBytes)
	token, hash := r.newToken(b.Token)
	op := &access.AddUser{Name: b.Name, Token: hash, Rules: r.rules(b.Allow), Until: r.expiry(b.Expiry, h.Clock())}
	if p := cmp.Or(r.problem, h.checkFounders()); p != nil {
		return p
	}
	return h.issueToken(x, r, op, b.Name, token)
}

// checkFounders returns a problem while the cluster is still forming, because credentials would lack addresses.
// Clients repeat the request.
func (h *userHandler) checkFounders() *api.Problem {
	isNew := func(m membership.Listed) bool { return m.State == membership.Joining }
	if joined := len(slices.DeleteFunc(h.Node.ListMembers(), isNew)); h.Founders > 1 && joined < h.Founders {
		return api.NewProblem(api.CodeNoLeader, fmt.Sprintf("only %d of the %d members in initial-cluster have "+
			"joined, so credentials would lack addresses; start the others, or correct that list", joined, h.Founders))
	}
	return nil
}

func (h *userHandler) rotateToken(x *exchange, r *request) *api.Problem {
	var b api.UserRotate
	r.readOptional(&b)
	token, hash := r.newToken(b.Token)
	op := &access.RotateToken{
		Name: r.userArg(), Token: hash, Now: b.Now, Until: r.expiry(b.Expiry, h.Clock()), Forever: b.Forever,
	}
	if op.Forever && op.Until != 0 {
		r.refuseField("forever", "contradicts for and until; send one of the three")
	}
	return h.issueToken(x, r, op, op.Name, token)
}

func (h *userHandler) setRules(x *exchange, r *request) *api.Problem {
	var b api.UserRules
	r.read(&b)
	return h.serveChange(x, r, &access.SetRules{Name: r.userArg(), Rules: r.rules(b.Allow)})
}

func (h *userHandler) removeUser(x *exchange, r *request) *api.Problem {
	return h.serveChange(x, r, &access.RemoveUser{Name: r.userArg()})
}

func (h *userHandler) closeAccess(x *exchange, r *request) *api.Problem {
	r.readOptional(new(struct{}))
	return h.serveChange(x, r, &access.CloseAccess{})
}

// rules reads the field allow. It drops rules that appear twice.
func (r *request) rules(texts []string) (rules access.Rules) {
	if texts == nil || len(texts) > access.MaxRules {
		r.refuseField("allow", fmt.Sprintf(
			`must list at most %d rules; send a list such as ["lock prod"], or [] for none`, access.MaxRules))
		return nil
	}
	for i, text := range texts {
		rule, err := access.ParseRule(text)
		if err != nil {
			r.refuseField(fmt.Sprintf("allow[%d]", i), "is not a valid rule; "+err.Error())
		}
		if !slices.Contains(rules, rule) {
			rules = append(rules, rule)
		}
	}
	return rules
}

// newToken returns the token that the client has made, or else a new one.
func (r *request) newToken(token string) (string, access.Hash) {
	if token == "" {
		token, _ = usertoken.New(rand.Reader) // crypto/rand never fails
	}
	hash, err := usertoken.Hash(token)
	if err != nil {
		r.refuseField("token", "is not a lockd token; leave it out, and the node makes one")
	}
	return strings.TrimSpace(token), hash
}

func (h *userHandler) serveChange(x *exchange, r *request, op access.Op) *api.Problem {
	message, p := h.changeUsers(x, r, op)
	if p != nil {
		return p
	}
	if set, ok := op.(*access.SetRules); ok && len(set.Rules) == 1 { // a released level has fixed the result's text
		message = set.Name + " has 1 rule"
	}
	return x.done("%s", message)
}

// changeUsers returns the message of an operation that was accepted, or else a problem.
func (h *userHandler) changeUsers(x *exchange, r *request, op access.Op) (string, *api.Problem) {
	if r.problem != nil {
		return "", r.problem
	}
	switch result, err := h.Node.ChangeUsers(x.r.Context(), &access.Command{Caller: x.who.Caller, Op: op}); {
	case errors.Is(err, cluster.ErrOutcomeUnknown):
		return "", api.NewProblem(api.CodeOutcomeUnknown,
			"the change may have been applied, or may still be; check `lockctl user list` before you retry")
	case err != nil:
		return "", operation.NodeProblem(err, nil)
	case result.Code == access.Accepted:
		_ = h.Node.CatchUp(x.r.Context()) // so that the next request here finds the change; it is made anyway
		return result.Message, nil
	case result.Code == access.Unauthenticated:
		return "", problem.Unauthenticated(h.Node.Users(), x.who.Caller, 0)
	case result.Code == access.Forbidden:
		return "", problem.Forbidden(x.who.User, access.Admin, gate.Name{})
	case result.Code == access.Invalid:
		return "", api.NewProblem(api.CodeInvalidRequest, result.Message)
	case result.Code == access.NotUser:
		return "", api.NewProblem(api.CodeUserNotFound, result.Message)
	default:
		return "", api.NewProblem(api.CodeUsersRefused, result.Message)
	}
}

// issueToken applies op, which gives user the token, and answers with the credentials.
func (h *userHandler) issueToken(x *exchange, r *request, op access.Op, user, token string) *api.Problem {
	if _, p := h.changeUsers(x, r, op); p != nil {
		return p
	}
	credentials := api.Credentials{User: user, Token: token}
	if u := h.Node.Users().ByName(user); u != nil {
		credentials.ExpiresAt = readmodel.DescribeLife(u.Life).ExpiresAt
		credentials.FormerExpiresAt = readmodel.DescribeLife(u.FormerLife).ExpiresAt
	}
	for _, m := range h.Node.Status(x.r.Context()).Members {
		if m.ClientURL != "" {
			credentials.Addresses = append(credentials.Addresses, m.ClientURL)
		}
	}
	if h.OwnAuthority != nil && h.OwnAuthority() {
		authority, err := h.Membership.ClientAuthority()
		if err != nil {
			return operation.NodeProblem(err, nil)
		}
		credentials.CA = string(authority)
	}
	return x.ok(credentials)
}
