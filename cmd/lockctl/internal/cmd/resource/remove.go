package resource

import (
	"context"
	"fmt"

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
	stored, wanted := make(map[string]api.Resource), make(map[string]api.Labels)
	for _, ref := range locks.Distinct(c.Args) {
		x, err := readResource(ctx, c, ref)
		if err != nil {
			return err
		}
		if x.Ref == "" {
			return exit.With(exit.Refused, fmt.Errorf("%s is not a resource; nothing was removed", render.Name(ref)))
		}
		stored[ref], wanted[ref] = x, nil
	}
	return changeResources(c, stored, wanted, false)
}
