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

// acceptances lists what is deliberately worse than in the last release.
var acceptances = []acceptance{}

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
