package httpapi_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/membership"
	"lockd/transport/httpapi"
)

// neighbours is what a node knows of its cluster. It cannot connect to n3.
type neighbours struct{}

func (neighbours) Invite(id string) (string, time.Time) {
	return "join as " + id, time.Now().Add(time.Hour)
}
func (neighbours) ClientAuthority() ([]byte, error) { return []byte("-----BEGIN"), nil }
func (neighbours) KeyFile() string                  { return "cluster.key" }
func (neighbours) KeyIDs() []string                 { return nil }
func (neighbours) Address(id string) string         { return id + ":7411" }
func (neighbours) ConstrainedAuthority(hosts []string) ([]byte, error) {
	return []byte(strings.Join(hosts, " ")), nil
}
func (neighbours) Trouble(id string) error {
	if strings.HasPrefix(id, "n3") {
		return errors.Join(errors.New("refused"), errors.New("no route"))
	}
	return nil
}

func withMembership(t *testing.T, test func(t *testing.T, h *harness)) {
	withConfig(t, func(c *httpapi.Config) { c.Membership = neighbours{} }, test)
}

// local makes a request through the Unix socket.
func (h *harness) local(method, path, body string) *answer {
	h.t.Helper()
	return h.call(h.server.ThroughSocket(h.t.Context()), method, path, body)
}

func TestAMemberIsListedInvitedAndReplaced(t *testing.T) {
	withMembership(t, func(t *testing.T, h *harness) {
		want := api.MemberEntry{Name: "n1", ID: memberID, State: api.MemberVoter, Address: memberID + ":7411"}
		expect := func() {
			t.Helper()
			var list api.MemberList
			h.local(http.MethodGet, "/v1/members", "").is(200).read(&list)
			if len(list.Members) != 1 || list.Members[0] != want {
				t.Errorf("%+v, want %+v", list.Members, want)
			}
		}
		expect()
		for path, name := range map[string]string{"/v1/members/invite": "n2", "/v1/members/replace": "n1"} {
			var invited api.Invitation
			h.local(http.MethodPost, path, `{"name":"`+name+`"}`).is(200).read(&invited)
			if invited.Name != name || !strings.HasPrefix(invited.ID, name+"-") || invited.ID == memberID ||
				invited.Command != "join as "+invited.ID || !invited.ExpiresAt.Equal(time.Now().Add(time.Hour)) {
				t.Errorf("%s: %+v", path, invited)
			}
		}
		want.Replaceable = true
		expect()
		h.local(http.MethodPost, "/v1/members/replace", `{"name":"`+memberID+`"}`).is(200)
	})
}

// laggingNode is a follower that applies a change of members only when it catches up.
type laggingNode struct {
	*cluster.Node
	listed []membership.Listed
}

func (n *laggingNode) ListMembers() []membership.Listed { return n.listed }

func (n *laggingNode) CatchUp(ctx context.Context) error {
	n.listed = n.Node.ListMembers()
	return n.Node.CatchUp(ctx)
}

func TestAFollowerListsTheChangeOfMembersThatItHasConfirmed(t *testing.T) {
	configure := func(c *httpapi.Config) {
		c.Membership, c.Node = neighbours{}, &laggingNode{Node: c.Node.(*cluster.Node)}
	}
	withConfig(t, configure, func(t *testing.T, h *harness) {
		h.local(http.MethodPost, "/v1/members/replace", `{"name":"n1"}`).is(200)
		var list api.MemberList
		h.local(http.MethodGet, "/v1/members", "").is(200).read(&list)
		if len(list.Members) != 1 || !list.Members[0].Replaceable {
			t.Errorf("%+v", list.Members)
		}
	})
}

func TestAnInvitationIsLoggedWithoutItsToken(t *testing.T) {
	var log bytes.Buffer
	var writing sync.Mutex
	configure := func(c *httpapi.Config) {
		c.Membership = neighbours{}
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Mutex: &writing})
	}
	withConfig(t, configure, func(t *testing.T, h *harness) {
		var invited api.Invitation
		h.local(http.MethodPost, "/v1/members/invite", `{"name":"n2"}`).is(200).read(&invited)
		writing.Lock()
		defer writing.Unlock()
		if text := log.String(); !strings.Contains(text, "id="+invited.ID) || strings.Contains(text, invited.Command) {
			t.Errorf("the log: %s", text)
		}
	})
}

func TestRefusalsOfMembersNameTheCommandThatHelps(t *testing.T) {
	withMembership(t, func(t *testing.T, h *harness) {
		for _, c := range []struct {
			path, body string
			code       api.Code
			part       string
		}{
			{"invite", `{"name":"n1"}`, api.CodeMembersRefused, "`lockctl member replace n1`"},
			{"invite", `{"name":"N1"}`, api.CodeInvalidRequest, "name"},
			{"replace", `{"name":"n2"}`, api.CodeMembersRefused, "`lockctl member list`"},
			{"remove", `{"names":["n1"]}`, api.CodeMembersRefused, "`lockctl member replace n1`"},
			{"remove", `{"names":[]}`, api.CodeInvalidRequest, "1 to"},
		} {
			p := h.local(http.MethodPost, "/v1/members/"+c.path, c.body).problem(c.code)
			if !strings.Contains(p.Detail, c.part) {
				t.Errorf("%s %s: %s", c.path, c.body, p.Detail)
			}
		}
	})
}

func TestMembersAreForAdministratorsOfTheMachine(t *testing.T) {
	withMembership(t, func(t *testing.T, h *harness) {
		h.get("/v1/members").problem(api.CodeForbidden)
		for _, path := range []string{"invite", "remove", "replace"} {
			h.post("/v1/members/"+path, `{}`).problem(api.CodeForbidden)
		}
		if got := h.local(http.MethodGet, "/v1/ca", "").is(200); string(got.body) != "-----BEGIN" {
			t.Errorf("%s", got.body)
		}
	})
}

// withOthers is a node whose cluster has more members.
type withOthers struct{ *cluster.Node }

func (withOthers) Status(context.Context) cluster.Status {
	return cluster.Status{Node: memberID, Role: "follower", Members: []cluster.MemberStatus{
		{ID: "n2-00000001", Suffrage: "voter", State: membership.Voter},
		{ID: "n3-00000001", Suffrage: "voter", State: membership.Leaving},
		{ID: "n3-00000002", Suffrage: "nonvoter", State: membership.Follower, Healthy: true},
	}}
}

func TestTheStatusSaysWhyAMemberCannotBeReached(t *testing.T) {
	change := func(c *httpapi.Config) {
		c.Node, c.Membership = withOthers{c.Node.(*cluster.Node)}, neighbours{}
	}
	withConfig(t, change, func(t *testing.T, h *harness) {
		var status api.Status
		h.get("/v1/status").is(200).read(&status)
		want := []api.Member{
			{ID: "n2", MemberID: "n2-00000001", PeerAddr: "n2-00000001:7411", Suffrage: "voter", State: api.MemberVoter}, // it hangs
			{ID: "n3", MemberID: "n3-00000001", PeerAddr: "n3-00000001:7411", Suffrage: "voter", State: api.MemberLeaving, Trouble: "refused; no route"},
			{ID: "n3", MemberID: "n3-00000002", PeerAddr: "n3-00000002:7411", Suffrage: "nonvoter", State: api.MemberFollower, Healthy: true},
		}
		if status.Node != "n1" || !slices.Equal(status.Members, want) {
			t.Errorf("%+v, want %+v", status, want)
		}
	})
}

func TestTheConstrainedCAPermitsTheHostsOfTheNodeAndItsMembers(t *testing.T) {
	withMembership(t, func(t *testing.T, h *harness) {
		got := strings.Fields(string(h.get("/v1/ca/constrained").is(200).body))
		if len(got) != 4 || got[1] != "example.com" || !strings.HasPrefix(got[3], "n1") {
			t.Errorf("%q, want its two hosts, the client URL's and the peer address's", got)
		}
	})
}
