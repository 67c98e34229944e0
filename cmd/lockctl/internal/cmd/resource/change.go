package resource

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/render"
)

// resourceChange is the JSON form of a change. Before is nil for a new resource, and After for one that is removed.
type resourceChange struct {
	Ref    string     `json:"ref"`
	Before api.Labels `json:"before,omitzero"`
	After  api.Labels `json:"after,omitzero"`
	// Expect is nil if it stays.
	Expect *api.Duration `json:"expect,omitzero"`
}

// kind returns the word for the column CHANGE, or "" if nothing changes.
func (c resourceChange) kind() string {
	switch {
	case c.Before == nil:
		return "add"
	case c.After == nil:
		return "remove"
	case maps.Equal(c.Before, c.After) && c.Expect == nil:
		return ""
	}
	return "change"
}

// storedResources returns the resources at and below a reference.
func storedResources(ctx context.Context, c *cmdutil.Call, ref string) (map[string]api.Resource, error) {
	list, err := c.Cluster.ResourceList(ctx, ref, nil)
	if err != nil {
		return nil, err
	}
	stored := make(map[string]api.Resource)
	for _, x := range list.Resources {
		stored[x.Ref] = x
	}
	return stored, nil
}

// changeResources gives resources their wanted labels, or for nil removes them.
func changeResources(
	c *cmdutil.Call, stored map[string]api.Resource, wanted map[string]api.Labels, isDryRun bool,
) error {
	var changes []resourceChange
	for _, ref := range slices.Sorted(maps.Keys(wanted)) {
		change := resourceChange{Ref: ref, Before: stored[ref].Labels, After: wanted[ref]}
		switch change.kind() {
		case "":
			continue
		case "remove":
			advice.SayWhatRemovalLoses(c.Out, stored[ref])
		}
		changes = append(changes, change)
	}
	if isDryRun {
		err := printChanges(c, changes, nil)
		if len(changes) > 0 {
			c.Out.Say("nothing was changed, because of --dry-run")
		}
		return err
	}
	for i, change := range changes {
		if err := sendChange(c, change); err != nil {
			return printChanges(c, changes[:i], err)
		}
	}
	return printChanges(c, changes, nil)
}

// sayIfNested says if a resource that wanted adds to stored is above or below another one. Both are at and below top.
func sayIfNested(c *cmdutil.Call, top string, stored map[string]api.Resource, wanted map[string]api.Labels) {
	isNew := func(ref string) bool { return wanted[ref] != nil && stored[ref].Ref == "" }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(wanted)), isNew) {
		return
	}
	ctx, cancel := c.WithTimeout(c.Untimed, 0)
	defer cancel()
	exists := make(map[string]bool)
	for above := path.Dir(top); above != "."; above = path.Dir(above) {
		list, err := c.Cluster.ResourceList(ctx, above, nil, client.Most(1)) // a failure only costs a part of the note
		exists[above] = err == nil && len(list.Resources) > 0 && list.Resources[0].Ref == above
	}
	for ref := range stored {
		exists[ref] = true
	}
	for ref, labels := range wanted {
		exists[ref] = labels != nil
	}
	advice.SayIfNested(c.Out, exists, isNew)
}

func sendChange(c *cmdutil.Call, change resourceChange) (err error) {
	ctx, cancel := c.WithTimeout(c.Untimed, 0)
	defer cancel()
	if change.After == nil {
		_, err = c.Cluster.ResourceRemove(ctx, change.Ref)
	} else {
		_, err = c.Cluster.ResourceSet(ctx, change.Ref, change.After)
	}
	return err
}

// printChanges prints what was done before failure, which may be nil, and returns failure.
func printChanges(c *cmdutil.Call, done []resourceChange, failure error) error {
	if len(done) == 0 && c.Out.Format != render.FormatJSON {
		if failure == nil {
			c.Out.Say("nothing to change")
		}
		return failure
	}
	t := &render.Table{Columns: []string{"CHANGE", "NAME", "LABELS", "BEFORE", "EXPECT"}}
	for _, c := range done {
		expect := ""
		if c.Expect != nil {
			expect = cmp.Or(render.Expect(*c.Expect), "none")
		}
		t.Add(c.kind(), c.Ref, render.Labels(c.After), render.Labels(c.Before), expect)
	}
	err := c.Out.Print(append([]resourceChange{}, done...), t)
	return errors.Join(err, failure)
}
