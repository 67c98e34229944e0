package client

import (
	"context"
	"net/http"
	"slices"
	"time"

	"lockd/client/internal/wire"
)

// probed is the result of probing a node.
type probed struct {
	at      *node
	outcome outcome
	// knowsLeader says that the node can serve requests, as far as it knows.
	knowsLeader bool
}

// resumeNode is aliveNode for an acquire that has time to wait, and has lost its node together with many others. It
// returns nil if it has found none within resumeTime.
func (c *Client) resumeNode(ctx context.Context, first *node, r *call, failed *unansweredError) *node {
	if c.nodes.isAlive(first) {
		return first
	}
	x := &race{
		c: c, path: r.Path, failed: failed, maxPause: maxBackoff, mayWarn: !hasDeadline(ctx),
		left: func() time.Duration { return 2 * r.Poll },
		send: func(ctx context.Context, line *wire.Line, _ func()) (*wire.Response, error) { return line.Probe(ctx) },
		judge: func(at *node, response *wire.Response, err error) outcome {
			o := c.judgeProbe(ctx, at, response, err).outcome
			o.final = o.err == nil // without a leader, the acquire waits there for the election
			return o
		},
	}
	limited, cancel := context.WithTimeout(ctx, resumeTime)
	defer cancel()
	won, err := x.run(limited, first)
	if err != nil {
		return nil
	}
	return won.at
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
		go func() { results <- c.probe(ctx, at, request.Urgent) }()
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
			if !askNext() && leaderless != nil {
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
func (c *Client) probe(ctx context.Context, at *node, urgent bool) probed {
	response, err := c.wire.Probe(ctx, at.route, urgent)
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
