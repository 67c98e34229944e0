package operation

import (
	"context"
	"fmt"
	"net/http"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/problem"
)

// Keepalive renews sessions.
type Keepalive struct {
	IDs []gate.SessionID
	// Unknown are the ids that no server can have given.
	Unknown []string
	// Single means that the path names the session, instead of the body a list.
	Single bool
	// VotersVersion is for the response.
	VotersVersion string
}

// keepAlive renews the sessions. It returns their leases with the response.
func (e *Executor) keepAlive(ctx context.Context, who *admission.Client, k *Keepalive) (Response, []cluster.Lease) {
	permit, p := e.limits.Keepalives.Acquire(ctx, who, max(1, len(k.IDs)))
	if p != nil {
		return Refusal(p), nil
	}
	defer permit.Release()
	var leases []cluster.Lease
	if len(k.IDs) > 0 {
		var err error
		if leases, err = e.node.Keepalive(ctx, who.Caller, k.IDs); err != nil {
			return Refusal(keepaliveProblem(err)), nil
		}
		switch leases[0].Refusal {
		case gate.Unauthenticated:
			return Refusal(e.unauthenticated(who.Caller)), nil
		case gate.Frozen:
			return Refusal(problem.Frozen()), nil
		}
	}
	for _, l := range leases {
		if l.Alive {
			who.UseSession(l.TTL)
		}
	}
	if k.Single {
		return e.keptOne(who, leases[0], k.VotersVersion), leases
	}
	kept := api.KeptAlive{Gone: k.Unknown, VotersVersion: k.VotersVersion}
	for _, l := range leases {
		if l.Alive {
			kept.Alive = append(kept.Alive, api.Alive{
				ID: l.ID.String(), ExpiresInMS: l.Left.Milliseconds(), Lost: l.Lost,
			})
		} else {
			kept.Gone = append(kept.Gone, l.ID.String())
		}
	}
	return Response{Status: http.StatusOK, Body: kept}, leases
}

// keptOne returns the response to the keepalive of one session. A private session is the lease of one acquire, whose
// work must stop if any of its locks is lost. The others are renewed all the same, until the caller releases them.
func (e *Executor) keptOne(who *admission.Client, l cluster.Lease, votersVersion string) Response {
	switch {
	case l.Refusal == gate.Forbidden:
		return Refusal(problem.ForeignSession(who.User))
	case !l.Alive:
		return Refusal(problem.NoSession())
	case l.Lost > 0:
		view, _, _, _ := e.node.Stale()
		session, found := view.Session(l.ID)
		if !found {
			return Refusal(problem.NotCaughtUp())
		}
		if session.Private {
			return Refusal(partlyLost(l.Lost))
		}
	}
	return Response{Status: http.StatusOK, Body: api.SessionKept{
		ID: l.ID.String(), TTLMS: l.TTL.Milliseconds(), ExpiresInMS: l.Left.Milliseconds(), Lost: l.Lost,
		VotersVersion: votersVersion,
	}}
}

func partlyLost(lost uint64) *api.Problem {
	p := api.NewProblem(api.CodeNotHeld, fmt.Sprintf("%d of the session's locks were broken or taken over, "+
		"so its keepalives fail from now on; stop the work, and then close the session", lost))
	p.Result, p.Lost = api.NotHeld, lost
	return p
}

// keepaliveProblem returns the problem of a keepalive that was not acknowledged.
// Sending it again does no harm.
func keepaliveProblem(err error) *api.Problem {
	p := NodeProblem(err, nil)
	if p.Code == api.CodeNoLeader {
		p.Detail = "no leader acknowledged the keepalive; try again at once, on any node, " +
			"and count the lease from the last acknowledged keepalive"
	}
	return p
}
