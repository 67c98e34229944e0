package election

import (
	"context"
	"time"

	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// poll asks the other voters again and again whether they would vote for this node in term. It returns
// true as soon as a majority would. The node then counts as a candidate.
func (c *Campaigner) poll(ctx context.Context, term uint64) bool {
	ctx, abort := context.WithTimeout(ctx, pollTimeouts*c.config.Timeout)
	defer abort()
	c.mu.Lock()
	c.abortPoll = abort
	yields := time.Since(c.yielded) < c.config.Timeout/yieldPart
	c.mu.Unlock()
	if yields {
		return false
	}

	voters := c.config.Voters()
	granted := make(chan struct{}, len(voters))
	for _, id := range voters {
		c.asking.Go(func() {
			if id == c.config.Self || c.ask(ctx, id, term, abort) {
				granted <- struct{}{}
			}
		})
	}
	for range len(voters)/2 + 1 {
		if !chans.Await(ctx, granted) {
			return false
		}
	}
	if !c.mayStand() || c.isUsed(term) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil {
		return false
	}
	c.backed, c.backedAt = c.config.Self, time.Now() // the detector learns of the campaign only when raft has begun it
	return true
}

// ask returns true when the voter has granted its pre-vote. It calls abort if the poll has lost its purpose.
func (c *Campaigner) ask(ctx context.Context, voter raft.ServerID, term uint64, abort func()) bool {
	for pause := c.config.Timeout / firstPause; ; pause = min(2*pause, c.config.Timeout/lastPause) {
		// A voter that writes its vote would answer both at once, and this node give up a campaign that it has won.
		if !c.awaitsVote(voter) && c.askOnce(voter, term) {
			return true
		}
		if !chans.Sleep(ctx, pause) {
			return false
		}
		if !c.mayStand() || c.isUsed(term) {
			abort()
			return false
		}
	}
}

// isUsed reports whether this node has reached term, or a member that polls for a later one has.
func (c *Campaigner) isUsed(term uint64) bool {
	return c.config.Raft.CurrentTerm() >= term || c.config.Detector.State().askedFor > term
}

func (c *Campaigner) askOnce(voter raft.ServerID, term uint64) (granted bool) {
	request := &raft.RequestPreVoteRequest{RPCHeader: c.header, Term: term}
	request.LastLogIndex, request.LastLogTerm = c.config.LastEntry() // under a doubted leader it may grow
	var response raft.RequestPreVoteResponse
	switch err := c.config.PreVote(voter, request, &response); {
	case err != nil:
		c.config.Logger.Debug("no pre-vote", "voter", voter, "error", err)
	case response.Term > term:
		c.adoptTerm(response.Term)
	default:
		return response.Granted
	}
	return false
}

// adoptTerm tells raft of a later term. It takes the term from a request for votes, and refuses the vote
// because the candidate's log is empty.
func (c *Campaigner) adoptTerm(term uint64) {
	c.config.Deliver(&raft.RequestVoteRequest{RPCHeader: c.header, Term: term, LeadershipTransfer: true})
}

// MayGrant decides whether the pre-vote that raft has granted to candidate may leave. Two members that have
// lost their leader in the same moment would split the vote. So a node backs one at a time, itself
// included, and a node that a lower id asks drops its own poll and pauses.
func (c *Campaigner) MayGrant(candidate raft.ServerID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	isBound := candidate != c.backed && time.Since(c.backedAt) < c.config.Timeout/yieldPart
	if c.config.Detector.State().Trusts() || isBound && c.backed == c.config.Self {
		return false
	}
	if !isBound {
		c.backed, c.backedAt = candidate, time.Now()
	}
	if candidate < c.config.Self {
		c.yielded = time.Now()
		if c.abortPoll != nil {
			c.abortPoll()
		}
	}
	return !isBound
}
