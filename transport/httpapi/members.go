package httpapi

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/membership"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// maxCatchUpTime is short, because a node that has removed itself may get no more entries.
const maxCatchUpTime = time.Second

// memberHandler lists and changes the members of the cluster.
type memberHandler struct{ *Config }

func (h *memberHandler) listMembers(x *exchange, _ *request) *api.Problem {
	list := api.MemberList{Members: []api.MemberEntry{}}
	for _, m := range h.Node.ListMembers() {
		if m.State != membership.Removed {
			list.Members = append(list.Members, api.MemberEntry{
				Name: m.Name, ID: m.ID, State: api.MemberState(m.State),
				Address: h.Membership.Address(m.ID), Replaceable: m.Replaceable,
			})
		}
	}
	slices.SortStableFunc(list.Members, func(a, b api.MemberEntry) int { return strings.Compare(a.Name, b.Name) })
	return x.ok(list)
}

// inviteMember makes a join line. It refuses a name with which the newcomer would be refused, as
// far as this node knows.
func (h *memberHandler) inviteMember(x *exchange, r *request) *api.Problem {
	id := r.newMember()
	if r.problem != nil {
		return r.problem
	}
	const anyNonce = 1
	join := &membership.Join{ID: id, Nonce: anyNonce}
	if _, result := h.Node.Members().Apply(join); result.Code != membership.Accepted {
		return membersRefused(result)
	}
	return h.sendInvitation(x, id)
}

func (h *memberHandler) replaceMember(x *exchange, r *request) *api.Problem {
	id := r.newMember()
	if r.problem != nil {
		return r.problem
	}
	if _, p := h.changeMembers(x, &membership.Replace{Name: memberid.Name(id)}); p != nil {
		return p
	}
	return h.sendInvitation(x, id)
}

// newMember reads the name of a new machine and returns an id for it.
func (r *request) newMember() string {
	var b api.MemberName
	r.read(&b)
	id, err := memberid.New(memberid.Display(b.Name), rand.Reader)
	if err != nil {
		r.refuseField("name", "is not a valid name: "+err.Error())
	}
	return id
}

func (h *memberHandler) sendInvitation(x *exchange, id string) *api.Problem {
	command, until := h.Membership.Invite(id)
	h.Logger.Info("member invited", "id", id, "until", until.UTC().Format(time.RFC3339),
		"by", problem.UserName(x.who.User))
	return x.ok(api.Invitation{Name: memberid.Name(id), ID: id, Command: command, ExpiresAt: until.UTC()})
}

func (h *memberHandler) removeMembers(x *exchange, r *request) *api.Problem {
	var b api.MemberRemove
	r.read(&b)
	if r.problem != nil {
		return r.problem
	}
	result, p := h.changeMembers(x, &membership.Remove{Names: b.Names})
	if p != nil {
		return p
	}
	return x.ok(api.MembersRemoved{Detail: result.Message, KeyFile: h.Membership.KeyFile()})
}

// changeMembers returns a problem unless the cluster has accepted op.
func (h *memberHandler) changeMembers(x *exchange, op membership.Op) (membership.Result, *api.Problem) {
	switch result, err := h.Node.ChangeMembers(x.r.Context(), op); {
	case errors.Is(err, cluster.ErrOutcomeUnknown):
		p := api.NewProblem(api.CodeOutcomeUnknown,
			"the members may have changed or may yet do so; send the same request again, which does no harm")
		p.Retryable = true
		return result, p
	case err != nil:
		return result, operation.NodeProblem(err, nil)
	default:
		ctx, cancel := context.WithTimeout(x.r.Context(), maxCatchUpTime)
		defer cancel()
		_ = h.Node.CatchUp(ctx) // so that the next list here shows the change; it is made anyway
		return result, membersRefused(result)
	}
}

// membersRefused returns nil for a result that is no refusal.
func membersRefused(result membership.Result) *api.Problem {
	switch result.Code {
	case membership.Accepted:
		return nil
	case membership.Invalid:
		return api.NewProblem(api.CodeInvalidRequest, result.Message)
	}
	return api.NewProblem(api.CodeMembersRefused, result.Message)
}
