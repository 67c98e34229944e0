package httpapi_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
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

func TestAKeepaliveSaysWhetherTheVotersHaveChanged(t *testing.T) {
	node := &nodeWithPeers{members: []cluster.MemberStatus{
		{ID: "a", ClientURL: "A", State: membership.Voter}, {ID: "b", ClientURL: "B", State: membership.Voter},
	}}
	configure := func(c *httpapi.Config) { node.Node, c.Node = c.Node.(*cluster.Node), node }
	withConfig(t, configure, func(t *testing.T, h *harness) {
		var session api.SessionOpened
		h.post("/v1/sessions", `{"ttl":"1m"}`).read(&session)
		reported := func() string {
			var one api.SessionKept
			var many api.KeptAlive
			h.post("/v1/sessions/"+session.ID+"/keepalive", "{}").is(200).read(&one)
			synctest.Wait()
			h.post("/v1/sessions/keepalive", `{"ids":["`+session.ID+`"]}`).is(200).read(&many)
			if (one.VotersVersion == "") != (many.VotersVersion == "") {
				t.Errorf("the versions are %q and %q", one.VotersVersion, many.VotersVersion)
			}
			return many.VotersVersion
		}
		if reported() != "" || node.asked > 0 {
			t.Errorf("the node has asked its members %d times, and no client wants the voters", node.asked)
		}
		var known api.Voters
		for name, change := range map[string]func(){
			"a new voter": func() {
				node.members = append(node.members, cluster.MemberStatus{ID: "c", ClientURL: "C", State: membership.Voter})
			},
			"a voter that leaves": func() { node.members[0].State = membership.Leaving },
			"a new address": func() {
				node.members[1].ClientURL = "X"
				time.Sleep(5 * time.Second)
			},
		} {
			h.get("/v1/voters").is(200).read(&known)
			if time.Sleep(6 * time.Second); known.Version == "" || reported() != known.Version {
				t.Errorf("before %s, the version is %q, want %q", name, reported(), known.Version)
			}
			if change(); reported() == known.Version {
				t.Errorf("%s leaves the version as it is", name)
			}
		}
	})
}
