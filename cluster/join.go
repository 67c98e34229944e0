package cluster

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/router"
	"lockd/cluster/internal/rpc"
	"lockd/fsm/membership"
	"lockd/internal/chans"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// joinPause is the time between two attempts of a newcomer to join.
const joinPause = 200 * time.Millisecond

// joiner makes a newcomer a member.
type joiner struct {
	env      *env.Env
	replica  *replica.Replica
	peers    *rpc.Client
	reporter *reporter
	// nonce and knownMembers are as in Config.
	nonce        uint64
	knownMembers func() []string
	// waitsFor says for what this node waits until it is a member; nil if it is one.
	waitsFor atomic.Pointer[string]
}

// start begins to join, unless this node is a founder or a member. The replica must have started.
func (j *joiner) start() {
	if j.nonce != 0 && !j.replica.IsMember(j.env.ID) {
		j.waitsFor.Store(new("it has just started"))
		j.env.Loop(j.join)
	}
}

// join asks the cluster to make this node a member, until it is one.
func (j *joiner) join() {
	for !j.replica.IsMember(j.env.ID) {
		result := j.askToJoin()
		if result.Code == membership.Used {
			j.env.Fatal(fmt.Errorf("%w: %s", ErrJoinRefused, result.Message))
			return
		}
		if result.Code == membership.Accepted {
			result.Message = "the leader has accepted it, and it waits for the log"
		}
		if before := j.waitsFor.Swap(&result.Message); *before != result.Message {
			j.env.Logger.Info("joining the cluster", "answer", result.Message)
		}
		if !chans.Sleep(j.env.Running, joinPause) {
			return
		}
	}
	j.waitsFor.Store(nil)
	j.env.Logger.Info("this node is a member", "id", j.env.ID)
}

// askToJoin asks one member after the other until the leader has answered.
func (j *joiner) askToJoin() membership.Result {
	wait := j.env.Timing.Answer + env.MostSyncs*j.replica.Disk().Sync
	ctx, cancel := context.WithTimeout(j.env.Running, wait)
	defer cancel()
	join := &membership.Join{ID: string(j.env.ID), Nonce: j.nonce}
	var servers []raft.Server
	for _, member := range j.knownMembers() {
		id := raft.ServerID(member)
		result, err := router.ChangeMembers.Call(ctx, j.peers, id, join)
		if err == nil {
			return result
		}
		servers = append(servers, raft.Server{ID: id})
	}
	return membership.Result{Message: j.explainNoLeader(j.env.Running, servers)}
}

// explainNoLeader says which members have the log, and what to do.
func (j *joiner) explainNoLeader(ctx context.Context, members []raft.Server) string {
	var withLog []string
	reports := j.reporter.collect(ctx, members)
	for _, member := range members {
		if reports[member.ID].Role == "leader" {
			return memberid.Display(string(member.ID)) + " leads, and has not answered yet"
		}
		if reports[member.ID].Term > 0 { // the first entry has term 1
			withLog = append(withLog, string(member.ID))
		}
	}
	if len(withLog) == 0 {
		return "no member with the cluster's log answers: start those that have it. " +
			"If they run, check the firewalls, and --peer-advertise here and there"
	}
	return fmt.Sprintf("%s has the cluster's log, but there is no leader. "+
		"If that lasts, start the other members that have the log; "+
		"if their data is lost, stop it and run `lockd recover` there", strings.Join(withLog, " and "))
}
