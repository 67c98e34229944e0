package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/router"
	"lockd/fsm/membership"
	"lockd/internal/chans"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// joinPause is the time between two attempts of a newcomer to join.
const joinPause = 200 * time.Millisecond

// join asks the cluster to make this node a member, until it is one.
func (n *Node) join() {
	for !n.replica.IsMember(n.env.ID) {
		result := n.askToJoin()
		if result.Code == membership.Used {
			n.env.Fatal(fmt.Errorf("%w: %s", ErrJoinRefused, result.Message))
			return
		}
		if result.Code == membership.Accepted {
			result.Message = "the leader has accepted it, and it waits for the log"
		}
		if before := n.waitsFor.Swap(&result.Message); *before != result.Message {
			n.env.Logger.Info("joining the cluster", "answer", result.Message)
		}
		if !chans.Sleep(n.env.Running, joinPause) {
			return
		}
	}
	n.waitsFor.Store(nil)
	n.env.Logger.Info("this node is a member", "id", n.env.ID)
}

// askToJoin asks one member after the other until the leader has answered.
func (n *Node) askToJoin() membership.Result {
	wait := n.env.Timing.Answer + env.MostSyncs*n.replica.Disk().Sync
	ctx, cancel := context.WithTimeout(n.env.Running, wait)
	defer cancel()
	join := &membership.Join{ID: string(n.env.ID), Nonce: n.config.JoinNonce}
	var servers []raft.Server
	for _, member := range n.config.KnownMembers() {
		id := raft.ServerID(member)
		result, err := router.ChangeMembers.Call(ctx, n.peers, id, join)
		if err == nil {
			return result
		}
		servers = append(servers, raft.Server{ID: id})
	}
	return membership.Result{Message: n.explainNoLeader(n.env.Running, servers)}
}

// explainNoLeader says which members have the log, and what to do.
func (n *Node) explainNoLeader(ctx context.Context, members []raft.Server) string {
	var withLog []string
	reports := n.collectReports(ctx, members)
	for _, member := range members {
		if reports[member.ID].Role == "leader" {
			return memberid.Display(string(member.ID)) + " leads, and has not answered yet"
		}
		if reports[member.ID].Term > 0 { // the first entry has term 1
			withLog = append(withLog, string(member.ID))
		}
	}
	for _, id := range withLog {
		contact := reports[raft.ServerID(id)].ContactMS
		if contact != nil && *contact < n.env.Timing.Overdue().Milliseconds() {
			return memberid.Display(id) + " follows a leader that this node does not reach: " +
				"check the firewalls, and --name and --peer-advertise here"
		}
	}
	if len(withLog) == 0 {
		return "no member with the cluster's log answers: start those that have it. " +
			"If they run, check the firewalls, and --peer-advertise here and there"
	}
	return fmt.Sprintf("%s has the cluster's log, but there is no leader. "+
		"If that persists, start the other members that have the log; "+
		"if their data is lost, stop it and run `lockd recover` there", strings.Join(withLog, " and "))
}
