package resource

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/inventory"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/internal/textfile"
)

type applyOptions struct {
	below   cmdutil.Optional[string]
	columns cmdutil.Optional[[]string]
	prune   bool
	dryRun  bool
	literal bool
}

// Apply is "lockctl resource apply".
func Apply() *cmdutil.Command {
	o := new(applyOptions)
	return &cmdutil.Command{
		Name: "apply", Usage: "make the resources match a YAML or CSV file", ArgsUsage: "FILE",
		Description: `A CSV file has a column ref or name, and one for each label. A YAML file lists such entries, or
maps each reference to its labels. The extension tells the format. Each resource gets exactly
the labels of the file, and keeps its --expect, its last success and its failures.

lockctl checks the whole file first, and warns of each row that it skips or that does not look
like the others. --prune is refused if a skipped row may be a resource. lockctl prints each
change. If it is interrupted, run it again.

  lockctl resource apply lab.csv --below lab --prune --dry-run
  lockctl resource apply export.csv --below lab --columns name=Hostname,os`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "below", Action: o.below.Set, Usage: "put the names of the file below `REF`"},
			&cli.StringSliceFlag{Name: "columns", Action: o.columns.Set,
				Usage: "read only the columns in `LIST`: HEADING, LABEL=HEADING, or name=HEADING for the names"},
			&cli.BoolFlag{Name: "prune", Destination: &o.prune,
				Usage: "remove the other resources of the file's groups, or those below --below"},
			&cli.BoolFlag{Name: "dry-run", Destination: &o.dryRun, Usage: "only show what would change"},
			cmdutil.LiteralFlag(&o.literal),
		},
		Least: 1, Most: 1,
		Run: o.run,
	}
}

func (o *applyOptions) run(_ context.Context, c *cmdutil.Call) error {
	below := ""
	if o.below.IsSet {
		below = locks.Clean(o.below.Value)
	}
	wanted, err := o.readInventory(c, below)
	if err != nil {
		return err
	}
	ctx, cancel := c.WithTimeout(c.Untimed, 0) // a pipe may have taken long
	defer cancel()
	stored, err := storedResources(ctx, c, below)
	if err != nil {
		return err
	}
	for _, ref := range slices.Sorted(maps.Keys(wanted)) {
		if err := checkExpectLabel(ref, stored[ref].Labels, wanted[ref]); err != nil && !o.literal {
			return err
		}
	}
	others := unlistedResources(stored, wanted, below)
	if o.prune {
		for _, ref := range others {
			wanted[ref] = nil
		}
	} else if len(others) > 0 {
		c.Out.Say("resources that are not in the file, and stay without --prune: %d", len(others))
	}
	if err := changeResources(c, stored, wanted, o.dryRun); err != nil {
		return err
	}
	sayIfNested(c, below, stored, wanted)
	return nil
}

func (o *applyOptions) readInventory(c *cmdutil.Call, below string) (wanted map[string]api.Labels, err error) {
	options := inventory.Options{File: c.Args[0], Below: below}
	if options.File == "-" {
		options.File = "/dev/stdin"
	}
	if o.columns.IsSet {
		if options.Columns, err = inventory.ParseColumns(o.columns.Value...); err != nil {
			return nil, exit.Usagef("--columns: %v", err)
		}
	}
	text, err := textfile.ReadFile(options.File)
	if errors.Is(err, textfile.ErrNotText) {
		return nil, exit.Usagef("%v. If it is a workbook, save the sheet as CSV in UTF-8", err)
	}
	if err != nil {
		return nil, exit.With(exit.Usage, err)
	}
	wanted, warnings, err := inventory.Parse(text, options)
	for _, w := range warnings {
		c.Out.Say("warning: %s: line %d: %s", c.Args[0], w.Line, w.Text)
	}
	if err != nil {
		return nil, exit.Usagef("%s: %v\nNothing was changed.", c.Args[0], err)
	}
	omits := func(w inventory.Warning) bool { return w.MayOmitResource }
	if i := slices.IndexFunc(warnings, omits); i >= 0 && o.prune {
		return nil, exit.Usagef("%s: --prune would remove any resource in the skipped line %d. Correct or delete that "+
			"line. In YAML, keep only templates outside `resources:`.\nNothing was changed.",
			c.Args[0], warnings[i].Line)
	}
	return wanted, nil
}

// unlistedResources returns what --prune removes.
func unlistedResources(stored map[string]api.Resource, wanted map[string]api.Labels, below string) (refs []string) {
	groups := make(map[string]bool)
	for ref := range wanted {
		groups[path.Dir(ref)] = true
	}
	delete(groups, ".") // the top level is no group
	for ref := range stored {
		isCovered := below != "" || groups[path.Dir(ref)]
		if isCovered && wanted[ref] == nil && ref != below {
			refs = append(refs, ref)
		}
	}
	return refs
}
