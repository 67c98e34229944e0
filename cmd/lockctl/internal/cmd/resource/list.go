package resource

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/inventory"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

type listOptions struct {
	where cmdutil.Conditions
	stale bool
}

// List is "lockctl resource list".
func List() *cmdutil.Command {
	o := new(listOptions)
	return &cmdutil.Command{
		Name: "list", ArgsUsage: "[REF]",
		Usage: "show which resources are free, in use or out of service, and who waits",
		Description: `SUCCEEDED is the last success, and FAILURES counts the failures since. PROBLEM says "failing"
from the third, and "overdue" after longer than EXPECT without a success.

-o csv writes the names and labels for a spreadsheet, and for "lockctl resource apply".

  lockctl resource list lab --where os=android
  lockctl resource list lab -o csv`,
		Flags: []cli.Flag{cmdutil.WhereFlag(&o.where, "show only those that meet"), cmdutil.StaleFlag(&o.stale)},
		Most:  1, TakesNames: true, Formats: append(slices.Clip(render.Formats), render.FormatCSV),
		Run: o.run,
	}
}

func (o *listOptions) run(ctx context.Context, c *cmdutil.Call) error {
	reader := c.Reader(o.stale)
	ref := strings.Join(c.Args, "")
	list, err := c.Cluster.ResourceList(ctx, ref, o.where, reader.Options...)
	if err != nil {
		return err
	}
	for _, x := range list.Resources {
		advice.SayIfNearlyExcluded(c.Out, x.Ref, x.Labels, o.where)
	}
	if len(list.Resources) == 0 {
		reader.CheckName(ctx, locks.Reference)
		if o.where != nil && c.Out.Format == render.FormatTable {
			c.Out.Say("no resource matches --where, which is case-sensitive; omit it to see the labels")
		}
	}
	var text string
	switch c.Out.Format {
	case render.FormatCSV:
		text = inventory.CSV(list.Resources, locks.Clean(ref))
	case render.FormatTable:
		text = why.Counts(list) + "\n" + why.Resources(list, len(list.Resources), c.Out.Screen)
	default:
		return c.Out.Print(list, why.ResourceTable(list.Resources))
	}
	_, err = io.WriteString(c.Out.Stdout, text)
	return err
}
