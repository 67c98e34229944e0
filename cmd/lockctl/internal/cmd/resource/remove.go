package resource

import (
	"context"
	"fmt"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// Remove is "lockctl resource remove".
func Remove() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "remove", Usage: "remove resources; their holds stay", ArgsUsage: "REF...",
		Description: "  lockctl resource remove lab/pixel",
		Least:       1, Most: cmdutil.Many,
		Run: removeResources,
	}
}

func removeResources(ctx context.Context, c *cmdutil.Call) error {
	refs := locks.Distinct(c.Args)
	stored, err := storedResources(ctx, c, commonTree(refs))
	if err != nil {
		return err
	}
	wanted := make(map[string]api.Labels)
	for _, ref := range refs {
		if _, found := stored[ref]; !found {
			return exit.With(exit.Refused, fmt.Errorf("%s is not a resource; nothing was removed", render.Name(ref)))
		}
		wanted[ref] = nil
	}
	return changeResources(c, stored, wanted, false)
}

// commonTree returns the lowest reference that covers all refs, or "".
func commonTree(refs []string) string {
	tree := refs[0]
	for _, ref := range refs {
		for tree != "" && !locks.Covers(tree, ref) {
			tree = tree[:max(0, strings.LastIndex(tree, "/"))]
		}
	}
	return tree
}
