package election

import (
	"context"
	"time"

	"lockd/internal/chans"

	"github.com/hashicorp/raft"
)

// This file follows the votes of a campaign that has begun, and decides how long raft waits for them.

// campaign is this node's latest candidacy.
type campaign struct {
	term  uint64
	began time.Time
	// unanswered has the voters whose response raft does not have yet.
	unanswered map[raft.ServerID]bool
	refused    bool
}

// Asking records that raft asks a voter for its vote in term. The caller calls answered when it no
// longer waits for that voter. It may call it again, if a voter that it could not reach answers after all.
func (c *Campaigner) Asking(voter raft.ServerID, term uint64) (answered func(refused bool)) {
	c.mu.Lock()
	if term > c.campaign.term {
		c.campaign = campaign{term: term, began: time.Now(), unanswered: make(map[raft.ServerID]bool)}
		c.failures++
	}
	if term == c.campaign.term {
		c.campaign.unanswered[voter] = true
	}
	c.mu.Unlock()
	c.config.Detector.Electing(c.config.Self, term)
	chans.TrySend(c.voting, struct{}{})
	return func(refused bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if term != c.campaign.term {
			return
		}
		delete(c.campaign.unanswered, voter)
		c.campaign.refused = c.campaign.refused || refused
	}
}

// IsStanding reports whether raft still counts votes in term.
func (c *Campaigner) IsStanding(term uint64) bool {
	c.mu.Lock()
	hasGivenUp := c.round != nil && c.round.request.Term > term
	c.mu.Unlock()
	return !hasGivenUp && c.config.Raft.CurrentTerm() == term && c.config.Raft.State() == raft.Candidate
}

// awaitsVote reports whether raft still counts votes, and waits for that of voter.
func (c *Campaigner) awaitsVote(voter raft.ServerID) bool {
	c.mu.Lock()
	term, isUnanswered := c.campaign.term, c.campaign.unanswered[voter]
	c.mu.Unlock()
	return isUnanswered && c.IsStanding(term)
}

// prolongCampaigns keeps raft counting while votes are to come, until ctx ends.
func (c *Campaigner) prolongCampaigns(ctx context.Context) {
	for chans.Await(ctx, c.voting) {
		for c.prolong() {
			if !chans.Sleep(ctx, c.config.Timeout/checksPerTimeout) {
				return
			}
		}
	}
}

// prolong restarts raft's election timer if votes are still to come, and reports whether it has.
func (c *Campaigner) prolong() bool {
	c.mu.Lock()
	now, unanswered, doublings := c.campaign, len(c.campaign.unanswered), min(max(0, c.failures-1), maxDoublings)
	c.mu.Unlock()
	limit := patientTimeouts * c.config.Timeout
	state := c.config.Detector.State()
	isOver := !c.IsStanding(now.term) || state.Term >= now.term && !state.IsCandidate
	if isOver || unanswered == 0 || time.Since(now.began) >= limit<<doublings {
		return false
	}
	// After a refusal, the missing vote may be that of a slow disk, which a majority can do without. So this node
	// goes on counting, but no longer trusts itself: it polls for a later term, and backs others that do.
	if sync, _ := c.config.Disk(); !now.refused || time.Since(now.began) < contestedSyncs*sync {
		c.config.Detector.Electing(c.config.Self, now.term)
	}
	// Raft looks at its configuration when the heartbeat timeout has fallen, and restarts the timer if
	// the election timeout is another one.
	c.config.Reload(func(r *raft.ReloadableConfig) { r.HeartbeatTimeout++; r.ElectionTimeout++ })
	c.config.Reload(func(r *raft.ReloadableConfig) { r.HeartbeatTimeout-- })
	return true
}
