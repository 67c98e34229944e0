package election

import (
	"context"
	"slices"
	"sync"
	"time"

	"lockd/internal/chans"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// The limits of the package, as multiples and parts of Config.Timeout.
const (
	// pollTimeouts limits one poll, and so the age of the pre-votes that it counts.
	pollTimeouts = 2
	// A voter that has refused is asked again after firstPause at first, and after lastPause in the end.
	firstPause, lastPause = 100, 5
	// yieldPart is the part of the timeout for which a decision of MayGrant or of a poll holds.
	yieldPart = 10
	// checksPerTimeout is how often a candidate looks at its campaign.
	checksPerTimeout = 5
	// A campaign waits patientTimeouts for voters that still write. Failed campaigns double that, maxDoublings times.
	patientTimeouts, maxDoublings = 16, 3
	// A candidate that a voter has refused insists on its campaign for contestedSyncs of its own disk.
	contestedSyncs = 8
)

// Config is what a Campaigner needs. All fields are required.
type Config struct {
	Self     raft.ServerID
	Detector *Detector
	Raft     *raft.Raft
	// Timeout is raft's election timeout.
	Timeout time.Duration
	// Voters returns the voters of the latest configuration.
	Voters func() []raft.ServerID
	// LastEntry returns the end of the log.
	LastEntry func() (index, term uint64)
	// Disk returns the time of an fsync, and whether the disk is too busy for a campaign.
	Disk func() (sync time.Duration, isBusy bool)
	// PreVote sends a pre-vote to a voter.
	PreVote func(raft.ServerID, *raft.RequestPreVoteRequest, *raft.RequestPreVoteResponse) error
	// Deliver hands a message to this node's raft. It returns false if raft is too busy to handle it.
	Deliver func(message any) bool
	// Reload changes raft's configuration.
	Reload func(func(*raft.ReloadableConfig))
	Logger hclog.Logger
}

// Campaigner starts this node's campaigns, and keeps them going while votes are being written.
type Campaigner struct {
	config  Config
	header  raft.RPCHeader
	asking  sync.WaitGroup
	started time.Time
	// voting has a token when raft has asked for a vote.
	voting chan struct{}

	mu sync.Mutex
	// abortPoll ends the poll in progress; nil if there is none.
	abortPoll func()
	// backed is the last member that got this node's pre-vote, which is this node once its poll has succeeded.
	backed raft.ServerID
	// backedAt is when that was, and yielded when this node last gave way to another.
	backedAt, yielded time.Time
	// handedOver is when this node last asked another to take its place as the leader.
	handedOver time.Time
	// round is the latest round of pre-votes that raft has begun by itself, nil once it is decided.
	round    *round
	campaign campaign
	// failures counts the campaigns since this node last knew a leader.
	failures int
}

// round is a round of raft's own pre-votes. They are not sent, but wait for the result of a poll.
type round struct {
	request *raft.RequestPreVoteRequest
	decided chan struct{}
	granted bool
}

// NewCampaigner returns a Campaigner. Run must be running for raft to win an election.
func NewCampaigner(config Config) *Campaigner {
	self := []byte(config.Self)
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}
	return &Campaigner{config: config, header: header, started: time.Now(), voting: make(chan struct{}, 1)}
}

// Run stands for election whenever this node and a majority have no leader, until ctx ends.
func (c *Campaigner) Run(ctx context.Context) {
	defer c.asking.Wait()
	c.asking.Go(func() { c.prolongCampaigns(ctx) })
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-c.config.Detector.lost:
		case <-ctx.Done():
			return
		}
		timer.Reset(c.step(ctx))
	}
}

// step does what is due, and returns the time until the next step.
func (c *Campaigner) step(ctx context.Context) time.Duration {
	state, role := c.config.Detector.State(), c.config.Raft.State()
	if role == raft.Leader || state.IsWaiting() && !state.IsCandidate {
		c.mu.Lock()
		c.failures = 0
		c.mu.Unlock()
	}
	check := c.config.Timeout / checksPerTimeout
	switch {
	case role == raft.Leader:
		return c.config.Timeout
	case state.Trusts():
		return time.Until(state.Until)
	case !c.mayStand() || !c.config.Deliver(&raft.AppendEntriesRequest{RPCHeader: c.header}): // raft ignores term 0
		return check
	}
	c.config.Detector.changed() // the leader's time may just have run out
	// Raft grants a pre-vote also for a term in which it has voted, so this node skips the terms that others have used.
	if state.askedFor > c.config.Raft.CurrentTerm()+1 {
		c.adoptTerm(state.askedFor - 1)
	}
	// A node behind a firewall can win, but its followers cannot call it. So it lets the other voters stand first.
	term := c.config.Raft.CurrentTerm() + 1
	if c.poll(ctx, term) && (c.isReached() || chans.Sleep(ctx, c.config.Timeout) && c.poll(ctx, term)) {
		c.stand(term, state.Member)
	}
	return c.config.Timeout / firstPause
}

// mayStand reports whether this node wants to begin a campaign, and raft is able to.
func (c *Campaigner) mayStand() bool {
	if _, isBusy := c.config.Disk(); isBusy || c.config.Detector.State().Trusts() {
		return false
	}
	c.mu.Lock()
	mayBeginAgain := c.isPreVoting() || c.campaign.refused && c.campaign.term == c.config.Raft.CurrentTerm()
	hasSuccessor := time.Since(c.handedOver) < c.config.Timeout
	c.mu.Unlock()
	role := c.config.Raft.State()
	return !hasSuccessor && (role == raft.Follower || role == raft.Candidate && mayBeginAgain) &&
		(slices.Contains(c.config.Voters(), c.config.Self) || c.mayBeNeeded())
}

// isPreVoting reports whether raft, if it is a candidate, waits for a poll and counts no votes. The caller holds mu.
func (c *Campaigner) isPreVoting() bool {
	return c.round != nil && c.round.request.Term > c.config.Raft.CurrentTerm()
}

// isReached reports whether a leader, or a member in search of one, has lately called this node.
func (c *Campaigner) isReached() bool {
	state := c.config.Detector.State()
	return min(time.Since(c.started), time.Since(state.Heard), time.Since(state.asked)) < pollTimeouts*c.config.Timeout
}

// mayBeNeeded reports whether this node stands although it has no vote. It may be the only one with the entry
// that took its vote: then it votes for no other, and they need it for their majority (Raft dissertation,
// §4.2.2). Raft would never let it stand. The voters get their chance first.
func (c *Campaigner) mayBeNeeded() bool {
	r, patience := c.config.Raft, pollTimeouts*c.config.Timeout
	return min(time.Since(c.started), time.Since(c.config.Detector.State().Until)) > patience &&
		r.LastIndex() > r.CommitIndex() && len(c.config.Voters()) > 0
}

// HandingOver keeps this node from standing for one Timeout. A leader may learn of its successor's term
// before the successor's requests for votes arrive, and would then split the vote.
func (c *Campaigner) HandingOver() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.handedOver = time.Now()
}

// stand has raft ask for votes.
func (c *Campaigner) stand(term uint64, lost raft.ServerID) {
	c.config.Logger.Info("a majority has no leader: starting an election", "term", term, "last", lost)
	c.mu.Lock()
	isPreVoting := c.isPreVoting()
	c.mu.Unlock()
	if c.config.Raft.State() == raft.Candidate && !isPreVoting {
		c.adoptTerm(term) // only a later term ends raft's count at once, so the new campaign has the one after it
	}
	if c.config.Raft.State() == raft.Follower {
		c.config.Deliver(&raft.TimeoutNowRequest{RPCHeader: c.header})
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.decideRound(true)
}

// decideRound answers raft's own pre-votes. The caller holds mu.
func (c *Campaigner) decideRound(granted bool) {
	if c.round != nil {
		c.round.granted = granted
		close(c.round.decided)
		c.round = nil
	}
}

// AwaitPoll takes the place of a pre-vote that raft wants to send. It returns true once a poll has
// succeeded, and false when raft has given up that round or ctx ends.
func (c *Campaigner) AwaitPoll(ctx context.Context, request *raft.RequestPreVoteRequest) bool {
	c.mu.Lock()
	if c.round == nil || c.round.request != request { // raft passes the same request for each voter
		c.decideRound(false)
		c.round = &round{request: request, decided: make(chan struct{})}
	}
	r := c.round
	c.mu.Unlock()
	if state := c.config.Detector.State(); state.Term < request.Term {
		c.config.Detector.Lost(c.config.Self)
	}
	c.config.Detector.wake()
	return chans.Await(ctx, r.decided) && r.granted
}
