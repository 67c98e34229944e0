package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
)

// maxListedHolders is how many holders a refusal lists. It omits the names after those.
const maxListedHolders = 10

// notGranted returns the error for a refusal. It exits with 75, or with -E if another run does the job.
func (x *execution) notGranted(ctx context.Context, p *api.Problem, text string) error {
	switch {
	case x.hasReachedClusterLimit(p):
		return exit.With(exit.Occupied, fmt.Errorf("%s\n%s did not run: it has waited as long as the cluster allows, "+
			"which is 366 days", text, x.Command[0]))
	case x.ExitCodeIfOccupied != exit.Occupied && x.isLeftToAnotherRun(ctx, p):
		return exit.With(x.ExitCodeIfOccupied, errors.New(text))
	}
	return exit.With(exit.Occupied, errors.New(text))
}

// hasReachedClusterLimit reports whether a request has timed out although the user has set no --wait.
func (x *execution) hasReachedClusterLimit(p *api.Problem) bool {
	hasTimedOut := p.Code == api.CodeOccupied && p.WaitedMS != nil && !p.Withdrawn
	return hasTimedOut && x.WaitForever
}

// isLeftToAnotherRun reports whether the refusal p shows that another run is doing the job, or has done it.
func (x *execution) isLeftToAnotherRun(ctx context.Context, p *api.Problem) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), x.Timeout) // the wait may have used ctx up
	defer cancel()
	hasTheJob := func(c api.Conflict) bool {
		return slices.ContainsFunc(c.Holders, func(h api.Hold) bool {
			name := cmp.Or(h.Ref, c.Ref)
			return x.isSameJob(c.Ref, name, h) && x.isRunningOrDone(ctx, name, h)
		})
	}
	lacksTheJob := func(c api.Conflict) bool { return !hasTheJob(c) }
	// A run that holds only some of the names, such as a shared database, does other work.
	isOfAllNames := len(p.Conflicts) >= min(len(locks.Distinct(x.Names)), maxListedHolders)
	switch {
	case p.Removed, p.Withdrawn, p.BuildNumber != 0:
		return false
	case p.Code == api.CodeSuperseded:
		return p.SupersededBy != x.RunID
	case x.Kind == locks.Key:
		return hasTheJob(api.Conflict{Ref: x.Names[0], Holders: p.Holders})
	case x.isPool():
		return slices.ContainsFunc(p.Conflicts, hasTheJob)
	}
	return isOfAllNames && !slices.ContainsFunc(p.Conflicts, lacksTheJob)
}

func (x *execution) isPool() bool { return x.AnyOf > 0 || x.Where != nil }

// isSameJob reports whether h, a hold on name, is the lock that this job wants on wanted. A lock above or below that
// name is for other work. So is a reader's if this job writes, a writer's if it reads, and a hotfix's.
func (x *execution) isSameJob(wanted, name string, h api.Hold) bool {
	if x.Kind == locks.Key {
		return true
	}
	if h.Through != "" && !x.IsHotfix {
		return false
	}
	isSelected := x.Where != nil && locks.Covers(wanted, name) && name != wanted
	holderReads := h.Mode == api.Shared && h.Limit == 0
	jobReads := x.Want.Mode == api.Shared && x.Limit == 0
	return (name == wanted || isSelected) && holderReads == jobReads
}

// isRunningOrDone reports whether a job works under h, or has succeeded and left name blocked by its min-hold.
func (x *execution) isRunningOrDone(ctx context.Context, name string, h api.Hold) bool {
	switch {
	case !locks.HasEnded(h):
		return locks.IsAtWork(h)
	case h.Ended != api.WasReleased, h.MinHoldUntil.IsZero():
		return false
	case h.UntilSuccess:
		return true
	}
	ending, isKnown := x.Kind.LastEnding(ctx, x.cluster, name, h)
	return isKnown && ending.Failure == "" && !ending.Unfinished && ending.By == nil
}
