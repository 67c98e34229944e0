package attributes

import (
	"slices"

	"lockd/api"
	"lockd/gate"
)

// Describe converts the attributes of a request, a grant, a hold or an event.
func Describe(a gate.Attributes) api.Attributes {
	described := api.Attributes{
		Any: a.Any, HoldFor: api.Duration(a.HoldFor),
		First: a.First, KeepOnFailure: api.Duration(a.KeepOnFailure), Through: a.Through, OuterRunID: a.Outer,
		UntilSuccess: a.UntilSuccess, BuildNumber: a.BuildNumber,
	}
	if a.AlsoThrough != "" {
		described.AlsoThrough = new(slices.Collect(a.AlsoThrough.All))
	}
	return described
}
