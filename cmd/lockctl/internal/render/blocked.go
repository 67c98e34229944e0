package render

import (
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
)

// A hold without a run has ended, and keeps its name blocked for its min-hold, a break or a lock delay.
// People read "blocked" for that state. "-o plain" has the older words, because scripts compare them.

// Blocked says for how long a hold that has ended keeps its name blocked, and why.
func Blocked(h api.Hold) string { return words.Blocked(&h) }

// BlockedInBrief is Blocked for a cell. A min-hold lasts a day at most, so it needs no date.
func BlockedInBrief(h api.Hold) string {
	switch {
	case !h.MinHoldUntil.IsZero():
		return "blocked until " + h.MinHoldUntil.Local().Format(time.TimeOnly)
	case h.StoppingRunID != "":
		return "blocked until " + h.StoppingRunID + " stops"
	}
	return "blocked by a lock delay"
}

// Stopping says for which job a name waits after a break. It is empty if there is none.
func Stopping(h api.Hold) string {
	if h.StoppingRunID == "" {
		return ""
	}
	waits := "the cluster waits for it"
	if h.ToBeKept {
		waits = "the lock will be kept as after a failure, but first " + waits
	}
	return "run " + h.StoppingRunID + " may still be at work; " + waits + ", for up to 10s after the break"
}

// RewordIfUnblocked keeps the last row of t from showing a cancelled min-hold as a hold that was broken.
func (t *Table) RewordIfUnblocked(isUnblocked bool) {
	if isUnblocked {
		t.Reword("END", "unblocked")
		t.Reword("FOR", "")
		t.Reword("HELD", "")
	}
}

// RewordIfBlocked says so in the last row of t if its hold h has ended.
func (t *Table) RewordIfBlocked(h api.Hold) {
	if !locks.HasEnded(h) {
		return
	}
	t.Reword("RUN", "(ended)") // the hold does not tell whether its job has failed
	if h.Ended == api.Expired || h.Ended == api.WasBroken {
		t.Reword("RUN", "("+h.Ended+")")
	}
	t.Reword("FOR", BlockedInBrief(h))
	t.Reword("HELD", BlockedInBrief(h))
}

// LastRun is Ending for the hold h, which keeps its name blocked. With until_success, only a success does that.
func LastRun(h api.Hold, e api.Ending) string {
	if h.UntilSuccess && !h.MinHoldUntil.IsZero() {
		return "succeeded at " + Time(e.EndedAt)
	}
	return Ending(e)
}

// Ending says what has happened to the run of a hold, as in "run 7 failed at 03:00".
func Ending(e api.Ending) string {
	at := " at " + Time(e.EndedAt)
	switch {
	case e.End == api.WasBroken:
		return "lost its lock" + at + ", because it was " + Taken(e)
	case e.Failure != "" && e.Unfinished:
		return "was cancelled" + at + ": " + Printable(e.Failure)
	case e.Failure != "":
		return "failed" + at + ": " + Printable(e.Failure)
	case e.End == api.Expired:
		return "died or was cut off, and its lock expired" + at
	case e.End == api.WasClosed:
		return "stopped" + at + " without a result"
	}
	return "ended" + at + ", and no failure was reported" // the history does not tell a success from a release by hand
}

// Taken says who has broken a hold and why, or else how it has ended, as in "the lock was broken".
func Taken(e api.Ending) string {
	if e.By == nil {
		return string(e.End)
	}
	text := string(e.End)
	if by := By(e.By.User, OptionalClient(e.By.Client, e.By.Address)); by != "" {
		text += " by " + by
	}
	return Printable(text + ": " + e.By.Reason)
}
