package httpapi

import (
	"fmt"
	"net/url"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

func openSession(r *request) operation.Operation {
	var b api.SessionOpen
	r.read(&b)
	op := r.sessionOpen("", &b)
	op.Nonce = newNonce()
	done := r.command(0, op, "", new(api.Once))
	if r.problem == nil {
		r.problem = r.who.AdmitSession(op.TTL, r.executor.Sessions)
	}
	if b.Reserve && r.problem == nil {
		return r.executor.Reserve(done)
	}
	return done
}

// sessionOpen checks and converts the settings of a session. The names of their fields begin with prefix.
func (r *request) sessionOpen(prefix string, b *api.SessionOpen) *gate.OpenSession {
	if b.TTL == 0 {
		r.refuseField(prefix+"ttl", `is missing; send how long the session outlives its last keepalive, such as "30s"`)
	}
	op := &gate.OpenSession{TTL: time.Duration(b.TTL), LockDelay: time.Duration(b.LockDelay), Client: r.caller()}
	checkRange(r, prefix+"ttl", op.TTL, gate.MinTTL, gate.MaxTTL)
	checkRange(r, prefix+"lock_delay", op.LockDelay, 0, gate.MaxLockDelay)
	if b.Client != nil {
		op.Client = r.client(b.Client)
	}
	return op
}

// sessionArg returns the session in the path.
func (r *request) sessionArg() gate.SessionID {
	text, err := url.PathUnescape(r.arg)
	if err != nil {
		r.refuse(problem.NoSession())
	}
	return r.session(text)
}

func getSession(r *request) operation.Operation {
	id := r.sessionArg()
	return r.ask(readmodel.Query{Op: readmodel.OpSession, Number: id.Number, Nonce: id.Nonce})
}

func closeSession(r *request) operation.Operation {
	return r.command(0, &gate.CloseSession{}, r.sessionArg().String(), new(api.Once))
}

func listSessions(r *request) operation.Operation {
	q := readmodel.Query{Op: readmodel.OpSessions, Limit: r.pageSize()}
	if after := r.params.Get("after"); after != "" {
		id, ok := gate.ParseSessionID(after)
		if !ok {
			r.refuseField("after", "is not a session id; use next from the previous page")
		}
		q.Number = id.Number
	}
	return r.ask(q)
}

func (s *Server) keepSessionAlive(r *request) operation.Operation {
	r.readOptional(new(struct{}))
	k := &operation.Keepalive{IDs: []gate.SessionID{r.sessionArg()}, Single: true, VotersVersion: s.voters.version()}
	return operation.Operation{Client: r.who, Keepalive: k}
}

func (s *Server) keepSessionsAlive(r *request) operation.Operation {
	var b api.KeepAlive
	r.read(&b)
	switch {
	case b.IDs == nil:
		r.refuseField("ids", "is missing; send the ids of the sessions to keep alive")
	case len(b.IDs) > api.MaxKeepalives:
		r.refuseField("ids", fmt.Sprintf("has more than %d entries; split the request", api.MaxKeepalives))
	}
	k := &operation.Keepalive{IDs: make([]gate.SessionID, 0, len(b.IDs)), VotersVersion: s.voters.version()}
	for _, text := range b.IDs {
		if id, ok := gate.ParseSessionID(text); ok {
			k.IDs = append(k.IDs, id)
		} else {
			k.Unknown = append(k.Unknown, text)
		}
	}
	return operation.Operation{Client: r.who, Keepalive: k}
}
