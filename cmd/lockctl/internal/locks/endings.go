package locks

import (
	"context"
	"slices"

	"lockd/api"
	"lockd/client"
)

// Name returns name in the API's form.
func (k Kind) Name(name string) api.Name {
	if k == Key {
		return api.Name{Key: name}
	}
	return api.Name{Ref: name}
}

// Named returns a hold on name with that name.
func (k Kind) Named(name string, h api.Hold) api.NamedHold {
	n := k.Name(name)
	return api.NamedHold{Key: n.Key, Ref: n.Ref, Hold: h}
}

// Ending reads how the hold with token on name has ended. It reports false if the cluster does not tell.
func (k Kind) Ending(ctx context.Context, cluster *client.Client, name string, token uint64, opts ...client.ReadOption,
) (api.Ending, bool) {
	return k.LastEnding(ctx, cluster, name, api.Hold{Token: token}, opts...)
}

// LastEnding is Ending for the hold that has left name blocked as h.
func (k Kind) LastEnding(ctx context.Context, cluster *client.Client, name string, h api.Hold, opts ...client.ReadOption,
) (api.Ending, bool) {
	history, err := cluster.History(ctx, k.Name(name), opts...)
	if err != nil {
		return api.Ending{}, false
	}
	i := slices.IndexFunc(history.Endings, func(e api.Ending) bool { return IsEndingOf(e, h) })
	if i < 0 {
		return api.Ending{}, false
	}
	return history.Endings[i], true
}

// IsEndingOf reports whether e has left its name blocked as h. After a break, a min-hold has a new token (rule 20).
func IsEndingOf(e api.Ending, h api.Hold) bool {
	hasNewToken := h.Ended == api.WasBroken && !h.MinHoldUntil.IsZero()
	if hasNewToken {
		return e.End == api.WasBroken && e.Token < h.Token && e.AcquiredAt.Equal(h.AcquiredAt)
	}
	return e.Token == h.Token
}

// Break reads who has broken the hold with token on name. The list of breaks outlasts the history of a busy name.
func (k Kind) Break(ctx context.Context, cluster *client.Client, name string, token uint64) (api.Ending, bool) {
	list, err := cluster.Breaks(ctx, client.Page{Prefix: name, Limit: MaxRead})
	if err != nil {
		return api.Ending{}, false
	}
	i := slices.IndexFunc(list.Breaks, func(b api.Break) bool { return b.Name == k.Name(name) && b.Token == token })
	if i < 0 {
		return api.Ending{}, false
	}
	return list.Breaks[i].Ending, true
}

// HasEnded reports whether a hold belongs to no run any more. It keeps its name blocked for a min-hold, a break or
// a lock delay.
func HasEnded(h api.Hold) bool { return h.RunID == "" }

// IsAtWork reports whether a job runs under the hold. Those of Terraform and FleetLock have no session.
func IsAtWork(h api.Hold) bool {
	isOfAdapter := h.Client.Name == "terraform" || h.Client.Name == "fleetlock"
	if isOfAdapter && !HasEnded(h) && !h.Kept {
		return true
	}
	return h.Session != ""
}
