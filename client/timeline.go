package client

import (
	"context"
	"strconv"
	"time"

	"lockd/api"
)

// TimelineQuery selects a page of the long history.
type TimelineQuery struct {
	// Name is a key or a reference. With Tree it may be empty, and then stands for all references.
	api.Name
	// Tree adds the names below the reference.
	Tree bool
	// Since leaves out what ended before it, and Until what started after it. Either may be zero.
	Since, Until time.Time
	// After is Next of the page before. Limit is the size of the page, or zero for the cluster's default.
	After string
	Limit int
}

// Timeline reads one page of the long history of a name or a tree.
func (c *Client) Timeline(ctx context.Context, q TimelineQuery, opts ...ReadOption) (*api.Timeline, error) {
	params := []string{"key", q.Key, "ref", q.Ref, "after", q.After}
	if q.Tree {
		params = append(params, "scope", string(api.Tree))
	}
	if !q.Since.IsZero() {
		params = append(params, "since", q.Since.UTC().Format(time.RFC3339Nano))
	}
	if !q.Until.IsZero() {
		params = append(params, "until", q.Until.UTC().Format(time.RFC3339Nano))
	}
	if q.Limit != 0 {
		params = append(params, "limit", strconv.Itoa(q.Limit))
	}
	return get[api.Timeline](ctx, c, "/v1/timeline", opts, params...)
}
