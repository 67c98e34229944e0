package main

import (
	"context"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/inventory"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

func (a *app) resourceList() *cli.Command {
	return &cli.Command{
		Name: "list", ArgsUsage: "[REF]",
		Usage: "show which resources are free, in use or out of service, and who waits",
		Description: `SUCCEEDED is the last success, and FAILURES counts the failures since. PROBLEM says "failing"
from the third, and "overdue" after longer than EXPECT without a success.

-o csv writes the names and labels for a spreadsheet, and for "lockctl resource apply".

  lockctl resource list lab --where os=android
  lockctl resource list lab -o csv`,
		Flags:  []cli.Flag{whereFlag("show only those that meet"), staleFlag()},
		Action: a.request(0, 1, a.listResources),
	}
}

func resourcesAt(ctx context.Context, r *request, ref string) (*api.ResourceList, error) {
	return r.cluster.ResourceList(ctx, ref, whereOf(r.Context), readOptions(r.Context)...)
}

func (a *app) listResources(ctx context.Context, r *request) error {
	ref := strings.Join(r.args, "")
	list, err := resourcesAt(ctx, r, ref)
	if err != nil {
		return err
	}
	for _, x := range list.Resources {
		advice.SayIfNearlyExcluded(a.out, x.Ref, x.Labels, whereOf(r.Context))
	}
	if len(list.Resources) == 0 {
		a.checkName(ctx, r, locks.Reference)
		if r.IsSet("where") && a.out.Format == render.FormatTable {
			a.out.Say("no resource matches --where, which is case-sensitive; omit it to see the labels")
		}
	}
	var text string
	switch a.out.Format {
	case render.FormatCSV:
		text = inventory.CSV(list.Resources, locks.Clean(ref))
	case render.FormatTable:
		text = why.Counts(list) + "\n" + why.Resources(list, len(list.Resources), a.out.Screen)
	default:
		return a.out.Print(list, why.ResourceTable(list.Resources))
	}
	_, err = io.WriteString(a.out.Stdout, text)
	return err
}
