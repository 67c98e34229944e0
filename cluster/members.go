package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/cluster/internal/diskwatch"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/coalesce"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"
)

// ChangeMembers has the cluster apply an operation on the registry of members and returns its
// result, which may be a refusal. Any node can be asked. The leader then changes raft's
// configuration step by step; Status shows how far it is. The leader itself sets
// membership.Remove.Servers, and a membership.Bootstrap is refused.
//
// ChangeMembers repeats the operation, which is harmless, until it has a result. Errors:
// ErrNoLeader, ErrOverloaded, ErrShuttingDown and ErrInvalid say that the operation was not
// applied, ErrOutcomeUnknown that it may have been.
func (n *Node) ChangeMembers(ctx context.Context, op membership.Op) (membership.Result, error) {
	if !n.calls.Add() {
		return membership.Result{}, ErrShuttingDown
	}
	defer n.calls.Done()
	var (
		result  membership.Result
		unknown bool
	)
	err := n.retry(ctx, n.answerDeadline, func(ctx context.Context, leader leaderRef) (err error) {
		if leader.self != nil {
			result, err = leader.self.changeMembers(op)
		} else {
			result, err = n.forwardMemberOp(ctx, leader.peer, op)
		}
		unknown = unknown || errors.Is(err, ErrOutcomeUnknown)
		return err
	})
	if err != nil && unknown {
		err = fmt.Errorf("%w: %v", ErrOutcomeUnknown, err)
	}
	return result, err
}

// Members returns the registry of members, as far as this node has applied the log.
func (n *Node) Members() *membership.Registry { return n.fsm.Members() }

// ListMembers returns all ids that the registry remembers, and what each does at present, as far
// as this node knows.
func (n *Node) ListMembers() []membership.Listed {
	var servers []membership.Server
	for _, s := range n.servers() {
		servers = append(servers, membership.Server{ID: string(s.ID), Voter: s.Suffrage == raft.Voter})
	}
	return n.fsm.Members().List(servers)
}

// findServer returns the id of the server with a name or id. While a member is replaced, two have
// its name, and findServer returns the new one.
func findServer(nameOrID string, servers []raft.Server, registry *membership.Registry) (id raft.ServerID, found bool) {
	for _, server := range servers {
		known, _ := registry.Lookup(string(server.ID))
		switch {
		case string(server.ID) == nameOrID:
			return server.ID, true
		case memberid.Name(string(server.ID)) == nameOrID && (!found || !known.Removed):
			id, found = server.ID, true
		}
	}
	return id, found
}

func (n *Node) forwardMemberOp(ctx context.Context, leader raft.ServerID, op membership.Op) (membership.Result, error) {
	answer, err := n.call(ctx, leader, kindMembers, fsm.AppendMemberOp(nil, op))
	if err != nil {
		return membership.Result{}, err
	}
	d := &decoder{rest: answer}
	if err := errorOf(d.byte()); err != nil {
		return membership.Result{}, err
	}
	result, err := fsm.DecodeMemberResult(d.rest)
	if err != nil {
		return membership.Result{}, fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	return *result, nil
}

func (n *Node) serveMemberOp(_ context.Context, payload []byte) []byte {
	op, err := fsm.DecodeMemberOp(payload)
	if err != nil {
		return []byte{statusInvalid}
	}
	l := n.currentLeader().self
	if l == nil {
		return []byte{statusNotApplied}
	}
	result, err := l.changeMembers(op)
	if err != nil {
		return []byte{statusOf(err)}
	}
	return append([]byte{statusOK}, fsm.AppendMemberResult(nil, &result)...)
}

// changeMembers commits an operation that a caller has asked for.
func (l *leaderState) changeMembers(op membership.Op) (membership.Result, error) {
	select {
	case <-l.surveyed:
	case <-l.lost:
		return membership.Result{}, fmt.Errorf("%w: leadership lost", errNotApplied)
	}
	switch x := op.(type) {
	case *membership.Bootstrap:
		return membership.Result{}, fmt.Errorf("%w: the cluster has been founded", ErrInvalid)
	case *membership.Join: // a newcomer asks again and again, and a refusal needs no entry
		if _, refusal := l.node.fsm.Members().Apply(op); refusal.Code != membership.Accepted {
			return refusal, nil
		}
	case *membership.Remove:
		op = &membership.Remove{Names: x.Names, Servers: l.servers()}
	}
	return l.commitMemberOp(op)
}

func (l *leaderState) commitMemberOp(op membership.Op) (membership.Result, error) {
	encoded := fsm.AppendMemberOp(nil, op)
	if len(encoded) > MaxBatchBytes {
		return membership.Result{}, fmt.Errorf("%w: the operation has %d bytes", ErrInvalid, len(encoded))
	}
	applied, err := l.node.commit(&fsm.Batch{Members: encoded})
	if err != nil {
		return membership.Result{}, err
	}
	l.node.logger.Info("members", "operation", fmt.Sprintf("%T", op), "result", applied.Members.Message)
	select {
	case l.membersChanged <- struct{}{}:
	default:
	}
	return *applied.Members, nil
}

// recordFounders records the first members of a new cluster. The table must have every entry of
// earlier terms.
func (l *leaderState) recordFounders() error {
	n, founders := l.node, []string(nil)
	registry, isNew := n.fsm.Members(), false
	for _, server := range n.servers() {
		if _, known := registry.Lookup(string(server.ID)); !known {
			isNew = true
		}
		founders = append(founders, string(server.ID))
	}
	if !isNew {
		return nil
	}
	if n.config.Closed { // first, so that a leader that crashes in between comes here again
		if _, err := n.commitAccess(&access.Command{Caller: gate.Caller{User: access.Root}, Op: &access.CloseAccess{}}); err != nil {
			return err
		}
	}
	if err := n.beginAtMaxLevel(); err != nil {
		return err
	}
	result, err := l.commitMemberOp(&membership.Bootstrap{IDs: founders})
	if err == nil && result.Code != membership.Accepted {
		n.logger.Error("the members cannot change, because the first ones are not recorded", "reason", result.Message)
	}
	return err
}

// progress has what the leader knows about the other members from their answers.
type progress struct {
	mu      sync.Mutex
	members map[raft.ServerID]memberProgress
}

type memberProgress struct {
	// heard is when the latest message was sent that the member accepted.
	heard time.Time
	// answered is when it last accepted a part of the log, which heartbeats do not have.
	answered time.Time
	// matched is the last entry that the member has in common with the leader.
	matched uint64
	// wasFull says that the message which ended there had no room for more.
	wasFull bool
}

func (p *progress) accepted(request *raft.AppendEntriesRequest, isFull bool, member raft.ServerID, sent, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.members == nil {
		p.members = make(map[raft.ServerID]memberProgress)
	}
	m := p.members[member]
	if sent.After(m.heard) {
		m.heard = sent
	}
	if !isHeartbeat(request) {
		m.answered, m.matched, m.wasFull = now, request.PrevLogEntry+uint64(len(request.Entries)), isFull
	}
	p.members[member] = m
}

func (p *progress) of(member raft.ServerID) memberProgress {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.members[member]
}

// hasCaughtUp reports whether the rest of the log fits into one message to the member.
func (l *leaderState) hasCaughtUp(m memberProgress) bool {
	room := l.node.transport.mostEntries()
	if m.wasFull {
		room = maxAppendEntries
	}
	return m.matched > 0 && m.matched+room >= l.node.raft.CommitIndex()
}

// servers returns raft's latest configuration, as this leader sees the servers.
func (l *leaderState) servers() []membership.Server {
	n := l.node
	now := n.config.Clock()
	var servers []membership.Server
	for _, server := range n.servers() {
		s := membership.Server{ID: string(server.ID), Voter: server.Suffrage == raft.Voter, Alive: true, CaughtUp: true}
		if server.ID != n.id {
			known := l.progress.of(server.ID)
			s.Alive = now.Sub(known.heard) <= n.config.Timing.Lease
			s.CaughtUp = s.Alive && l.hasCaughtUp(known)
		}
		servers = append(servers, s)
	}
	return servers
}

// runMembers changes raft's configuration, one step at a time, until it has the members that
// the registry wants. Each step depends on the registry and on raft's configuration alone, so
// the next leader goes on where this one stops.
func (l *leaderState) runMembers() {
	n, timing := l.node, &l.node.config.Timing
	select { // until each member that is alive has answered in this term
	case <-time.After(timing.Lease / 2):
		close(l.surveyed)
	case <-l.lost:
		return
	}
	lastOdd := n.config.Clock() // when the number of voters was odd
	var logged membership.Step
	for {
		// The index comes first: a step is refused if the configuration is a later one.
		index := n.fsm.ConfigurationIndex()
		servers, now := l.servers(), n.config.Clock()
		pause := timing.Tick
		isEven := hasEvenVoters(servers)
		if isEven {
			pause = min(pause, timing.Lease/8)
		} else {
			lastOdd = now
		}
		step, ok := n.fsm.Members().Next(n.config.ID, servers, isEven && now.Sub(lastOdd) >= timing.Lease/2)
		var failed error
		if ok {
			if failed = l.carryOut(step, index); failed == nil {
				continue
			}
		} else if !isEven && !slices.ContainsFunc(servers, func(s membership.Server) bool { return !s.Voter || !s.CaughtUp }) {
			pause = restingMembersCheck
		}
		select {
		case <-l.membersChanged:
		case <-coalesce.Next(pause):
		case <-l.lost: // often because of the step
			return
		}
		if failed != nil && step != logged {
			n.logger.Warn("the members do not change yet", "step", step, "error", failed)
			logged = step
		}
	}
}

func hasEvenVoters(servers []membership.Server) bool {
	voters := 0
	for _, s := range servers {
		if s.Voter {
			voters++
		}
	}
	return voters%2 == 0
}

// carryOut carries out a step if raft's latest configuration is the one at index.
func (l *leaderState) carryOut(step membership.Step, index uint64) error {
	r, id, addr, limit := l.node.raft, raft.ServerID(step.ID), raft.ServerAddress(step.ID), l.node.config.Timing.Answer
	switch step.Kind {
	case membership.AddNonvoter:
		return r.AddNonvoter(id, addr, index, limit).Error()
	case membership.AddVoter:
		return r.AddVoter(id, addr, index, limit).Error()
	case membership.DemoteVoter:
		return r.DemoteVoter(id, index, limit).Error()
	case membership.RemoveServer:
		return r.RemoveServer(id, index, limit).Error()
	case membership.TransferLeadership:
		return l.transferOnRequest(l.node.running, id)
	}
	panic(fmt.Sprintf("cluster: step of kind %d", step.Kind))
}

// Joining says for what a newcomer waits. It returns "" once this node is a member.
func (n *Node) Joining() string {
	if waits := n.joining.Load(); waits != nil {
		return *waits
	}
	return ""
}

// join asks the cluster to make this node a member, until it is one.
func (n *Node) join() {
	if n.joining.Load() == nil {
		return
	}
	for !n.isMember(n.id) {
		result := n.askToJoin()
		if result.Code == membership.Used {
			n.config.OnFatal(fmt.Errorf("%w: %s", ErrJoinRefused, result.Message))
			return
		}
		if before := n.joining.Swap(&result.Message); *before != result.Message {
			n.logger.Info("joining the cluster", "answer", result.Message)
		}
		select {
		case <-time.After(joinPause):
		case <-n.stop:
			return
		}
	}
	n.joining.Store(nil)
	n.logger.Info("this node is a member", "id", n.config.ID)
}

// askToJoin asks one member after the other until the leader has answered.
func (n *Node) askToJoin() membership.Result {
	ctx, cancel := context.WithTimeout(n.running, n.config.Timing.Answer+diskwatch.MostSyncs*n.disk.Figures().Sync)
	defer cancel()
	var servers []raft.Server
	for _, member := range n.config.KnownMembers() {
		id := raft.ServerID(member)
		result, err := n.forwardMemberOp(ctx, id, &membership.Join{ID: n.config.ID, Nonce: n.config.JoinNonce})
		if err == nil {
			return result
		}
		servers = append(servers, raft.Server{ID: id})
	}
	return membership.Result{Message: n.explainNoLeader(n.running, servers)}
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
	if len(withLog) == 0 {
		return "no member with the cluster's log answers: start those that have it"
	}
	return fmt.Sprintf("%s has the cluster's log, but there is no leader. If that lasts, start the other members that have the log; "+
		"if their data is lost, stop it and run `lockd recover` there", strings.Join(withLog, " and "))
}

// JoinRefusal says that another node has joined with this id, as far as this node knows. It is empty
// in all other cases, because the leader may know that the newcomer can join by now.
func (n *Node) JoinRefusal(id string, nonce uint64) string {
	_, result := n.fsm.Members().Apply(&membership.Join{ID: id, Nonce: nonce})
	if result.Code != membership.Used {
		return ""
	}
	return result.Message
}

// RemovalAdvice tells the operator what to do with the machine of a member that was removed from the
// cluster. It is empty for a member that has not left yet and for an unknown id.
//
// Raft sends a removed member nothing. So the caller must refuse its connections with this text, and
// the process that gets the text must end.
func (n *Node) RemovalAdvice(id string) string {
	registry := n.fsm.Members()
	if m, known := registry.Lookup(id); !known || !m.Removed || n.isMember(raft.ServerID(id)) {
		return ""
	}
	return fmt.Sprintf("%s is not needed any more, and an id joins once; to use this machine again, move its data directory away and %s",
		id, registry.HowToJoin(memberid.Name(id)))
}
