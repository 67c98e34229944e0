package client

import (
	"errors"
	"slices"
	"time"

	"lockd/api"
	"lockd/internal/tooold"
)

// In version 0.1.0, references ignored Limit. A program that passed it got the lock without a limit,
// and must still get it where the limit cannot be honoured.

// dropContradictedLimit removes the limit from a request that also names the opposite mode, such as
// RLock with Limit(1). The cluster would refuse it.
func (c *Client) dropContradictedLimit(r *lockRequest) {
	opposite := api.Exclusive
	if r.limit == 1 {
		opposite = api.Shared
	}
	if r.limit == 0 || !slices.ContainsFunc(r.refs, func(ref Ref) bool { return ref.Mode == opposite }) {
		return
	}
	if !c.warnedOfMode.Swap(true) {
		c.warn("lockd: the limit is ignored, because the mode contradicts it; leave out one of them",
			"names", r.String(), "limit", r.limit, "mode", opposite)
	}
	r.limit = 0
}

// isTooOldFor reports whether err is the refusal of a node or a cluster that does not support field yet.
func isTooOldFor(err error, field string) bool {
	refusal, ok := errors.AsType[*Error](err)
	return ok && tooold.Lacks(&refusal.Problem, field)
}

// dropRefusedLimit removes the limit from a request that failed with err, if the cluster has no limits
// on references, and reports whether it has. The client does not remember the refusal, because the
// upgrade may finish at any time.
func (r *lockRequest) dropRefusedLimit(err error) bool {
	if r.isKey || r.limit == 0 || r.attributes != (api.Attributes{}) {
		return false
	}
	if refusal, ok := errors.AsType[*Error](err); !ok || !tooold.LacksLimits(&refusal.Problem) {
		return false
	}
	r.limit, r.limitRefused = 0, r.limit > 1 // a limit of 1 loses nothing
	return true
}

// dropRefusedOuter removes the outer run from a request that failed with err, if the cluster is too old for it, and
// reports whether it has. Such a cluster has no freezes, and the request only loses its place ahead of others.
func (r *lockRequest) dropRefusedOuter(err error) bool {
	if r.outer == "" || !isTooOldFor(err, "outer_run_id") {
		return false
	}
	r.outer = ""
	return true
}

// acceptedWait shortens wait if the cluster has recently refused a long one.
func (c *Client) acceptedWait(wait time.Duration) time.Duration {
	if until := c.oldWaitsUntil.Load(); until != 0 && int64(c.now()) < until {
		return min(wait, maxOldWait)
	}
	return wait
}

// dropRefusedWait reports whether err says that the cluster is too old for wait. acceptedWait then shortens it.
func (c *Client) dropRefusedWait(wait time.Duration, err error) bool {
	refusal, ok := errors.AsType[*Error](err)
	if !ok || wait <= maxOldWait || !tooold.LacksLongWaits(&refusal.Problem) {
		return false
	}
	c.oldWaitsUntil.Store(int64(c.now() + oldWaitsFor))
	return true
}

// warnOfRefusedLimit logs once for each client that the cluster has accepted a request only without its
// limit. err is the outcome of the request.
func (c *Client) warnOfRefusedLimit(r *lockRequest, err error) {
	if r.limitRefused && !errors.Is(err, ErrInvalidRequest) && !c.warnedOfLevel.Swap(true) {
		c.warn("lockd: the limit is ignored, because the cluster has no limits on references yet; "+
			"upgrade all nodes, then run `lockctl upgrade finish`", "names", r.String())
	}
}
