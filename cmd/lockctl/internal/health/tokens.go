package health

import (
	"cmp"
	"fmt"
	"time"

	"lockd/api"
)

// findExpiringTokens returns a warning for each API token that the status lists.
func findExpiringTokens(s *api.Status) (found []Problem) {
	for _, t := range s.ExpiringTokens {
		what, remedy := "the token", "run `lockctl user rotate`, and give its clients the new file"
		if t.Former {
			what, remedy = "the former token", "give its clients the file from the last `lockctl user rotate`"
		}
		state := "is in use and expires"
		if t.ExpiresAt.Before(s.Time) {
			state = "was in use and expired"
		}
		what = fmt.Sprintf("%s of %s %s at %s",
			what, cmp.Or(t.User, "another user"), state, t.ExpiresAt.Format(time.RFC3339))
		found = append(found, Problem{levelWarning, what, remedy})
	}
	return found
}
