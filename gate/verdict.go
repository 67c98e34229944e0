package gate

// A Verdict says whether a job has done its work (rule 29). It is zero for a hold that is neither a success nor
// a failure. This file is the only place that judges that.
type Verdict uint8

// The numbers are in snapshots.
const (
	Succeeded Verdict = 1
	Failed    Verdict = 2
)

// isJob reports whether the hold can have a verdict. A reader that succeeds has not done the work of its name.
func (h *Hold) isJob() bool { return !h.Session.IsZero() && (h.Mode == Exclusive || h.Limit > 0) }

func (how *holdEnd) verdict(h *Hold) Verdict {
	switch {
	case !h.isJob():
		return 0
	case how.end == EndExpired:
		return Failed
	case how.release == nil, how.release.Unfinished:
		return 0
	case how.release.Failure != "":
		return Failed
	case !how.loser.IsZero(): // it was released under the job, from outside its session
		return 0
	}
	return Succeeded
}

// withEarnedWindow returns a hold that has ended, without its window if it needed a success for that (rule 20).
func (t *Table) withEarnedWindow(h *Hold, verdict Verdict) *Hold {
	if !h.UntilSuccess || h.Window == nil || h.Session.IsZero() || verdict == Succeeded {
		return h
	}
	t.timer(MinHold, h.Window.Token, 0)
	without := *h
	without.Window = nil
	return &without
}
