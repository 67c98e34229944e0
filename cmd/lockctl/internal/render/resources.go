package render

import (
	"strings"
	"time"

	"lockd/api"
)

// Expect is empty if no success is expected.
func Expect(d api.Duration) string {
	if d == 0 {
		return ""
	}
	return time.Duration(d).String()
}

// Problem says whether a resource is overdue, failing, or both. Otherwise it is empty.
func Problem(r api.TrackRecord) string {
	var words []string
	if r.Overdue {
		words = append(words, "overdue")
	}
	if r.Failing {
		words = append(words, "failing")
	}
	return strings.Join(words, ",")
}
