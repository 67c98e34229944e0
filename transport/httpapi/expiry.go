package httpapi

import (
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/transport/httpapi/internal/readmodel"
)

// expiry reads the fields for and until of a new API token. It returns zero without them. The registry refuses a time
// in the past, because it knows whether the request is a repeat.
func (r *request) expiry(e api.Expiry, now time.Time) gate.Wall {
	length := time.Duration(e.For)
	switch hasFor, hasUntil := r.has("for"), r.has("until"); {
	case hasFor && hasUntil:
		r.refuseField("until", "contradicts for; send one of the two")
	case hasFor && (length < time.Second || length > maxTokenLife):
		r.refuseField("for", "must be from 1s to ten years")
	case hasFor:
		return gate.Wall(now.Add(length).UnixMilli())
	case hasUntil && (e.Until.UnixMilli() <= 0 || e.Until.After(now.Add(maxTokenLife))):
		r.refuseField("until", "must be within the next ten years")
	case hasUntil:
		return gate.Wall(e.Until.UnixMilli())
	}
	return 0
}

// expiringTokens returns the API tokens of which the status warns a caller.
func expiringTokens(users *access.Registry, caller gate.User, now time.Time) (found []api.ExpiringToken) {
	for _, e := range users.Expiries(gate.Wall(now.UnixMilli())) {
		token := api.ExpiringToken{ExpiresAt: readmodel.WallTime(e.At), Former: e.IsFormer}
		if token.ExpiresAt.Sub(now) > tokenWarning || len(found) == maxExpiringTokens {
			break
		}
		if e.Token.User == caller || users.IsAdmin(caller) {
			token.User = e.Token.User.Name()
		}
		if e.IsInUse {
			found = append(found, token)
		}
	}
	return found
}
