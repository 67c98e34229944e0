package refusal

import (
	"strings"

	"lockd/api"
)

// UnknownField returns the field of the request that the node does not know, or "". A client that misspells no field
// gets this refusal from a node that is older than itself. The node names the field only in the detail.
func UnknownField(p *api.Problem) string {
	rest, hasPrefix := strings.CutPrefix(p.Detail, `field "`)
	field, _, isUnknown := strings.Cut(rest, `" is unknown; leave it out`)
	if p.Code != api.CodeInvalidRequest || !hasPrefix || !isUnknown {
		return ""
	}
	return field
}
