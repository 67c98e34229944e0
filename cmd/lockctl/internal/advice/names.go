package advice

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/xrash/smetrics"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// Every name can be held or frozen, so a wrong one is no error. But the person then believes that work has stopped.

// meantResource returns the resource, or the group of resources, for which ref may be a mistake, or "".
func meantResource(ref string, resources []api.Resource) (meant string) {
	least := 0
	consider := func(name string, isRelated bool) {
		edits := smetrics.WagnerFischer(strings.ToLower(ref), strings.ToLower(name), 1, 1, 1)
		isLikely := isRelated || edits <= 1
		if isLikely && (meant == "" || edits < least) {
			meant, least = name, edits
		}
	}
	for _, x := range resources {
		group := path.Dir(x.Ref)
		consider(x.Ref, strings.HasPrefix(ref, group+"/") || strings.HasSuffix(x.Ref, "/"+ref))
		if group != "." {
			consider(group, false)
		}
	}
	return meant
}

// SayIfMoreBelow warns of each reference that is held without its tree, while resources or names in use are below it.
func SayIfMoreBelow(ctx context.Context, cluster *client.Client, out *render.Printer, grants []api.LockGrant) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	for _, g := range grants[:min(len(grants), maxHinted)] {
		if g.Scope == api.Tree {
			continue
		}
		if below := nameBelow(ctx, cluster, g.Ref); below != "" {
			out.Say("warning: without --tree this holds %s alone, and jobs still get %s. To stop the whole tree: "+
				"%s", render.Name(g.Ref), render.Name(below), render.Command("freeze", g.Ref, "--reason", "WHY"))
		}
	}
}

func nameBelow(ctx context.Context, cluster *client.Client, ref string) string {
	if list, err := cluster.ResourceList(ctx, ref, nil, client.Most(2)); err == nil {
		for _, x := range list.Resources {
			if x.Ref != ref {
				return x.Ref
			}
		}
	}
	if list, err := cluster.LockList(ctx, client.Page{Prefix: ref + "/", Limit: 1}); err == nil && len(list.Locks) > 0 {
		return list.Locks[0].Ref
	}
	return ""
}

// SayIfKeysBelow warns if a key is in use that a freeze of ref seems to cover.
func SayIfKeysBelow(ctx context.Context, cluster *client.Client, out *render.Printer, ref string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	list, err := cluster.KeyList(ctx, client.Page{Prefix: ref})
	if err != nil {
		return
	}
	if i := slices.IndexFunc(list.Keys, func(k api.KeyState) bool { return locks.Covers(ref, k.Key) }); i >= 0 {
		out.Say("warning: keys ignore freezes, and the key %s is in use", render.Name(list.Keys[i].Key))
	}
}
