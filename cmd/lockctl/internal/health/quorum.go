package health

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/internal/chans"
)

const (
	// An election may take electionTime and electionSyncs fsyncs, until all nodes know the leader. The
	// candidate and then its voters store a vote, and the winner commits two entries.
	electionTime  = 3 * time.Second
	electionSyncs = 12

	firstPoll, electionPoll = 10 * time.Millisecond, 100 * time.Millisecond
)

// StatusAfterElection gives an election time to end before it reports that there is
// no leader. It gives as much time to a node that catches up after its start, and to the members' trials
// of new connections.
func StatusAfterElection(ctx context.Context, cluster *client.Client) (*api.Status, error) {
	begin := time.Now()
	s, err := cluster.Status(ctx)
	for err == nil && (!hasQuorum(s) || s.CatchingUp || s.Trying) && time.Since(begin) <= longestElection(s) {
		if !chans.Sleep(ctx, min(electionPoll, firstPoll+time.Since(begin))) {
			return s, nil
		}
		last := s
		if s, err = cluster.Status(ctx); err != nil && ctx.Err() != nil {
			return last, nil
		}
	}
	return s, err
}

// longestElection returns how long an election may take with the disks of these members.
func longestElection(s *api.Status) time.Duration {
	slowest := 0.0
	for _, m := range s.Members {
		slowest = max(slowest, m.FsyncMS)
	}
	return electionTime + time.Duration(electionSyncs*slowest)*time.Millisecond
}

// hasQuorum reports whether there is a leader and a majority of the voters answers. An idle
// leader notices only after a while that it has lost its followers.
func hasQuorum(s *api.Status) bool {
	leader, _ := leaderOf(s)
	return leader != "" && isMajority(s, answers)
}

// leaderOf returns "" if there is no leader. A node whose disk stands still cannot store a new term,
// and so knows no leader, although the others have one. Their reports count then.
func leaderOf(s *api.Status) (name string, term uint64) {
	if s.Leader != nil {
		return s.Leader.ID, s.Term
	}
	isStalled := slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.ID == s.Node && m.StalledMS > 0 })
	for _, m := range s.Members {
		follows := func(voter api.Member) bool { return voter.IsReady() && voter.Term == m.Term }
		if isStalled && m.Role == "leader" && isMajority(s, follows) {
			return m.ID, m.Term
		}
	}
	return "", 0
}

func noLeader(s *api.Status) error {
	healthy, voters := countVoters(s, answers)
	state := "knows no leader"
	if s.Leader != nil {
		state = "has no quorum"
	}
	text := fmt.Sprintf("%s %s. It reaches %d of %d voters, and needs more than half", s.Node, state, healthy, voters)
	if 2*healthy > voters {
		text += ": wait for the election to end"
	}
	for _, m := range s.Members {
		if m.Suffrage == "voter" && !m.Healthy {
			text += "; " + unansweredText(m)
		} else if m.StalledMS > 0 {
			text += "; " + stalledText(m)
		}
	}
	for _, o := range s.Obstacles {
		if o.Kind == api.ObstacleTask { // it may be the cause, as with a lost address
			text += "; " + o.Member + " reports: " + o.Text
		}
	}
	if s.CatchingUp {
		text += "; " + CatchingUp(s).what
	}
	return exit.With(exit.NoQuorum, errors.New(text))
}

// withQuorumRemedy adds what to do to err, if too few voters answer.
func withQuorumRemedy(s *api.Status, err error) error {
	if isMajority(s, answers) {
		return err
	}
	return fmt.Errorf("%w. Start lockd where it is stopped (sudo systemctl start lockd), or repair the network. "+
		"Only if most voters have lost their data, stop a node that has its data and run there: sudo lockd recover",
		err)
}

func answers(m api.Member) bool { return m.Healthy }

// countVoters returns how many voters meet the condition, and how many there are.
func countVoters(s *api.Status, condition func(api.Member) bool) (meet, all int) {
	for _, m := range s.Members {
		if m.Suffrage == "voter" {
			all++
			if condition(m) {
				meet++
			}
		}
	}
	return meet, all
}

// isMajority reports whether more than half of the voters meet the condition.
func isMajority(s *api.Status, condition func(api.Member) bool) bool {
	meet, all := countVoters(s, condition)
	return 2*meet > all
}
