package cmdutil

import (
	"context"
	"strings"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// A Reader adds to what a command has read. An empty result looks like good news, but the name may be wrong, or the
// response may leave something out.
type Reader struct {
	// Options are for all reads of the command.
	Options []client.ReadOption
	c       *Call
}

// Reader returns a Reader for the arguments of c. stale is the value of --stale.
func (c *Call) Reader(stale bool) Reader {
	if stale {
		return Reader{[]client.ReadOption{client.Stale(nil)}, c}
	}
	return Reader{c: c}
}

// maxChecked bounds the names of one command that are checked.
const maxChecked = 4

// WarnOfNames applies check to names, and reports whether it has warned.
func (r Reader) WarnOfNames(ctx context.Context, check advice.NameCheck, names ...string) (hasWarned bool) {
	check.Cluster, check.Options = r.c.Cluster, r.Options
	for _, name := range names[:min(len(names), maxChecked)] {
		if doubt := check.Doubt(ctx, name); doubt != "" {
			r.c.Out.Say("warning: %s", doubt)
			hasWarned = true
		}
	}
	return hasWarned
}

// CheckName is for a command that has found nothing at its argument, a name of kind k.
func (r Reader) CheckName(ctx context.Context, k locks.Kind) (hasWarned bool) {
	return r.WarnOfNames(ctx, advice.NameCheck{Kind: k, Purpose: advice.ToRead}, r.c.Args...)
}

// CheckPrefix is CheckName for a prefix.
func (r Reader) CheckPrefix(ctx context.Context) {
	r.WarnOfNames(ctx, advice.NameCheck{Kind: locks.Reference, Purpose: advice.ToList}, r.c.Args...)
	r.SayIfPartlyHidden(ctx)
}

// SayIfPartlyHidden is for a command that reads the names below its argument.
func (r Reader) SayIfPartlyHidden(ctx context.Context) {
	ref := locks.Clean(strings.Join(r.c.Args, ""))
	if ref == "" || r.c.Out.Format != render.FormatTable {
		return
	}
	check := advice.NameCheck{Cluster: r.c.Cluster, Options: r.Options, Kind: locks.Reference}
	if some, all := check.Readable(ctx, ref); some && !all {
		r.c.Out.Say("you may read only part of %s, so the rest is not shown", render.Name(ref))
	}
}

// HintKinds is advice.StartKindHints for arguments that are names of kind k, or with isTree their trees.
func (r Reader) HintKinds(ctx context.Context, k locks.Kind, isTree bool) (wait func()) {
	return advice.StartKindHints(ctx, r.c.Cluster, advice.Subject{
		Kind: k, Names: r.c.Args, Tree: isTree, Timeout: r.c.Link.Timeout, Options: r.Options,
	}, r.c.Out.Say)
}

// MaxLines is how many holds and waiting requests a list has before it shows only the first of
// each further name.
const MaxLines = 10_000

// ReadRest reads the holders and waiting requests that a list of names leaves out.
func (r Reader) ReadRest(ctx context.Context, names []*locks.Entry) error {
	lines, cut := 0, false
	for _, n := range names {
		if n.Next != "" && lines < MaxLines {
			whole, err := n.Kind.Get(ctx, r.c.Cluster, n.Name, r.Options...)
			if err != nil {
				return err
			}
			*n.HoldersAndWaiters = *whole.HoldersAndWaiters
		}
		lines, cut = lines+len(n.Holders)+len(n.Waiters), cut || n.Next != ""
	}
	if cut {
		r.c.Out.Say("there are so many that some names show only the first: choose a longer PREFIX")
	}
	return nil
}
