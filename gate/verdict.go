package gate

import (
	"cmp"
	"slices"
)

// A Verdict says whether a job has done its work (rule 29). It is zero for a hold that is neither a success nor
// a failure. This file is the only place that judges that.
type Verdict uint8

// The numbers are in snapshots.
const (
	Succeeded Verdict = 1
	Failed    Verdict = 2
	// Neither is only found in a Result, where zero says that the level tells no verdict.
	Neither Verdict = 3
)

// with returns the verdict of a release that ends one more hold. One outcome cannot give both a success and a failure.
func (v Verdict) with(ofHold Verdict) Verdict {
	if v == 0 {
		return 0
	}
	return cmp.Or(ofHold, v)
}

// isJob reports whether the hold can have a verdict. A reader that succeeds has not done the work of its name.
func (h *Hold) isJob() bool { return !h.Session.IsZero() && (h.Mode == Exclusive || h.Limit > 0) }

// worksBesideFailure reports whether h has passed a failure that is kept on its own name. That is a person's look or
// repair, and not the name's work.
func (s *state) worksBesideFailure(h *Hold) bool {
	if h.Limit > 0 && s.has(slotsAreNoRepairs) {
		return false
	}
	isKeptHere := func(other *Hold) bool { return other.Name == h.Name && other.IsKeptFailure() }
	return h.Through != "" && slices.ContainsFunc(s.holdsCovering(h.Name), isKeptHere)
}

func (s *state) doesWorkOfName(h *Hold) bool { return h.isJob() && !s.worksBesideFailure(h) }

func (s *state) verdictOf(h *Hold, how *holdEnd) Verdict {
	switch {
	case !s.doesWorkOfName(h):
		return 0
	case how.end == EndExpired && s.counters.IsFrozen(): // a thaw cannot know how the jobs of a backup have ended
		return 0
	case how.end == EndExpired:
		return Failed
	case !how.isRelease, how.release.Unfinished:
		return 0
	case how.release.Failure != "":
		return Failed
	case how.release.Claim == ExplicitClaim:
		return Succeeded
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
