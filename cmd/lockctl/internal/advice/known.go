package advice

import (
	"context"
	"slices"
	"strings"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/fsm/access"
)

// maxTimelinePages bounds one search of the long history.
const maxTimelinePages = 8

// Purpose is what a command does with a name.
type Purpose int

// The purposes.
const (
	// ToRead is for a name or a tree. If it is a key, the command must have read it successfully.
	ToRead Purpose = iota
	// ToList is for a prefix of keys and references.
	ToList
	// ToStop is for a reference that a person holds or freezes.
	ToStop
)

// A NameCheck finds out whether a name is a mistake. A name is known if it, or a name below it, is a resource, is in
// use, or is in the history. Nodes log forbidden reads, so the check reads lists, which omit what the user may not see.
type NameCheck struct {
	Cluster *client.Client
	// Options are those of the command's own reads.
	Options []client.ReadOption
	Kind    locks.Kind
	Purpose Purpose
	// MustBeKnown says that the command makes little sense for a new name.
	MustBeKnown bool
	// OwnRun has just acquired the name, which does not make it known.
	OwnRun string
}

// Doubt returns the text of a warning about name. It returns "" if name seems right, or if the cluster cannot tell.
// Every name is new once, so an unknown one is doubted only if it resembles a known one, or with MustBeKnown.
func (c NameCheck) Doubt(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	if c.Kind == locks.Reference {
		name = locks.Clean(name)
	}
	if name == "" {
		return ""
	}
	hasJob, mayBeKnown := c.findUse(ctx, name)
	if hasJob || c.coversResource(ctx, name) {
		return ""
	}
	resources := c.resources(ctx)
	if slices.ContainsFunc(resources, func(x api.Resource) bool { return c.matches(name, x.Ref) }) {
		return ""
	}
	if meant := meantResource(name, resources); meant != "" && c.stopsWork() {
		return render.Name(name) + " is not a resource, so this takes none out of service." + didYouMean(meant)
	}
	if mayBeKnown {
		return ""
	}
	return c.doubtUnused(ctx, name, resources)
}

// doubtUnused is Doubt for a name that is not in the long history.
func (c NameCheck) doubtUnused(ctx context.Context, name string, resources []api.Resource) string {
	if some, _ := c.Readable(ctx, name); !some {
		return "you have no read permission for " + render.Name(name) + ", so its locks are not shown"
	}
	known := c.sample(ctx, name, c.counts)
	for _, x := range resources {
		known = append(known, x.Ref)
	}
	if len(known) == 0 || slices.ContainsFunc(known, func(other string) bool { return c.matches(name, other) }) {
		return ""
	}
	meant := likelyName(name, known)
	switch {
	case meant == "" && !c.MustBeKnown, c.HasEndings(ctx, name):
		return ""
	case c.stopsWork():
		return render.Name(name) + " covers no known name." + didYouMean(meant)
	}
	return render.Name(name) + " matches no known name." + didYouMean(meant)
}

// LookAlike returns a name with jobs for which the known name ref may be a mistake, or "". One earlier typo is enough
// to make a name known. If ref has had jobs of its own, only running jobs count.
func (c NameCheck) LookAlike(ctx context.Context, ref string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	hasJob, _ := c.findUse(ctx, ref)
	return likelyName(ref, c.sample(ctx, ref, func(s api.Span) bool {
		isRecent := s.EndedAt.IsZero() || !hasJob
		return s.Kind == api.SpanJob && isRecent && !locks.Covers(ref, s.Ref)
	}))
}

func (c NameCheck) stopsWork() bool { return c.Purpose == ToStop }

func (c NameCheck) matches(name, known string) bool {
	if c.Purpose == ToList {
		return strings.HasPrefix(known, name)
	}
	return locks.Covers(name, known)
}

// counts reports whether s makes its name known. An earlier freeze may have been the same mistake.
func (c NameCheck) counts(s api.Span) bool {
	if s.Kind == api.SpanFreeze {
		return !c.stopsWork() && s.EndedAt.IsZero()
	}
	return s.RunID != c.OwnRun || !s.EndedAt.IsZero()
}

// findUse searches the long history at and below name. mayBeKnown is also true if the search is incomplete.
func (c NameCheck) findUse(ctx context.Context, name string) (hasJob, mayBeKnown bool) {
	q := client.TimelineQuery{Name: api.Name{Ref: name}, Tree: true}
	if c.Kind == locks.Key {
		q = client.TimelineQuery{Name: api.Name{Key: name}}
	}
	isComplete := visitSpans(ctx, c.Cluster, q, c.Options, func(s api.Span) bool {
		if c.counts(s) && locks.Covers(name, s.Key+s.Ref) {
			mayBeKnown = true
			hasJob = s.Kind == api.SpanJob
		}
		return !hasJob
	})
	return hasJob, mayBeKnown || !isComplete
}

// visitSpans calls visit for the spans of q until it returns false, and reports whether it has seen all of them.
func visitSpans(ctx context.Context, cluster *client.Client, q client.TimelineQuery, options []client.ReadOption,
	visit func(api.Span) bool,
) (isComplete bool) {
	isComplete = true
	for range maxTimelinePages {
		page, err := cluster.Timeline(ctx, q, options...)
		if err != nil {
			return false
		}
		for _, s := range slices.Concat(page.Ongoing, page.Spans) {
			if !visit(s) {
				return false
			}
		}
		isComplete = isComplete && !page.MoreOngoing
		if page.Next == "" {
			return isComplete
		}
		q.After, q.Limit = page.Next, api.MaxListed
	}
	return false
}

// coversResource reports whether a resource is at or below name. It spares most callers the list of all resources.
func (c NameCheck) coversResource(ctx context.Context, name string) bool {
	if c.Kind == locks.Key {
		return false
	}
	list, err := c.Cluster.ResourceList(ctx, name, nil, append(slices.Clip(c.Options), client.Most(1))...)
	return err == nil && len(list.Resources) > 0
}

func (c NameCheck) resources(ctx context.Context) []api.Resource {
	if c.Kind == locks.Key {
		return nil
	}
	list, err := c.Cluster.ResourceList(ctx, "", nil, c.Options...)
	if err != nil {
		return nil
	}
	return list.Resources
}

// sample returns names that are in use, or were recently.
func (c NameCheck) sample(ctx context.Context, name string, counts func(api.Span) bool) (known []string) {
	if c.Kind == locks.Key || c.Purpose == ToList {
		keys, _, _, _ := locks.Key.List(ctx, c.Cluster, client.Page{}, c.Options...) // a failure only costs a hint
		for _, k := range keys {
			known = append(known, k.Name)
		}
	}
	if c.Kind == locks.Key {
		return known
	}
	// A busy service can fill the page of all names, so the likely trees get a page each.
	for _, tree := range likelyTrees(name) {
		q := client.TimelineQuery{Name: api.Name{Ref: tree}, Tree: true, Limit: api.MaxListed}
		page, err := c.Cluster.Timeline(ctx, q, c.Options...)
		if err != nil {
			continue
		}
		for _, s := range slices.Concat(page.Ongoing, page.Spans) {
			if counts(s) {
				known = append(known, s.Ref)
			}
		}
	}
	return known
}

// HasEndings reads the short history, which may be older than the long one, and is the only way to find an idle key.
func (c NameCheck) HasEndings(ctx context.Context, name string) bool {
	if len(c.Options) > 0 { // asking for permission needs a leader, and a stale read must not wait for one
		return false
	}
	var names []api.Name
	if c.Kind == locks.Reference {
		names = append(names, api.Name{Ref: name})
	}
	if c.Kind == locks.Key || c.Purpose == ToList {
		names = append(names, api.Name{Key: name})
	}
	return slices.ContainsFunc(names, func(n api.Name) bool {
		if !(Subject{}).MayRead(ctx, c.Cluster, n) {
			return false
		}
		history, err := c.Cluster.History(ctx, n)
		return err == nil && len(history.Endings) > 0
	})
}

// Readable reports whether the user's rules reach some, and all, of the names that match. In doubt, both are true.
func (c NameCheck) Readable(ctx context.Context, name string) (some, all bool) {
	if c.stopsWork() || len(c.Options) > 0 {
		return true, true
	}
	own, err := c.Cluster.Access(ctx)
	if err != nil {
		return true, true
	}
	for _, text := range own.Allow {
		rule, err := access.ParseRule(text)
		top := rule.Name.Text
		isAbove := locks.Covers(top, name) || rule.Prefix && strings.HasPrefix(name+"/", top)
		if err != nil || top == "" || isAbove {
			return true, true
		}
		some = some || c.matches(name, strings.TrimPrefix(top, "/"))
	}
	return some, false
}

// EntryBelow returns a name below q.Ref that has an entry in the time of q, or "". isSure is false if there may be
// one that it has not found.
func EntryBelow(ctx context.Context, cluster *client.Client, q client.TimelineQuery, options ...client.ReadOption,
) (name string, isSure bool) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	prefix := locks.Clean(q.Ref) + "/"
	tree := client.TimelineQuery{Name: q.Name, Tree: true, Since: q.Since, Until: q.Until}
	isComplete := visitSpans(ctx, cluster, tree, options, func(s api.Span) bool {
		if strings.HasPrefix(s.Ref, prefix) {
			name = s.Ref
		}
		return name == ""
	})
	return name, isComplete || name != ""
}
