package sim

import (
	"slices"
	"time"

	"lockd/gate"
)

// attempt is one copy of a command that a client has sent to a node.
type attempt struct {
	call *call
	// cmd is the call's command with the API token of this copy.
	cmd  *gate.Command
	node *node
	rng  rng
	// sent is when the client sent it, by the client's clock.
	sent time.Duration
	// over is set when the node has answered or given up.
	over bool
	// request is the queued request that the attempt waits for, or zero. term is the latest term
	// whose leader was asked for it.
	request uint64
	term    uint64
	// applied counts the log entries that contain the attempt.
	applied int
}

func (a *attempt) proposal(cmd *gate.Command) *proposal {
	p := newProposal(cmd)
	p.attempt = a
	return p
}

// submit proposes a command here, or forwards it to the leader.
func (n *node) submit(p *proposal) {
	switch leader := n.leader; {
	case n.leading != nil:
		n.handleCommand(p)
	case leader != nil:
		n.w.send(&n.process, &leader.process, &p.attempt.rng, func() { leader.handleCommand(p) })
	default:
		n.handleReply(p.attempt, nil, 0)
	}
}

func (n *node) handleCommand(p *proposal) {
	if n.leading == nil || !n.leading.ready {
		n.reply(p.attempt, nil, 0)
		return
	}
	n.leading.propose(p)
}

// reply sends the leader's answer to the node that the client has asked. A nil result says that
// the command was not applied.
func (n *node) reply(a *attempt, result *gate.Result, index uint64) {
	n.w.send(&n.process, &a.node.process, &a.rng, func() { a.node.handleReply(a, result, index) })
}

// handleReply passes the leader's answer on to the client. If the request is queued, it waits.
func (n *node) handleReply(a *attempt, result *gate.Result, index uint64) {
	switch {
	case a.over || result == nil && a.request != 0:
		return
	case result != nil && result.Code == gate.Queued:
		if a.request == 0 {
			n.waitForRequest(a, result)
		}
		a.request, a.term = result.Request, n.term
		return
	}
	n.finish(a)
	n.w.send(&n.process, &a.call.client().process, &a.rng, func() { a.call.handleAnswer(a, result, index) })
}

// waitForRequest keeps the attempt until its request ends or the client stops listening. In the
// meantime the node renews the private session of the request.
func (n *node) waitForRequest(a *attempt, result *gate.Result) {
	n.waiting = append(n.waiting, a)
	n.after(pollTimeout, func() { n.finish(a) })
	if op := a.call.cmd.Op.(*gate.Acquire); op.TTL > 0 {
		n.renewWhileWaiting(a, result.Session, op.TTL)
	}
}

func (n *node) renewWhileWaiting(a *attempt, id gate.SessionID, ttl time.Duration) {
	n.after(ttl/3, func() {
		if !a.over {
			n.keepalive(id, &a.rng, func(bool, uint64) {})
			n.renewWhileWaiting(a, id, ttl)
		}
	})
}

func (n *node) finish(a *attempt) {
	a.over = true
	n.waiting = slices.DeleteFunc(n.waiting, func(x *attempt) bool { return x == a })
}

// resumeRequests asks the leader of a new term for all requests that wait on this node. The
// command joins the queued request or returns its result; it never acquires anything again.
func (n *node) resumeRequests(term uint64) {
	for _, a := range slices.Clone(n.waiting) {
		if a.term >= term {
			continue
		}
		a.term = term
		cmd := *a.cmd
		acquire := *cmd.Op.(*gate.Acquire)
		acquire.Resume = a.request
		cmd.Op = &acquire
		n.w.stats.Resumes++
		n.submit(a.proposal(&cmd))
	}
}

// keepalive asks the leader to renew a session. There may be no reply.
func (n *node) keepalive(id gate.SessionID, r *rng, reply func(alive bool, lost uint64)) {
	leader := n.leader
	if leader == nil {
		return
	}
	n.w.send(&n.process, &leader.process, r, func() {
		leader.handleKeepalive(id, func(alive bool, lost uint64) {
			n.w.send(&leader.process, &n.process, r, func() { reply(alive, lost) })
		})
	})
}

// serving returns the node's leadership if it may serve reads and keepalives, else nil.
func (n *node) serving() *leaderState {
	if l := n.leading; l != nil && (l.ready || n.w.config.Bug == ServeBeforeReady) {
		return l
	}
	return nil
}

// handleKeepalive renews a session at once and replies when leadership is confirmed.
func (n *node) handleKeepalive(id gate.SessionID, reply func(alive bool, lost uint64)) {
	l := n.serving()
	if l == nil {
		return
	}
	if _, lives := n.view().Session(id); lives && l.keeper != nil && l.keeper.Keepalive(id.Number, n.time()) {
		n.w.checker.sessionRenewed(n, id.Number)
	}
	l.readIndex(func() { l.replyKeepalive(id, reply) })
}

// replyKeepalive waits for the end of an expiry that includes the session.
func (l *leaderState) replyKeepalive(id gate.SessionID, reply func(alive bool, lost uint64)) {
	if l.node.leading != l {
		return
	}
	session, lives := l.node.view().Session(id)
	switch {
	case !lives:
		reply(false, 0)
	case l.keeper != nil && l.keeper.IsExpiring(id.Number) && l.node.w.config.Bug != AckDuringExpiry:
		l.afterExpiry = append(l.afterExpiry, func() { l.replyKeepalive(id, reply) })
	default:
		reply(true, session.Lost)
	}
}

// read asks the leader for a linearizable read of a name. There may be no reply.
func (n *node) read(name gate.Name, r *rng, reply func(lock gate.Lock, index uint64)) {
	leader := n.leader
	if leader == nil {
		return
	}
	n.w.send(&n.process, &leader.process, r, func() {
		l := leader.serving()
		if l == nil {
			return
		}
		l.readIndex(func() {
			view, index := leader.fsm.View()
			lock := view.Lock(name)
			n.w.send(&leader.process, &n.process, r, func() { reply(lock, index) })
		})
	})
}
