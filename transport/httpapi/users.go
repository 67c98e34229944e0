package httpapi

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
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
type userHandler struct {
	node Node
	// If ownCA is set, credentials contain the CA of membership.
	ownCA      bool
	membership Membership
}

func (h *userHandler) addUser(x *exchange, r *request) {
	var b api.UserAdd
	r.read(&b)
	r.checkText("name", b.Name, access.MaxNameBytes)
	token, hash := r.newToken(b.Token)
	if h.changeUsers(x, r, &access.AddUser{Name: b.Name, Token: hash, Rules: r.rules(b.Allow)}) != nil {
		h.sendCredentials(x, b.Name, token)
	}
}

func (h *userHandler) rotateToken(x *exchange, r *request) {
	var b api.UserRotate
	r.readOptional(&b)
	token, hash := r.newToken(b.Token)
	if name := r.userArg(); h.changeUsers(x, r, &access.RotateToken{Name: name, Token: hash, Now: b.Now}) != nil {
		h.sendCredentials(x, name, token)
	}
}

func (h *userHandler) setRules(x *exchange, r *request) {
	var b api.UserRules
	r.read(&b)
	h.serveChange(x, r, &access.SetRules{Name: r.userArg(), Rules: r.rules(b.Allow)})
}

func (h *userHandler) removeUser(x *exchange, r *request) {
	h.serveChange(x, r, &access.RemoveUser{Name: r.userArg()})
}

func (h *userHandler) closeAccess(x *exchange, r *request) {
	r.readOptional(new(struct{}))
	h.serveChange(x, r, &access.CloseAccess{})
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
			r.refuseField(fmt.Sprintf("allow[%d]", i), "is no rule; "+err.Error())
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
		r.refuseField("token", "is not a token of lockd; leave it out, and the node makes one")
	}
	return strings.TrimSpace(token), hash
}

func (h *userHandler) serveChange(x *exchange, r *request, op access.Op) {
	if result := h.changeUsers(x, r, op); result != nil {
		x.done("%s", result.Message)
	}
}

// changeUsers returns the result of an operation that was accepted. Otherwise it refuses the request
// and returns nil.
func (h *userHandler) changeUsers(x *exchange, r *request, op access.Op) *access.Result {
	if r.problem != nil {
		x.refuse(r.problem)
		return nil
	}
	switch result, err := h.node.ChangeUsers(x.r.Context(), &access.Command{Caller: x.who.Caller, Op: op}); {
	case errors.Is(err, cluster.ErrOutcomeUnknown):
		x.refuse(api.NewProblem(api.CodeOutcomeUnknown,
			"the change may have been made or may yet be; look with `lockctl user list` before you repeat it"))
	case err != nil:
		x.refuse(operation.NodeProblem(err, nil))
	case result.Code == access.Accepted:
		_ = h.node.CatchUp(x.r.Context()) // so that the next request here finds the change; it is made anyway
		return &result
	case result.Code == access.Unauthenticated:
		x.refuse(problem.Unauthenticated(x.who.User))
	case result.Code == access.Forbidden:
		x.refuse(problem.Forbidden(x.who.User, access.Admin, gate.Name{}))
	case result.Code == access.Invalid:
		x.refuse(api.NewProblem(api.CodeInvalidRequest, result.Message))
	case result.Code == access.NotUser:
		x.refuse(api.NewProblem(api.CodeUserNotFound, result.Message))
	default:
		x.refuse(api.NewProblem(api.CodeUsersRefused, result.Message))
	}
	return nil
}

func (h *userHandler) sendCredentials(x *exchange, user, token string) {
	credentials := api.Credentials{User: user, Token: token}
	for _, m := range h.node.Status(x.r.Context()).Members {
		if m.ClientURL != "" {
			credentials.Addresses = append(credentials.Addresses, m.ClientURL)
		}
	}
	if h.ownCA {
		authority, err := h.membership.ClientAuthority()
		if err != nil {
			x.refuse(operation.NodeProblem(err, nil))
			return
		}
		credentials.CA = string(authority)
	}
	x.send(operation.Response{Status: http.StatusOK, Body: credentials})
}
