package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/inventory"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
	"lockd/internal/textfile"
)

func (a *app) resourceCommand() *cli.Command {
	return cmdline.Group("resource", "devices and machines that jobs select by their labels", &cli.Command{
		Name: "set", Usage: "add a resource, or change its labels", ArgsUsage: "REF [LABEL=VALUE...]",
		Description: `Other labels stay, and LABEL= removes one. You need the rule break. All who may read REF see
the labels, so they are no place for secrets.

  lockctl resource set lab/pixel os=android serial=ZX1`,
		Action: a.request(1, -1, a.setResource),
	}, &cli.Command{
		Name: "remove", Usage: "remove resources; their holds stay", ArgsUsage: "REF...",
		Description: "  lockctl resource remove lab/pixel",
		Action:      a.request(1, -1, a.removeResources),
	}, &cli.Command{
		Name: "list", Usage: "show which resources are free, in use or out of service, and who waits", ArgsUsage: "[REF]",
		Description: "  lockctl resource list lab --where os=android",
		Flags:       []cli.Flag{whereFlag("show only those that meet"), staleFlag()},
		Action:      a.request(0, 1, a.listResources),
	}, &cli.Command{
		Name: "apply", Usage: "make the resources what a YAML or CSV file says", ArgsUsage: "FILE",
		Description: `A CSV file has a column ref or name, and one for each label. A YAML file lists such entries, or
maps each reference to its labels. Each resource gets exactly the labels of the file. lockctl
checks the whole file first, and prints each change. If it is interrupted, run it again.

  lockctl resource apply lab.csv --below lab --prune --dry-run`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "below", Usage: "put the names of the file below `REF`"},
			&cli.BoolFlag{Name: "prune", Usage: "remove the other resources of the file's groups, or those below --below"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only show what would change"},
		},
		Action: a.request(1, 1, a.applyResources),
	})
}

func resourcesAt(ctx context.Context, r *request, ref string) (*api.ResourceList, error) {
	list, err := r.cluster.ResourceList(ctx, ref, r.StringSlice("where"), readOptions(r.Context)...)
	if errors.Is(err, client.ErrNotFound) {
		err = exit.Usagef("the cluster is too old for resources; upgrade all nodes, then run `lockctl upgrade finish`")
	}
	return list, err
}

// storedLabels returns the labels of the resources at and below a reference.
func storedLabels(ctx context.Context, r *request, ref string) (map[string]api.Labels, error) {
	list, err := resourcesAt(ctx, r, ref)
	if err != nil {
		return nil, err
	}
	stored := make(map[string]api.Labels)
	for _, x := range list.Resources {
		stored[x.Ref] = x.Labels
	}
	return stored, nil
}

func (a *app) listResources(ctx context.Context, r *request) error {
	list, err := resourcesAt(ctx, r, strings.Join(r.args, ""))
	switch {
	case err != nil:
	case a.out.Format != render.FormatTable:
		err = a.out.Print(list, why.ResourceTable(list.Resources))
	default:
		_, err = io.WriteString(a.out.Stdout, why.Counts(list)+"\n"+why.Resources(list, len(list.Resources), a.out.Screen))
	}
	return err
}

func (a *app) setResource(ctx context.Context, r *request) error {
	ref, labels := locks.Clean(r.args[0]), make(api.Labels)
	stored, err := storedLabels(ctx, r, r.args[0])
	if err != nil {
		return err
	}
	maps.Copy(labels, stored[ref])
	for _, pair := range r.args[1:] {
		key, value, found := strings.Cut(pair, "=")
		if labels[key] = value; !found {
			return exit.Usagef("%s: write %s as LABEL=VALUE", r.Command.HelpName, render.Name(pair))
		}
	}
	maps.DeleteFunc(labels, func(_, value string) bool { return value == "" })
	return a.changeResources(r, stored, map[string]api.Labels{ref: labels})
}

func (a *app) removeResources(ctx context.Context, r *request) error {
	stored, err := storedLabels(ctx, r, "")
	wanted := make(map[string]api.Labels)
	for _, ref := range locks.Distinct(r.args) {
		if wanted[ref] = nil; err == nil && stored[ref] == nil {
			return exit.With(exit.Refused, fmt.Errorf("%s is no resource; nothing was removed", render.Name(ref)))
		}
	}
	if err != nil {
		return err
	}
	return a.changeResources(r, stored, wanted)
}

func (a *app) applyResources(_ context.Context, r *request) error {
	file, below := r.args[0], ""
	if file == "-" {
		file = "/dev/stdin"
	}
	if r.IsSet("below") {
		below = locks.Clean(r.String("below"))
	}
	text, err := textfile.ReadFile(file)
	if err != nil {
		return exit.With(exit.Usage, err)
	}
	wanted, err := inventory.Parse(text, below)
	if err != nil {
		return exit.Usagef("%s: %v\nNothing was changed.", r.args[0], err)
	}
	ctx, cancel := withTimeout(r.Context.Context, r.Context, 0) // a pipe may have taken long
	defer cancel()
	stored, err := storedLabels(ctx, r, below)
	if err != nil {
		return err
	}
	groups, others := make(map[string]bool), 0
	for ref := range wanted {
		groups[path.Dir(ref)] = true
	}
	for ref := range stored {
		if wanted[ref] != nil || ref == below || below == "" && !groups[path.Dir(ref)] {
			continue
		}
		if others++; r.Bool("prune") {
			wanted[ref] = nil
		}
	}
	if others > 0 && !r.Bool("prune") {
		a.out.Say("resources that are not in the file, and stay without --prune: %d", others)
	}
	return a.changeResources(r, stored, wanted)
}

// resourceChange is the JSON form of a change. Before is nil for a new resource, and After for one that is removed.
type resourceChange struct {
	Ref    string     `json:"ref"`
	Before api.Labels `json:"before,omitzero"`
	After  api.Labels `json:"after,omitzero"`
}

// changeResources gives resources their wanted labels, or for nil removes them. It prints what it has done, also
// after an error.
func (a *app) changeResources(r *request, stored, wanted map[string]api.Labels) (err error) {
	done, t := []resourceChange{}, &render.Table{Columns: []string{"CHANGE", "NAME", "LABELS", "BEFORE"}}
	for _, ref := range slices.Sorted(maps.Keys(wanted)) {
		before, after, word := stored[ref], wanted[ref], "change"
		ctx, cancel := withTimeout(r.Context.Context, r.Context, 0)
		switch {
		case before == nil:
			word = "add"
		case after == nil:
			word = "remove"
		case maps.Equal(before, after):
			word = ""
		}
		if word == "remove" && !r.Bool("dry-run") {
			_, err = r.cluster.ResourceRemove(ctx, ref)
		} else if word != "" && !r.Bool("dry-run") {
			_, err = r.cluster.ResourceSet(ctx, ref, after)
		}
		if cancel(); err != nil {
			break
		} else if word != "" {
			done = append(done, resourceChange{ref, before, after})
			t.Add(word, ref, render.Labels(after), render.Labels(before))
		}
	}
	switch {
	case len(done) > 0 && r.Bool("dry-run"):
		defer a.out.Say("nothing was changed, because of --dry-run")
	case len(done) > 0 || a.out.Format == render.FormatJSON:
	case err == nil:
		a.out.Say("nothing to change")
		fallthrough
	default:
		return err
	}
	return errors.Join(a.out.Print(done, t), err)
}
