package resource

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"lockd/api"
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

// sayIfNested says if a resource that wanted adds to stored is above or below another one.
func sayIfNested(c *cmdutil.Call, stored map[string]api.Resource, wanted map[string]api.Labels) {
	isNew := func(ref string) bool { return wanted[ref] != nil && stored[ref].Ref == "" }
	exists, tops := make(map[string]bool), make(map[string]bool)
	for ref := range wanted {
		if isNew(ref) {
			top, _, _ := strings.Cut(ref, "/")
			tops[top] = true
		}
	}
	if len(tops) == 0 {
		return
	}
	tree := "" // stored lacks what is above the command's own reference
	if len(tops) == 1 {
		tree = slices.Collect(maps.Keys(tops))[0]
	}
	ctx, cancel := c.WithTimeout(c.Untimed, 0)
	defer cancel()
	around, _ := storedResources(ctx, c, tree) // a failure only costs a part of the note
	for _, known := range []map[string]api.Resource{stored, around} {
		for ref := range known {
			exists[ref] = true
		}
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
