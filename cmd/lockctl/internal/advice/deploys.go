package advice

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// successorsTimeout is how long a hotfix may be delayed to find the jobs behind it.
const successorsTimeout = 2 * time.Second

// outdatedBuild explains a refusal under rule 31.
func outdatedBuild(p *api.Problem) string {
	ref := render.PasteableRef(p.Ref)
	name := ref
	if locks.Reference.RuleForNew(p.Ref) != "" {
		name += " --literal"
	}
	return fmt.Sprintf("build %d is older than build %d, which has already locked %s\n"+
		"To roll back, keep later builds from undoing it:\n"+
		"  lockctl freeze %[5]s --reason WHY\n"+
		"  lockctl run --through %[4]s --reason WHY %[5]s -- CMD\n"+
		"Only when the fixed build is waiting:\n"+
		"  lockctl unfreeze %[5]s\n"+
		"If the counter has restarted: lockctl lock reset-build-number %[4]s",
		p.BuildNumber, p.SupersededByBuild, render.Name(p.Ref), ref, name)
}

// ownBuildHint is for a job that another one with the same build number has superseded.
const ownBuildHint = "\nIf these jobs do different work, give each a name of its own, or leave out --latest"

// IsHotfix reports whether the first hold of a run has through. It returns false if the cluster does not tell.
func IsHotfix(ctx context.Context, cluster *client.Client, run string) bool {
	ctx, cancel := context.WithTimeout(ctx, successorsTimeout)
	defer cancel()
	state, err := cluster.RunGet(ctx, run, client.Most(1))
	return err == nil && len(state.Holds) > 0 && state.Holds[0].Through != ""
}

// SayWaitingBuilds warns of the waiting jobs that would undo a reset of the build number of ref.
func SayWaitingBuilds(ctx context.Context, cluster *client.Client, out *render.Printer, ref string) {
	entry, err := locks.Reference.Get(ctx, cluster, ref, client.Most(render.MaxShown))
	if err != nil {
		return // the reset itself has succeeded
	}
	for _, w := range entry.Waiters {
		if w.BuildNumber != 0 {
			out.Say("warning: build %d is still waiting, and will set the number again. To remove it: %s",
				w.BuildNumber, RemoveCommand(entry, w, "reset"))
		}
	}
}

// SaySuccessors warns of the waiting jobs that will run after a hotfix of refs, or with isTree of their trees.
func SaySuccessors(ctx context.Context, cluster *client.Client, out *render.Printer, refs []string, isTree bool) {
	ctx, cancel := context.WithTimeout(ctx, successorsTimeout)
	defer cancel()
	states, err := readLocks(ctx, cluster, refs, isTree)
	if err != nil {
		out.Say("warning: cannot tell which jobs will run after this hotfix; see %s", render.Command("why", refs[0]))
		return
	}
	lines := successorLines(states)
	if more := len(lines) - render.MaxShown; more > 0 {
		lines = append(lines[:render.MaxShown], fmt.Sprintf("\n  ... and %d more", more))
	}
	if len(lines) > 0 {
		out.Say("warning: these waiting jobs will run after this hotfix. Remove those that lack the fix:%s",
			strings.Join(lines, ""))
	}
}

func readLocks(ctx context.Context, cluster *client.Client, refs []string, isTree bool) ([]api.LockState, error) {
	var states []api.LockState
	for _, ref := range refs {
		state, err := cluster.LockGet(ctx, ref, client.Most(locks.MaxRead))
		if err != nil {
			return nil, err
		}
		states = append(states, *state)
		if isTree {
			below, err := cluster.LockList(ctx, client.Page{Prefix: state.Ref + "/"})
			if err != nil {
				return nil, err
			}
			states = append(states, below.Locks...)
		}
	}
	return states, nil
}

// successorLines returns a suggestion for each waiting request that can still be granted.
func successorLines(states []api.LockState) (lines []string) {
	listed := make(map[uint64]bool)
	add := func(ref string, w api.Wait) {
		if listed[w.Request] {
			return
		}
		listed[w.Request] = true
		job := "run " + w.RunID
		if w.BuildNumber != 0 {
			job += fmt.Sprint(", build ", w.BuildNumber)
		}
		if w.Reason != "" {
			job += ": " + w.Reason
		}
		remove := RemoveCommand(&locks.Entry{Kind: locks.Reference, Name: ref}, w, "hotfix")
		lines = append(lines, render.Suggestion(job, remove))
	}
	for _, state := range states {
		for _, w := range state.Waiters {
			if w.BuildNumber == 0 || w.BuildNumber >= state.BuildNumber {
				add(state.Ref, w)
			}
		}
		for _, w := range state.WaitingAbove {
			add(w.Ref, w.Wait)
		}
	}
	return lines
}
