package clients

import "regexp"

// An acceptance lets some figures be worse than in one release, up to a limit.
type acceptance struct {
	// cells and clients are regular expressions.
	release, cells, clients string
	// limits has the worst value that is accepted.
	limits map[figure]float64
	reason string
}

// In 0.7.0, these three clients all gathered at the leader. Thousands of them lost their locks when it failed.
var acceptances = []acceptance{
	{
		"0.7.0", ",follower-", "Python|TypeScript|Java",
		map[figure]float64{leastLease: 3.5, lastGrant: 4, failedTries: 5, triesTime: 8, connections: 6},
		"A third of the clients use each follower, so they notice when it fails.",
	},
	{
		"0.7.0", "far-node,none", "Python|TypeScript|Java",
		map[figure]float64{triesTime: 3, connections: 6},
		"A client leaves a far follower only after seven slow requests.",
	},
	{
		"0.7.0", "(long-links|slow-disks),leader-hung", "Python|TypeScript|Java",
		map[figure]float64{leastLease: 1, lastGrant: 7},
		"If the election takes over 2.5 s, a client leaves its follower, and may try the hung leader next.",
	},
}

// findAcceptance returns the reason for which a value is accepted, or nothing.
func findAcceptance(release string, c cell, s subject, value float64) (reason string) {
	for _, a := range acceptances {
		limit, hasLimit := a.limits[s.figure]
		applies := a.release == release && regexp.MustCompile(a.cells).MatchString(c.String()) &&
			regexp.MustCompile(a.clients).MatchString(s.client)
		if applies && hasLimit && s.figure.loss(pair{limit, value}) <= 0 {
			return a.reason
		}
	}
	return ""
}
