package election

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// poll asks the other voters again and again whether they would vote for this node in term. It returns
// true as soon as a majority would.
func (c *Campaigner) poll(ctx context.Context, term uint64) bool {
	ctx, abort := context.WithTimeout(ctx, pollTimeouts*c.config.Timeout)
	defer abort()
	c.mu.Lock()
	c.abortPoll = abort
	c.mu.Unlock()

	request := &raft.RequestPreVoteRequest{RPCHeader: c.header, Term: term}
	request.LastLogIndex, request.LastLogTerm = c.config.LastEntry()
	voters := c.config.Voters()
	granted := make(chan struct{}, len(voters))
	for _, id := range voters {
		if id != c.config.Self {
			c.asking.Go(func() {
				if c.ask(ctx, id, request, abort) {
					granted <- struct{}{}
				}
			})
		}
	}
	for range len(voters) / 2 {
		select {
		case <-granted:
		case <-ctx.Done():
			return false
		}
	}
	return ctx.Err() == nil
}

// ask returns true when the voter has granted its pre-vote. It calls abort if the poll has lost its purpose.
func (c *Campaigner) ask(ctx context.Context, voter raft.ServerID, request *raft.RequestPreVoteRequest, abort func()) bool {
	for pause := c.config.Timeout / firstPause; ; pause = min(2*pause, c.config.Timeout/lastPause) {
		var response raft.RequestPreVoteResponse
		switch err := c.config.PreVote(voter, request, &response); {
		case err != nil:
			c.config.Logger.Debug("no pre-vote", "voter", voter, "error", err)
		case response.Term > request.Term:
			c.adoptTerm(response.Term)
		case response.Granted:
			return true
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return false
		}
		if !c.mayStand() || c.config.Raft.CurrentTerm() >= request.Term {
			abort()
			return false
		}
	}
}

// adoptTerm tells raft of a later term. It takes the term from a request for votes, and refuses the vote
// because the candidate's log is empty.
func (c *Campaigner) adoptTerm(term uint64) {
	c.config.Deliver(&raft.RequestVoteRequest{RPCHeader: c.header, Term: term, LeadershipTransfer: true})
}

// PreVoted records that this node has granted its pre-vote to candidate. Of two members that poll at the
// same time, the one with the higher id gives way, so that they do not split the vote.
func (c *Campaigner) PreVoted(candidate raft.ServerID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.abortPoll != nil && candidate < c.config.Self {
		c.abortPoll()
	}
}
