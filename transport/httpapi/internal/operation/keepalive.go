package operation

import (
	"context"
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
			return Refusal(problem.Unauthenticated(who.User)), nil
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
		if l := leases[0]; l.Alive {
			return Response{Status: http.StatusOK, Body: api.SessionKept{
				ID: l.ID.String(), TTLMS: l.TTL.Milliseconds(), ExpiresInMS: l.Left.Milliseconds(), Lost: l.Lost,
			}}, leases
		}
		if leases[0].Refusal == gate.Forbidden {
			return Refusal(problem.ForeignSession(who.User)), leases
		}
		return Refusal(problem.NoSession()), leases
	}
	kept := api.KeptAlive{Gone: k.Unknown}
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
