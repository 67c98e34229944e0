package client

import (
	"context"

	"lockd/api"
)

// BuildNumber keeps an older build from running after a newer one. The reference remembers the highest number that
// was granted, and a call with a lower one fails with ErrSuperseded. The same number may run again. A call without
// this option is unaffected. To roll back, freeze the reference and lock it with Through: the next build would
// otherwise undo the rollback.
//
// n is from 1 to api.MaxBuildNumber. The call must lock one reference exclusively, without Tree, Limit, Any and Where.
func BuildNumber(n uint64) Option {
	return func(r *lockRequest) { r.attributes.BuildNumber, r.hasBuildNumber = n, true }
}

// validateBuildNumber refuses what would not reach the cluster, which checks the rest.
func (r *lockRequest) validateBuildNumber() error {
	switch n := r.attributes.BuildNumber; {
	case !r.hasBuildNumber:
	case n < 1 || n > api.MaxBuildNumber:
		return invalid("the build number is %d; it must be from 1 to %d", n, uint64(api.MaxBuildNumber))
	case r.isKey, r.limit != 0:
		return invalid("BuildNumber is for one exclusive reference, and not for a key or with Limit")
	}
	return nil
}

// ResetBuildNumber makes ref forget its build number, for a counter that has restarted. It needs break permission.
// It is not an error if ref has no number.
func (c *Client) ResetBuildNumber(ctx context.Context, ref string) (*api.BuildNumberRemoved, error) {
	const isRepeatable = false // a repeat could remove a number that was granted meanwhile
	ask := api.BuildNumberReset{Ref: ref}
	return post[api.BuildNumberRemoved](ctx, c, "/v1/locks/reset-build-number", ask, isRepeatable, 0)
}
