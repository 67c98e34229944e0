package client

import (
	"context"

	"lockd/api"
)

// Where makes the call lock one of the resources below its reference, or with Any several, whichever meet all
// conditions and are free first. A condition is "LABEL=VALUE" or "LABEL!=VALUE". Without one, every resource will do.
// "LABEL~=WORD" matches one of the words of a value, which spaces or commas separate.
// Guard.Refs and Guard.Labels say what was granted. If too few match, the call fails with ErrNoMatch.
//
// The call has a session of its own, as with OwnSession.
func Where(conditions ...string) Option {
	return func(r *lockRequest) { r.where = append(append([]string{}, r.where...), conditions...) }
}

// Labels returns the labels that the resource had at the grant, or nil. For several references, it returns those of
// the first of Refs.
func (g *Guard) Labels() api.Labels {
	if refs := g.Refs(); refs != nil {
		return g.LabelsOf(refs[0])
	}
	return nil
}

// LabelsOf is Labels for one of Refs.
func (g *Guard) LabelsOf(ref string) api.Labels { return g.state.labels[canonicalRef(ref)] }

// ResourceSet adds a resource, or replaces all its labels. Like ResourceRemove, it needs the rule break.
func (c *Client) ResourceSet(ctx context.Context, ref string, labels api.Labels) (*api.ResourceChanged, error) {
	return post[api.ResourceChanged](ctx, c, "/v1/resources/set", api.ResourceSet{Ref: ref, Labels: labels}, true, 0)
}

// ResourceUpdate is ResourceSet with all fields of the request.
func (c *Client) ResourceUpdate(ctx context.Context, change api.ResourceSet) (*api.ResourceChanged, error) {
	return post[api.ResourceChanged](ctx, c, "/v1/resources/set", change, true, 0)
}

// ResourceRemove removes a resource. Its holds stay.
func (c *Client) ResourceRemove(ctx context.Context, ref string) (*api.ResourceChanged, error) {
	return post[api.ResourceChanged](ctx, c, "/v1/resources/remove", api.ResourceSet{Ref: ref}, true, 0)
}

// ResourceList reads all resources that meet the conditions: ref and those below it, or with an empty ref any.
// Most limits them, but not the counts.
func (c *Client) ResourceList(ctx context.Context, ref string, where []string, opts ...ReadOption,
) (*api.ResourceList, error) {
	opts = append(opts[:len(opts):len(opts)], func(r *read) { r.query["where"] = where })
	return getAll(ctx, c, "/v1/resources", partOrAll(opts), opts, func(all, page *api.ResourceList) (int, string) {
		all.Resources, all.Next = append(all.Resources, page.Resources...), page.Next
		return len(all.Resources), all.Next
	}, "ref", ref)
}
