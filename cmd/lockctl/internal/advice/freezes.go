package advice

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// ThroughFlags returns the flags with which a hotfix passes the freezes, and those of the holds that it can pass
// (rule 25).
func ThroughFlags(freezes []api.Freeze, holds ...api.NamedHold) string {
	var refs []string
	for _, f := range freezes {
		refs = append(refs, f.Ref)
	}
	for _, h := range holds {
		isTreeLock := h.Scope == api.Tree && h.Through == "" && h.Limit == 0
		if !locks.HasEnded(h.Hold) && !locks.IsAtWork(h.Hold) && (h.Kept || isTreeLock) {
			refs = append(refs, h.Ref)
		}
	}
	return render.JoinFunc(locks.Distinct(refs), " ", func(ref string) string {
		return "--through " + render.Pasteable(ref)
	})
}

// hotfixHint says, on a new line, how to pass the freezes of a refusal. If a name is only busy, it is empty: the
// request may be for a pool, and must not be sent to a broken device.
func hotfixHint(conflicts []api.Conflict) string {
	var freezes []api.Freeze
	var holds []api.NamedHold
	for _, c := range conflicts {
		if len(c.Freezes) == 0 {
			return ""
		}
		freezes = append(freezes, c.Freezes...)
		for _, h := range c.Holders {
			holds = append(holds, locks.Reference.Named(h.Ref, h))
		}
	}
	if len(freezes) == 0 {
		return ""
	}
	return "\nFor a hotfix, add " + ThroughFlags(freezes, holds...) + " --reason WHY"
}

// NotFrozen adds what to do to an error of client.Freeze.
func NotFrozen(err error, ref string) error {
	if errors.Is(err, client.ErrOutcomeUnknown) {
		return fmt.Errorf("%w\nThe freeze may be in effect. This shows it: %s", err, render.Command("freezes", ref))
	}
	return err
}

// NotUnfrozen adds what to do to an error of client.Unfreeze.
func NotUnfrozen(err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if ok && refused.Problem.Code == api.CodeSeveralFreezes {
		freezes := refused.Problem.Freezes
		return &explainedError{err,
			fmt.Sprintf("%d freezes are in effect there, and none was removed. Choose one with --id, or add --all:%s",
				len(freezes), freezeLines(freezes))}
	}
	return err
}

// freezeLines describes freezes and how to remove each, in indented lines that each begin with a newline.
func freezeLines(freezes []api.Freeze) (text string) {
	for _, f := range render.Shown(freezes) {
		text += "\n  " + render.Freeze(f) + "\n    " + UnfreezeCommand(f)
	}
	return text + moreLine(len(freezes)-render.MaxShown)
}

// ButFrozen is for a person who has taken freezes for holds.
func ButFrozen(freezes []api.Freeze) string {
	return "It is frozen, which is not a hold:" + freezeLines(freezes)
}

// holdLines is freezeLines for the first of count holds.
func holdLines(holds []api.NamedHold, count int) (text string) {
	for _, h := range holds {
		text += "\n  " + render.Conflict(render.Name(h.Ref), []api.Hold{h.Hold})
	}
	return text + moreLine(count-len(holds))
}

func moreLine(count int) string {
	if count <= 0 {
		return ""
	}
	return fmt.Sprintf("\n  ... and %d more", count)
}

// StillRunning lists the jobs of work.
func StillRunning(work *api.Work) string {
	switch {
	case work.RunningCount > 0:
		return "work is still running in " + render.Name(work.Ref) + ":" + holdLines(work.Running, work.RunningCount)
	case work.Partial:
		return render.Name(work.Ref) + " has too many holds to tell whether work is still running"
	}
	return "no jobs are running in " + render.Name(work.Ref)
}

// WaitsForWork is StillRunning for a person who waits until those jobs have finished.
func WaitsForWork(ctx context.Context, cluster *client.Client, work *api.Work) string {
	return StillRunning(work) + Indented(Remedies(ctx, cluster, nil, work.Running))
}

// StillHeld lists the persistent holds of work, after a newline. It is empty if there are none.
func StillHeld(work *api.Work) string {
	if work.PersistentCount == 0 {
		return ""
	}
	return "\nThese holds have no session, so lockd cannot tell if a job runs under them:" +
		holdLines(work.Persistent, work.PersistentCount)
}

// StillBlocked says what keeps work from ref or from a part of its tree, and whether that includes a freeze.
func StillBlocked(ctx context.Context, cluster *client.Client, ref string) (text string, isFrozen bool, err error) {
	list, err := cluster.FreezeList(ctx, ref)
	if err != nil {
		return "", false, err
	}
	work, err := cluster.Work(ctx, ref)
	if err != nil {
		return "", false, err
	}
	lines := freezeLines(list.Freezes) + holdLines(work.Persistent, work.PersistentCount) +
		Indented(Remedies(ctx, cluster, nil, work.Persistent))
	if note := RestoreNote(Restored(ctx, cluster)); note != "" {
		lines += "\n  " + note
	}
	text = render.Name(ref) + " is open"
	if lines != "" {
		text = "this still blocks work in " + render.Name(ref) + ":" + lines
	}
	if work.RunningCount > 0 {
		text += "\nThese jobs are now running:" + holdLines(work.Running, work.RunningCount)
	}
	return text, len(list.Freezes) > 0, nil
}

// Restored returns the status of a restored cluster that grants nothing yet. It returns nil for any other
// cluster, and if it cannot read the status in time.
func Restored(ctx context.Context, cluster *client.Client) *api.Status {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	status, err := cluster.Status(ctx)
	if err != nil || !status.Frozen {
		return nil
	}
	return status
}

// RestoreNote says why the cluster with a result of Restored grants nothing. It is empty for nil.
func RestoreNote(restored *api.Status) string {
	switch {
	case restored == nil:
		return ""
	case restored.Thawing:
		return "the cluster is thawing, and grants no lock until the longest TTL has expired"
	}
	return "the cluster is restored, and grants no lock until an admin runs `sudo lockctl thaw`"
}

// SayFreezes lists the freezes that meet ref, or with "" all, below a heading. Without any, it says nothing.
func SayFreezes(ctx context.Context, cluster *client.Client, out *render.Printer, heading, ref string,
	options ...client.ReadOption,
) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if list, err := cluster.FreezeList(ctx, ref, options...); err == nil && len(list.Freezes) > 0 {
		out.Say("%s:%s", heading, freezeLines(list.Freezes))
	}
}

// SayOtherFreezes lists the freezes that will still cover the reference of own when that has ended.
func SayOtherFreezes(ctx context.Context, cluster *client.Client, out *render.Printer, own api.Freeze) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	list, err := cluster.FreezeList(ctx, own.Ref)
	if err != nil {
		return // the freeze itself has succeeded
	}
	others := slices.DeleteFunc(list.Freezes, func(f api.Freeze) bool {
		endsFirst := !f.EndsAt.IsZero() && f.EndsAt.Before(own.EndsAt)
		return f.Ref == own.Ref && f.ID == own.ID || !locks.Covers(f.Ref, own.Ref) || endsFirst
	})
	if len(others) > 0 {
		out.Say("%s was already frozen, and the end of this freeze does not change that:\n  %s%s", render.Name(own.Ref),
			render.JoinFunc(render.Shown(others), "\n  ", render.Freeze), moreLine(len(others)-render.MaxShown))
	}
}

// TreeNotLocked is for a person who wanted to stop work with a tree lock on ref, and has not got it.
func TreeNotLocked(ref, reason string) string {
	return "nothing is frozen by this command. To stop new work at once: " +
		render.Command("freeze", ref, "--reason", reason)
}
