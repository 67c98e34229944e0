package httpapi

import (
	"crypto/rand"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/membership"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/operation"
)

// Membership is what the API needs to know of the node as a member of its cluster.
type Membership interface {
	// Invite returns the command with which a new machine joins as the member id, and when the
	// command expires.
	Invite(id string) (command string, until time.Time)
	// ClientAuthority returns the certificates that clients must trust, in PEM form.
	ClientAuthority() ([]byte, error)
	// KeyFile returns the path of the file with the cluster key.
	KeyFile() string
	// Address returns where the other members reach a member, or "" if that is not known.
	Address(id string) string
	// Trouble says why this node could not connect to a member when it last tried, nil if it could.
	Trouble(id string) error
}

// describePeer adds what this node knows of the connection to a member.
func (s *Server) describePeer(m *api.Member) {
	if s.config.Membership == nil {
		return
	}
	m.PeerAddr = s.config.Membership.Address(m.MemberID)
	if err := s.config.Membership.Trouble(m.MemberID); err != nil && !m.Healthy {
		m.Trouble = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
}

func (s *Server) listMembers(x *exchange, _ *request) {
	list := api.MemberList{Members: []api.MemberEntry{}}
	for _, m := range s.node.ListMembers() {
		if m.State != membership.Removed {
			list.Members = append(list.Members, api.MemberEntry{
				Name: m.Name, ID: m.ID, State: api.MemberState(m.State), Address: s.config.Membership.Address(m.ID), Replaceable: m.Replaceable,
			})
		}
	}
	slices.SortStableFunc(list.Members, func(a, b api.MemberEntry) int { return strings.Compare(a.Name, b.Name) })
	x.send(operation.Response{Status: http.StatusOK, Body: list})
}

// inviteMember makes a join line. It refuses a name with which the newcomer would be refused, as
// far as this node knows.
func (s *Server) inviteMember(x *exchange, r *request) {
	id := r.newMember()
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	const anyNonce = 1
	if _, result := s.node.Members().Apply(&membership.Join{ID: id, Nonce: anyNonce}); result.Code != membership.Accepted {
		x.refuse(membersRefused(result))
		return
	}
	s.sendInvitation(x, id)
}

func (s *Server) replaceMember(x *exchange, r *request) {
	id := r.newMember()
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	if s.changeMembers(x, &membership.Replace{Name: memberid.Name(id)}) != nil {
		s.sendInvitation(x, id)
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

func (s *Server) sendInvitation(x *exchange, id string) {
	command, until := s.config.Membership.Invite(id)
	x.send(operation.Response{Status: http.StatusOK, Body: api.Invitation{Name: memberid.Name(id), ID: id, Command: command, ExpiresAt: until.UTC()}})
}

func (s *Server) removeMembers(x *exchange, r *request) {
	var b api.MemberRemove
	r.read(&b)
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	if result := s.changeMembers(x, &membership.Remove{Names: b.Names}); result != nil {
		x.send(operation.Response{Status: http.StatusOK, Body: api.MembersRemoved{Detail: result.Message, KeyFile: s.config.Membership.KeyFile()}})
	}
}

// changeMembers returns the result of an operation that was accepted. Otherwise it refuses the
// request and returns nil.
func (s *Server) changeMembers(x *exchange, op membership.Op) *membership.Result {
	result, err := s.node.ChangeMembers(x.r.Context(), op)
	switch {
	case errors.Is(err, cluster.ErrOutcomeUnknown):
		p := api.NewProblem(api.CodeOutcomeUnknown, "the members may have changed or may yet do so; send the same request again, which does no harm")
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

func (s *Server) serveClientAuthority(x *exchange, _ *request) {
	text, err := s.config.Membership.ClientAuthority()
	if err != nil {
		x.refuse(operation.NodeProblem(err, nil))
		return
	}
	x.write(http.StatusOK, 0, api.ContentPEM, text)
}
