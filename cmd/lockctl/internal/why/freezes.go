package why

import (
	"context"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/render"
)

// findFreezes reads the freezes on a reference, above it and below it.
func (e *Explanation) findFreezes(ctx context.Context, r reader) error {
	list, err := r.cluster.FreezeList(ctx, e.Name, r.options...)
	if err == nil {
		e.AllFreezes = list.Freezes
	}
	return err
}

func (e *Explanation) freezeLines() (lines []string) {
	for _, f := range e.AllFreezes {
		lines = append(lines, render.Freeze(f))
	}
	return lines
}

// maxFreezesRead bounds what frozenText reads for one reference. The list begins with the freezes above the
// reference and on it, and may continue with thousands below it.
const maxFreezesRead = 2 * render.MaxShown

// frozenText is the part of obstacles for the freezes in the way of r.
func frozenText(ctx context.Context, cluster *client.Client, r *api.RunRequest) (text string) {
	var all []api.Freeze
	for _, ref := range r.FrozenBy[:min(len(r.FrozenBy), maxBlockers)] {
		if list, err := cluster.FreezeList(ctx, ref, client.Most(maxFreezesRead)); err == nil {
			all = append(all, slices.DeleteFunc(list.Freezes, func(f api.Freeze) bool { return f.Ref != ref })...)
		}
	}
	for _, f := range render.Shown(all) {
		text += "\n  " + render.Freeze(f)
	}
	if len(all) > 0 && r.Any == 0 { // a pool does better to wait for a device that is not broken
		text += "\n  for a hotfix, add " + advice.ThroughFlags(all) + " --reason WHY"
	}
	return text + advice.Indented(advice.Remedies(ctx, cluster, all, nil))
}
