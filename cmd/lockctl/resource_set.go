package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/duration"
)

func (a *app) resourceSet() *cli.Command {
	return &cli.Command{
		Name: "set", Usage: "add a resource, or change its labels", ArgsUsage: "REF [LABEL=VALUE...]",
		Description: `Other labels stay, and LABEL= removes one. You need break permission. Anyone who may read REF sees
the labels, so do not put secrets in them.

  lockctl resource set lab/pixel os=android serial=ZX1 ports=usb,hdmi
  lockctl resource set jobs/backup --expect 26h`,
		Flags: []cli.Flag{&cli.DurationFlag{Name: "expect",
			Usage: "report the resource as overdue after `DURATION` without a success; 0 removes that"}},
		Action: a.request(1, -1, a.setResource),
	}
}

func (a *app) setResource(ctx context.Context, r *request) error {
	if err := advice.CheckNames(locks.RuleForAll, r.args[0]); err != nil && !r.Bool("literal") {
		return err
	}
	given := make(api.Labels)
	for _, pair := range r.args[1:] {
		key, value, found := strings.Cut(pair, "=")
		if !found {
			return exit.Usagef("%s: write %s as LABEL=VALUE", r.Command.HelpName, render.Name(pair))
		}
		given[key] = value
	}
	stored, err := storedResources(ctx, r, r.args[0])
	if err != nil {
		return err
	}
	ref := locks.Clean(r.args[0])
	change := resourceChange{Ref: ref, Before: stored[ref].Labels, After: make(api.Labels)}
	maps.Copy(change.After, change.Before)
	maps.Copy(change.After, given)
	maps.DeleteFunc(change.After, func(_, value string) bool { return value == "" })
	if expect := api.Duration(r.Duration("expect")); r.IsSet("expect") && expect != stored[ref].Expect {
		change.Expect = &expect
	}
	if err := checkExpectLabel(r, ref, change.Before, change.After); err != nil {
		return err
	}
	if change.kind() == "" {
		return a.printChanges(r, nil, nil)
	}
	if err := mergeLabels(r, change, given); err != nil {
		return a.printChanges(r, nil, err)
	}
	if old := stored[ref].Expect; change.Expect != nil && old != 0 {
		a.out.Say("this replaced --expect %s of %s", render.Expect(old), render.Name(ref))
	}
	defer a.sayIfNested(r, stored, map[string]api.Labels{ref: change.After})
	return a.printChanges(r, []resourceChange{change}, nil)
}

// checkExpectLabel refuses a new label such as expect=26h, which looks as if it monitored a job.
func checkExpectLabel(r *request, ref string, before, after api.Labels) error {
	value := after["expect"]
	if _, isDuration := duration.Parse(value); !isDuration || value == before["expect"] || r.Bool("literal") {
		return nil
	}
	return exit.Usagef("%s: expect is only a label, and reports no job that does not succeed. "+
		"`lockctl resource set` has --expect for that.\nIf the label is right, add --literal.", render.Name(ref))
}

// mergeLabels sends only the given labels, so that it keeps what others have set since change.Before was read.
func mergeLabels(r *request, change resourceChange, given api.Labels) error {
	ctx, cancel := withTimeout(r.Context.Context, r.Context, 0)
	defer cancel()
	ask := api.ResourceSet{Ref: change.Ref, Labels: make(api.Labels), Merge: true, Expect: change.Expect}
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if given[key] != "" {
			ask.Labels[key] = given[key]
		} else if change.Before[key] != "" {
			ask.Unset = append(ask.Unset, key)
		}
	}
	_, err := r.cluster.ResourceUpdate(ctx, ask)
	return err
}

func (a *app) resourceRemove() *cli.Command {
	return &cli.Command{
		Name: "remove", Usage: "remove resources; their holds stay", ArgsUsage: "REF...",
		Description: "  lockctl resource remove lab/pixel",
		Action:      a.request(1, -1, a.removeResources),
	}
}

func (a *app) removeResources(ctx context.Context, r *request) error {
	stored, err := storedResources(ctx, r, "")
	if err != nil {
		return err
	}
	wanted := make(map[string]api.Labels)
	for _, ref := range locks.Distinct(r.args) {
		if _, found := stored[ref]; !found {
			return exit.With(exit.Refused, fmt.Errorf("%s is not a resource; nothing was removed", render.Name(ref)))
		}
		wanted[ref] = nil
	}
	return a.changeResources(r, stored, wanted)
}
