package client

import (
	"context"
	"crypto/rand"
	"strings"

	"lockd/api"
)

// Freeze keeps new work from a reference and from all below it, from the moment that it returns. Jobs that hold a
// lock there go on; Work lists them. The freeze belongs to no session, and outlasts the client. Without r.ID, each
// call adds a freeze, and the answer contains its id.
//
// Freeze and Unfreeze need the rule break.
func (c *Client) Freeze(ctx context.Context, r api.FreezeSet) (*api.FreezeAnswer, error) {
	if r.ID == "" { // so that a repeat adds no second freeze
		r.ID = strings.ToLower(rand.Text()[:8])
	}
	return post[api.FreezeAnswer](ctx, c, "/v1/freezes/set", r, true, 0)
}

// Unfreeze removes a freeze, whichever user has set it. If several stand on the reference, and r has neither ID nor
// All, it fails with ErrSeveralFreezes. It is no error if there is none.
func (c *Client) Unfreeze(ctx context.Context, r api.FreezeRemove) (*api.FreezesRemoved, error) {
	isRepeatable := r.ID != "" // another repeat could remove a freeze that was set meanwhile
	return post[api.FreezesRemoved](ctx, c, "/v1/freezes/remove", r, isRepeatable, 0)
}

// FreezeList reads the freezes on ref, above it and below it, or with an empty ref all. Most limits them.
func (c *Client) FreezeList(ctx context.Context, ref string, opts ...ReadOption) (*api.FreezeList, error) {
	return getAll(ctx, c, "/v1/freezes", partOrAll(opts), opts, func(all, page *api.FreezeList) (int, string) {
		all.Freezes, all.Next = append(all.Freezes, page.Freezes...), page.Next
		return len(all.Freezes), all.Next
	}, "ref", ref)
}

// Work reads the holds on ref, below it, and on the trees above it. After Freeze, all jobs there have
// finished when none is Running.
func (c *Client) Work(ctx context.Context, ref string, opts ...ReadOption) (*api.Work, error) {
	return get[api.Work](ctx, c, "/v1/work", opts, "ref", ref)
}
