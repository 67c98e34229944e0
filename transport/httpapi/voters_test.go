package httpapi_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/membership"
	"lockd/transport/httpapi"
)

// nodeWithPeers is a node whose other members the test sets. A member without a URL does not answer.
type nodeWithPeers struct {
	*cluster.Node
	members  []cluster.MemberStatus
	asked    int
	isCutOff bool
}

func (n *nodeWithPeers) Status(context.Context) cluster.Status {
	n.asked++
	return cluster.Status{Members: n.members}
}

func (n *nodeWithPeers) ListMembers() (list []membership.Listed) {
	for _, m := range n.members {
		list = append(list, membership.Listed{ID: m.ID, State: m.State})
	}
	return list
}

func (n *nodeWithPeers) Leader() (id, clientURL string, term uint64, known bool) {
	id, clientURL, term, known = n.Node.Leader()
	return id, clientURL, term, known && !n.isCutOff
}

func TestClientsAreToldThePresentVoters(t *testing.T) {
	node := &nodeWithPeers{members: []cluster.MemberStatus{
		{ID: "a", ClientURL: "A", State: membership.Voter}, {ID: "b", ClientURL: "B", State: membership.Voter},
		{ID: "c", ClientURL: "C", State: membership.Follower},
	}}
	configure := func(c *httpapi.Config) { node.Node, c.Node, c.ClientURL = c.Node.(*cluster.Node), node, "A" }
	withConfig(t, configure, func(t *testing.T, h *harness) {
		want := func(urls string, asked int) {
			t.Helper()
			var got api.Voters
			h.get("/v1/voters").is(200).read(&got)
			if got.Self != "A" || strings.Join(got.ClientURLs, "") != urls || node.asked != asked {
				t.Errorf("%+v after %d questions, want %s after %d", got, node.asked, urls, asked)
			}
		}
		want("AB", 1)
		node.members[0].State, node.members[2].State = membership.Leaving, membership.Voter
		want("BC", 1)
		node.members = append(node.members, cluster.MemberStatus{ID: "d", ClientURL: "D", State: membership.Voter})
		want("BCD", 2)
		node.members[1].ClientURL, node.members[2].ClientURL = "", "X" // one is down, and one has moved
		time.Sleep(5 * time.Second)
		want("BXD", 3)
		node.isCutOff = true
		h.get("/v1/voters").problem(api.CodeNoLeader)
	})
}
