package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

func openSession(r *request) operation {
	var b api.SessionOpen
	r.read(&b)
	if b.TTL == 0 {
		r.refuseField("ttl", `is missing; send how long the session outlives its last keepalive, such as "30s"`)
	}
	op := &gate.OpenSession{TTL: time.Duration(b.TTL), LockDelay: time.Duration(b.LockDelay), Nonce: newNonce()}
	checkRange(r, "ttl", op.TTL, gate.MinTTL, gate.MaxTTL)
	checkRange(r, "lock_delay", op.LockDelay, 0, gate.MaxLockDelay)
	if b.Client == nil {
		op.Client = r.caller()
	} else {
		op.Client = r.client(b.Client)
	}
	return r.command(0, op, "", new(api.Once))
}

// sessionArg returns the session in the path.
func (r *request) sessionArg() gate.SessionID {
	text, err := url.PathUnescape(r.arg)
	if err != nil {
		r.refuse(problem.NoSession())
	}
	return r.session(text)
}

func getSession(r *request) operation {
	id := r.sessionArg()
	return r.ask(readmodel.Query{Op: readmodel.OpSession, Number: id.Number, Nonce: id.Nonce})
}

func closeSession(r *request) operation {
	return r.command(0, &gate.CloseSession{}, r.sessionArg().String(), new(api.Once))
}

func listSessions(r *request) operation {
	q := readmodel.Query{Op: readmodel.OpSessions, Limit: r.pageSize()}
	if after := r.params.Get("after"); after != "" {
		id, ok := gate.ParseSessionID(after)
		if !ok {
			r.refuseField("after", "is not a session id; send next of the page before")
		}
		q.Number = id.Number
	}
	return r.ask(q)
}

// keepalive renews sessions.
type keepalive struct {
	ids []gate.SessionID
	// unknown are the ids that no server can have given.
	unknown []string
	// single says that the path names the session, instead of the body a list.
	single bool
}

func keepSessionAlive(r *request) operation {
	r.readOptional(new(struct{}))
	return operation{keepalive: &keepalive{ids: []gate.SessionID{r.sessionArg()}, single: true}}
}

func keepSessionsAlive(r *request) operation {
	var b api.KeepAlive
	r.read(&b)
	switch {
	case b.IDs == nil:
		r.refuseField("ids", "is missing; send the ids of the sessions to keep alive")
	case len(b.IDs) > api.MaxKeepalives:
		r.refuseField("ids", fmt.Sprintf("has more than %d entries; split the request", api.MaxKeepalives))
	}
	k := &keepalive{ids: make([]gate.SessionID, 0, len(b.IDs))}
	for _, text := range b.IDs {
		if id, ok := gate.ParseSessionID(text); ok {
			k.ids = append(k.ids, id)
		} else {
			k.unknown = append(k.unknown, text)
		}
	}
	return operation{keepalive: k}
}

// keepAlive renews the sessions. It returns their leases with the answer.
func (s *Server) keepAlive(ctx context.Context, who *admission.Client, k *keepalive) (response, []cluster.Lease) {
	permit, p := s.limits.Keepalives.Acquire(ctx, who, 1+len(k.ids)/idsPerCall)
	if p != nil {
		return refusal(p), nil
	}
	defer permit.Release()
	var leases []cluster.Lease
	if len(k.ids) > 0 {
		var err error
		if leases, err = s.node.Keepalive(ctx, who.Caller, k.ids); err != nil {
			return refusal(keepaliveProblem(err)), nil
		}
		switch leases[0].Refusal {
		case gate.Unauthenticated:
			return refusal(problem.Unauthenticated(who.User)), nil
		case gate.Frozen:
			return refusal(problem.Frozen()), nil
		}
	}
	if k.single {
		if l := leases[0]; l.Alive {
			return response{status: http.StatusOK, body: api.SessionKept{
				ID: l.ID.String(), TTLMS: l.TTL.Milliseconds(), ExpiresInMS: l.Left.Milliseconds(), Lost: l.Lost,
			}}, leases
		}
		if leases[0].Refusal == gate.Forbidden {
			return refusal(problem.ForeignSession(who.User)), leases
		}
		return refusal(problem.NoSession()), leases
	}
	kept := api.KeptAlive{Gone: k.unknown}
	for _, l := range leases {
		if l.Alive {
			kept.Alive = append(kept.Alive, api.Alive{ID: l.ID.String(), ExpiresInMS: l.Left.Milliseconds(), Lost: l.Lost})
		} else {
			kept.Gone = append(kept.Gone, l.ID.String())
		}
	}
	return response{status: http.StatusOK, body: kept}, leases
}

// keepaliveProblem returns the problem of a keepalive that was not acknowledged.
// Sending it again does no harm.
func keepaliveProblem(err error) *api.Problem {
	p := nodeProblem(err, nil)
	if p.Code == api.CodeNoLeader {
		p.Detail = "no leader acknowledged the keepalive; try again at once, on any node, and count the lease from the last acknowledged keepalive"
	}
	return p
}
