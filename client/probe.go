package client

import (
	"context"
	"net/http"
	"slices"
	"time"

	"lockd/client/internal/wire"
	"lockd/internal/joblease"
)

// probed is the result of probing a node.
type probed struct {
	at      *node
	outcome outcome
	// knowsLeader says that the node can serve requests, as far as it knows.
	knowsLeader bool
}

// bePatient lets r spend a part of its poll, or of the rest of its lease, on one new connection before it makes
// more. When a fleet reconnects, handshakes are what makes the nodes slow, and each further one makes them slower.
func (r *call) bePatient() {
	left := r.Poll
	if r.leaseLeft != nil {
		left = r.leaseLeft()
	}
	now := time.Now()
	r.patientUntil, r.handshakeUntil = now.Add(min((left-hurryTime)/2, maxPatience)), now
	if left > hurryTime {
		r.handshakeUntil = now.Add(min(left-hurryTime/2, maxHandshakePatience))
	}
}

func (r *call) spareTime() time.Duration { return time.Until(r.patientUntil) }

// handshakeTime returns how much longer r waits for a node that has accepted its connection. Such a node is more
// likely busy than hung, because another one has just failed. A single address may be a load balancer, though,
// which leads to that same node.
func (c *Client) handshakeTime(r *call) time.Duration {
	if c.nodes.count() == 1 {
		return r.spareTime()
	}
	return time.Until(r.handshakeUntil)
}

// isPatient reports whether r should make no further connection while it waits for at.
func (c *Client) isPatient(r *call, at *node) bool {
	if r.spareTime() > 0 {
		return true
	}
	return c.handshakeTime(r) > 0 && c.wire.AwaitsHandshake(at.route)
}

// connectedNode returns a node that a patient r may ask while it waits for at, or nil. A healthy follower also
// fails when the leader hangs, so the client's own node gets another chance if the leader's handshake is late.
func (c *Client) connectedNode(r *call, at *node, asked []*node) *node {
	if alive := c.nodes.anyAlive(asked); alive != nil || r.spareTime() > 0 {
		return alive
	}
	if own := c.nodes.ownIfLeader(at); !slices.Contains(asked, own) {
		return own
	}
	return nil
}

// aliveNode returns a node that answers at the moment. It asks the best one first, and
// another one whenever one fails or probeInterval is over, so that a node that hangs costs
// little. It returns nil if all nodes have failed. It adds what was wrong to failed.
// For an urgent request it also asks nodes that are paused, until the request has failed once.
func (c *Client) aliveNode(ctx context.Context, first *node, request *call, failed *nodeErrors) *node {
	if c.nodes.isAlive(first) {
		return first
	}
	hurry := request.Urgent && len(*failed) == 0
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, errNoAnswer)
	results := make(chan probed, c.nodes.count())
	var asked []*node // each node once
	running := 0
	defer func() {
		cancel()
		for range running {
			<-results
		}
	}()
	ask := func(at *node) {
		asked = append(asked, at)
		running++
		if request.Urgent && joblease.IsMarked(ctx) {
			last := request.lastProbe.Add(time.Duration(len(asked)-1) * probeInterval) // one node after the other
			go func() { results <- c.probeRepeatedly(ctx, at, last) }()
		} else {
			go func() { results <- c.probe(ctx, at, request.Urgent, c.handshakeTime(request)) }()
		}
	}
	askNext := func() bool {
		next, pause := c.nodes.pick(asked)
		if next == nil || pause > 0 && !hurry || ctx.Err() != nil {
			return false
		}
		ask(next)
		return true
	}

	ask(first)
	var leaderless *node // it answers, but a request would wait there for an election
	ticker := time.NewTicker(probeInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if leaderless == nil && c.isPatient(request, first) {
				if connected := c.connectedNode(request, first, asked); connected != nil {
					ask(connected)
				}
			} else if !askNext() && leaderless != nil {
				return leaderless
			}
		case r := <-results:
			running--
			switch {
			case r.outcome.err != nil:
				failed.add(r.at, r.outcome)
			case r.knowsLeader:
				for _, at := range asked[:slices.Index(asked, r.at)] {
					c.nodes.failed(at, 0) // it is slower, or knows no leader
				}
				return r.at
			default:
				leaderless = r.at
			}
			if !askNext() && running == 0 {
				return leaderless
			}
		}
	}
}

// probe asks a node for a sign of life.
func (c *Client) probe(ctx context.Context, at *node, urgent bool, spare time.Duration) probed {
	response, err := c.wire.Probe(ctx, at.route, urgent, spare)
	return c.judgeProbe(ctx, at, response, err)
}

// judgeProbe returns the result of a probe, and records how the node did.
func (c *Client) judgeProbe(ctx context.Context, at *node, response *wire.Response, err error) probed {
	if err != nil && ctx.Err() != nil && context.Cause(ctx) != errNoAnswer {
		return probed{at: at, outcome: outcome{err: errNoAnswer}} // the caller did not wait for it
	}
	if err == nil && response.Node != "" && response.Status == http.StatusOK {
		if response.Leader != "" { // otherwise the next attempt must ask again: the node may be cut off
			c.nodes.responded(at)
		}
		return probed{at: at, knowsLeader: response.Leader != ""}
	}
	o := c.judge(&call{Request: wire.Request{Method: http.MethodGet}}, at, response, err)
	if o.final || o.overloaded {
		o.err = nil // the node is alive
	}
	return probed{at: at, outcome: o, knowsLeader: o.err == nil}
}
