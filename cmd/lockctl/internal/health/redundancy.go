package health

import (
	"fmt"

	"lockd/api"
)

// maxVoters is the most voters that a cluster has at rest. Further members are not meant to vote.
const maxVoters = 5

// findMissingVotes looks for members that give less redundancy than their number suggests. It leaves
// voters that fail to findProblems.
func findMissingVotes(s *api.Status, leastVoters int) (found []Problem) {
	warn := func(remedy, format string, args ...any) {
		found = append(found, Problem{levelWarning, fmt.Sprintf(format, args...), remedy})
	}
	_, voters := countVoters(s, answers)
	for _, m := range s.Members {
		switch {
		case m.State == api.MemberJoining:
			warn("if that persists, read its log", "%s is joining and has no vote yet", m.ID)
		case m.State == api.MemberLeaving:
			warn("stop no node until `lockctl member list` no longer shows it", "%s is still leaving", m.ID)
		case m.Replaceable && !m.Healthy: // nothing takes the mark back if the member returns
			warn("let its successor join: `lockctl member replace "+m.ID+"` prints a join line",
				"%s is to be replaced, and no successor has joined", m.ID)
		case m.Suffrage != "voter" && m.Healthy && voters < maxVoters:
			warn("members get their votes in pairs: add one with `lockctl member invite NAME`, or remove this one",
				"%s has no vote, so the cluster %s", m.ID, toleranceText(voters))
		}
	}
	if len(found) == 0 && voters%2 == 0 {
		warn("if that persists, read the leader's log",
			"the cluster has %d voters, so it %s", voters, toleranceText(voters))
	}
	if voters < leastVoters {
		warn("add members with `lockctl member invite NAME`", "%d of %d expected members vote", voters, leastVoters)
	}
	return found
}

func toleranceText(voters int) string {
	if voters < 3 {
		return "tolerates no failure"
	}
	return "tolerates only 1 failure"
}
