package resource

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/duration"
)

type setOptions struct {
	expect  cmdutil.Optional[time.Duration]
	literal bool
}

// Set is "lockctl resource set".
func Set() *cmdutil.Command {
	o := new(setOptions)
	return &cmdutil.Command{
		Name: "set", Usage: "add a resource, or change its labels", ArgsUsage: "REF [LABEL=VALUE...]",
		Description: `Other labels stay, and LABEL= removes one. You need break permission. Anyone who may read REF sees
the labels, so do not put secrets in them.

  lockctl resource set lab/pixel os=android serial=ZX1 ports=usb,hdmi
  lockctl resource set jobs/backup --expect 26h`,
		Flags: []cli.Flag{
			&cli.DurationFlag{Name: "expect", Action: o.expect.Set,
				Usage: "report the resource as overdue after `DURATION` without a success; 0 removes that"},
			cmdutil.LiteralFlag(&o.literal),
		},
		Least: 1, Most: cmdutil.Many,
		Run: o.run,
	}
}

func (o *setOptions) run(ctx context.Context, c *cmdutil.Call) error {
	if err := advice.CheckNames(locks.RuleForAll, c.Args[0]); err != nil && !o.literal {
		return err
	}
	given := make(api.Labels)
	for _, pair := range c.Args[1:] {
		key, value, found := strings.Cut(pair, "=")
		if !found {
			return exit.Usagef("%s: write %s as LABEL=VALUE", c.Name, render.Name(pair))
		}
		given[key] = value
	}
	stored, err := storedResources(ctx, c, c.Args[0])
	if err != nil {
		return err
	}
	ref := locks.Clean(c.Args[0])
	change := resourceChange{Ref: ref, Before: stored[ref].Labels, After: make(api.Labels)}
	maps.Copy(change.After, change.Before)
	maps.Copy(change.After, given)
	maps.DeleteFunc(change.After, func(_, value string) bool { return value == "" })
	if expect := api.Duration(o.expect.Value); o.expect.IsSet && expect != stored[ref].Expect {
		change.Expect = &expect
	}
	if err := checkExpectLabel(ref, change.Before, change.After); err != nil && !o.literal {
		return err
	}
	if change.kind() == "" {
		return printChanges(c, nil, nil)
	}
	if err := mergeLabels(c, change, given); err != nil {
		return printChanges(c, nil, err)
	}
	if old := stored[ref].Expect; change.Expect != nil && old != 0 {
		c.Out.Say("this replaced --expect %s of %s", render.Expect(old), render.Name(ref))
	}
	defer sayIfNested(c, ref, stored, map[string]api.Labels{ref: change.After})
	return printChanges(c, []resourceChange{change}, nil)
}

// checkExpectLabel refuses a new label such as expect=26h, which looks as if it monitored a job.
func checkExpectLabel(ref string, before, after api.Labels) error {
	value := after["expect"]
	if _, isDuration := duration.Parse(value); !isDuration || value == before["expect"] {
		return nil
	}
	return exit.Usagef("%s: expect is only a label, and reports no job that does not succeed. "+
		"`lockctl resource set` has --expect for that.\nIf the label is right, add --literal.", render.Name(ref))
}

// mergeLabels sends only the given labels, so that it keeps what others have set since change.Before was read.
func mergeLabels(c *cmdutil.Call, change resourceChange, given api.Labels) error {
	ctx, cancel := c.WithTimeout(c.Untimed, 0)
	defer cancel()
	ask := api.ResourceSet{Ref: change.Ref, Labels: make(api.Labels), Merge: true, Expect: change.Expect}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if given[key] != "" {
			ask.Labels[key] = given[key]
		} else if change.Before[key] != "" {
			ask.Unset = append(ask.Unset, key)
		}
	}
	_, err := c.Cluster.ResourceUpdate(ctx, ask)
	return err
}
