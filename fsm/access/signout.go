package access

import (
	"slices"

	"lockd/gate"
)

// A SignIn identifies one of a user's sign-ins to the web page. It is the time at which that expires, in milliseconds.
// Sign-ins are not stored, so that the page opens without a quorum. Only their early ends are.
type SignIn = uint64

// SignOut ends a sign-in. A node sends it in the name of Root, after it has verified the cookie.
type SignOut struct {
	User   gate.User
	SignIn SignIn
}

// IsSignedOut reports whether a sign-in has been ended. The registry remembers a user's MaxSignOuts newest, and counts
// all sign-ins before those as ended.
func (r *Registry) IsSignedOut(user gate.User, s SignIn) bool {
	u := r.byID(user)
	if u == nil {
		return false
	}
	return slices.Contains(u.SignedOut, s) || len(u.SignedOut) == MaxSignOuts && s < u.SignedOut[0]
}

func (op *SignOut) apply(r *Registry, _ Moment) (*Registry, Result) {
	if r.byID(op.User) == nil || r.IsSignedOut(op.User, op.SignIn) {
		return r, Result{Code: Accepted}
	}
	after := r.clone()
	u := after.edit(op.User)
	ended := slices.Concat(u.SignedOut, []SignIn{op.SignIn})
	slices.Sort(ended)
	u.SignedOut = ended[max(0, len(ended)-MaxSignOuts):]
	return after, Result{Code: Accepted}
}
