package httpapi

import (
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/membership"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/operation"
)

// memberHandler lists and changes the members of the cluster.
type memberHandler struct {
	node  Node
	peers Membership
}

func (h *memberHandler) listMembers(x *exchange, _ *request) {
	list := api.MemberList{Members: []api.MemberEntry{}}
	for _, m := range h.node.ListMembers() {
		if m.State != membership.Removed {
			list.Members = append(list.Members, api.MemberEntry{
				Name: m.Name, ID: m.ID, State: api.MemberState(m.State),
				Address: h.peers.Address(m.ID), Replaceable: m.Replaceable,
			})
		}
	}
	slices.SortStableFunc(list.Members, func(a, b api.MemberEntry) int { return strings.Compare(a.Name, b.Name) })
	x.send(operation.Response{Status: http.StatusOK, Body: list})
}

// inviteMember makes a join line. It refuses a name with which the newcomer would be refused, as
// far as this node knows.
func (h *memberHandler) inviteMember(x *exchange, r *request) {
	id := r.newMember()
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	const anyNonce = 1
	join := &membership.Join{ID: id, Nonce: anyNonce}
	if _, result := h.node.Members().Apply(join); result.Code != membership.Accepted {
		x.refuse(membersRefused(result))
		return
	}
	h.sendInvitation(x, id)
}

func (h *memberHandler) replaceMember(x *exchange, r *request) {
	id := r.newMember()
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	if h.changeMembers(x, &membership.Replace{Name: memberid.Name(id)}) != nil {
		h.sendInvitation(x, id)
	}
}

// newMember reads the name of a new machine and returns an id for it.
func (r *request) newMember() string {
	var b api.MemberName
	r.read(&b)
	id, err := memberid.New(memberid.Display(b.Name), rand.Reader)
	if err != nil {
		r.refuseField("name", "is no name: "+err.Error())
	}
	return id
}

func (h *memberHandler) sendInvitation(x *exchange, id string) {
	command, until := h.peers.Invite(id)
	x.send(operation.Response{
		Status: http.StatusOK,
		Body:   api.Invitation{Name: memberid.Name(id), ID: id, Command: command, ExpiresAt: until.UTC()},
	})
}

func (h *memberHandler) removeMembers(x *exchange, r *request) {
	var b api.MemberRemove
	r.read(&b)
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	if result := h.changeMembers(x, &membership.Remove{Names: b.Names}); result != nil {
		x.send(operation.Response{
			Status: http.StatusOK, Body: api.MembersRemoved{Detail: result.Message, KeyFile: h.peers.KeyFile()},
		})
	}
}

// changeMembers returns the result of an operation that was accepted. Otherwise it refuses the
// request and returns nil.
func (h *memberHandler) changeMembers(x *exchange, op membership.Op) *membership.Result {
	result, err := h.node.ChangeMembers(x.r.Context(), op)
	switch {
	case errors.Is(err, cluster.ErrOutcomeUnknown):
		p := api.NewProblem(api.CodeOutcomeUnknown,
			"the members may have changed or may yet do so; send the same request again, which does no harm")
		p.Retryable = true
		x.refuse(p)
	case err != nil:
		x.refuse(operation.NodeProblem(err, nil))
	case result.Code != membership.Accepted:
		x.refuse(membersRefused(result))
	default:
		return &result
	}
	return nil
}

func membersRefused(result membership.Result) *api.Problem {
	if result.Code == membership.Invalid {
		return api.NewProblem(api.CodeInvalidRequest, result.Message)
	}
	return api.NewProblem(api.CodeMembersRefused, result.Message)
}

func (h *memberHandler) serveClientAuthority(x *exchange, _ *request) {
	text, err := h.peers.ClientAuthority()
	if err != nil {
		x.refuse(operation.NodeProblem(err, nil))
		return
	}
	x.write(http.StatusOK, 0, api.ContentPEM, text)
}
