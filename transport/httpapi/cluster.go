package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

func (s *Server) serveOpenAPI(x *exchange, _ *request) {
	x.write(http.StatusOK, 0, "application/yaml", api.OpenAPI())
}

// A HealthReporter is a Node that knows its own health; *cluster.Node is one. Its methods must not block.
type HealthReporter interface {
	// Hung returns an error if only a restart can mend the node.
	Hung() error
	// Ready returns an error unless the node can acknowledge the next log entry.
	Ready() error
}

// serveLive answers 200 unless the node needs a restart.
func (s *Server) serveLive(x *exchange, _ *request) {
	if node, ok := s.node.(HealthReporter); ok {
		if err := node.Hung(); err != nil {
			x.refuse(api.NewProblem(api.CodeInternal, "this node hangs, restart it: "+err.Error()))
			return
		}
	}
	x.send(operation.Response{Status: http.StatusOK, Body: readmodel.Readiness{Status: "live"}})
}

// Waiting returns a handler for the node name, which may not be a member yet: the process lives,
// and everything else must wait. reason says for what. Once it returns "", next gets all requests.
func Waiting(name string, reason func() string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		waits := reason()
		if waits == "" {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set(api.HeaderNode, name) // by which clients tell lockd from a proxy
		switch {
		case r.URL.Path == "/livez":
			w.Header().Set("Content-Type", api.ContentJSON)
			_, _ = w.Write(append(operation.Marshal(readmodel.Readiness{Status: "live"}), '\n'))
		default:
			w.Header().Set("Content-Type", api.ContentProblem)
			w.Header().Set("Retry-After", strconv.Itoa(int(operation.RetryAfter.Seconds())))
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = w.Write(append(operation.Marshal(api.NewProblem(api.CodeNoLeader, "this node is no member of a cluster yet: "+waits)), '\n'))
		}
	})
}

// serveReady answers 200 if a linearizable read succeeds, and the node can acknowledge the next log entry.
func (s *Server) serveReady(x *exchange, _ *request) {
	ctx, cancel := context.WithTimeout(x.r.Context(), readyTimeout)
	defer cancel()
	op := operation.Operation{Client: &x.who, Query: &readmodel.Query{Op: readmodel.OpReady}}
	read, _ := s.executor.Answer(ctx, &op)
	if node, ok := s.node.(HealthReporter); ok && read.Status == http.StatusOK {
		if err := node.Ready(); err != nil {
			read = operation.Refusal(api.NewProblem(api.CodeNoLeader,
				"this node cannot acknowledge the next log entry: "+err.Error()))
		}
	}
	x.send(read)
}

// serveIsLeader answers 200 on the leader only, for load balancers.
func (s *Server) serveIsLeader(x *exchange, r *request) {
	if !s.node.IsLeader() {
		x.refuse(api.NewProblem(api.CodeNoLeader, "this node is not the leader; the header Lockd-Leader names it, if it is known"))
		return
	}
	s.serveLeader(x, r)
}

func (s *Server) serveLeader(x *exchange, _ *request) {
	leader := s.leader()
	if leader == nil {
		x.refuse(api.NewProblem(api.CodeNoLeader, "no leader is known to this node; ask again shortly, or another node"))
		return
	}
	x.send(operation.Response{Status: http.StatusOK, Body: leader})
}

// leader returns the leader that this node knows, or nil.
func (s *Server) leader() *api.Leader {
	id, url, term, known := s.node.Leader()
	if !known {
		return nil
	}
	return &api.Leader{ID: memberid.Display(id), ClientURL: url, Term: term}
}

// transferLeadership answers once the next leader serves. A slow transferee can lose the election,
// even to the former leader. That is a failure: the caller may be about to stop that node.
func (s *Server) transferLeadership(x *exchange, r *request) {
	var b api.LeaderTransfer
	r.readOptional(&b)
	if b.To == "" && r.has("to") {
		r.refuseField("to", "is empty; name a member or leave it out")
	}
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), transferTimeout)
	defer cancel()
	former, _, before, _ := s.node.Leader()
	isNamed := func(id string) bool { return id == b.To || memberid.Display(id) == b.To }
	switch err := s.node.TransferLeadership(ctx, b.To); {
	case errors.Is(err, cluster.ErrUnknownMember):
		x.refuse(problem.BadField("to", "names no member; GET /v1/status lists them"))
		return
	case errors.Is(err, cluster.ErrTransferFailed):
		x.refuse(api.NewProblem(api.CodeNoLeader, err.Error()+"; try again, or name another member"))
		return
	case err != nil:
		x.refuse(operation.NodeProblem(err, nil))
		return
	}
	ticker := time.NewTicker(transferCheck)
	defer ticker.Stop()
	for {
		switch id, _, term, known := s.node.Leader(); {
		case !known:
		case isNamed(id), b.To == "" && term > before && id != former:
			s.serveLeader(x, r)
			return
		case term > before:
			x.refuse(api.NewProblem(api.CodeNoLeader, memberid.Display(id)+" has won the election; try again"))
			return
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			x.refuse(api.NewProblem(api.CodeNoLeader, "the old leader has stepped down and the new one does not serve yet; ask GET /v1/leader"))
			return
		}
	}
}

func (s *Server) serveStatus(x *exchange, _ *request) {
	ctx, cancel := context.WithTimeout(x.r.Context(), statusTimeout)
	defer cancel()
	known := s.node.Status(ctx)
	status := api.Status{
		Node: memberid.Display(known.Node), Role: known.Role, Term: known.Term,
		AppliedIndex: known.AppliedIndex, CommitIndex: known.CommitIndex,
		StateHash: api.StateHash{Index: known.HashIndex, Hash: fmt.Sprintf("%016x", known.Hash)},
		Version:   known.Version, Level: known.Counters.Level(), Frozen: known.Counters.IsFrozen(), Thawing: known.Counters.Freeze.Thawing,
	}
	if at := known.Counters.BackupAt; at != 0 {
		status.BackupAt = readmodel.WallTime(at)
	}
	if known.LeaderID != "" {
		status.Leader = &api.LeaderRef{ID: memberid.Display(known.LeaderID), ClientURL: known.LeaderClientURL}
	}
	for i := range known.Members {
		m := member(&known.Members[i])
		s.describePeer(&m)
		status.Members = append(status.Members, m)
	}
	x.send(operation.Response{Status: http.StatusOK, Index: known.AppliedIndex, Body: status})
}

func member(m *cluster.MemberStatus) api.Member {
	described := api.Member{
		ID: memberid.Display(m.ID), MemberID: m.ID, ClientURL: m.ClientURL,
		Suffrage: m.Suffrage, State: api.MemberState(m.State), Healthy: m.Healthy, Table: string(m.Table), AppliedLag: m.AppliedLag,
		Role: m.Role, Term: m.Term, Version: m.Version, MaxLevel: m.MaxLevel,
		FsyncMS: float64(m.Sync.Microseconds()) / 1000, RoundTripMS: float64(m.RoundTrip.Microseconds()) / 1000,
		StalledMS: m.Stalled.Milliseconds(), NotReady: m.NotReady,
	}
	if m.HasContact {
		described.LastContactMS = new(m.LastContact.Milliseconds())
	}
	if m.Disk != nil {
		described.Disk = &api.Disk{TotalBytes: m.Disk.Total, FreeBytes: m.Disk.Free}
	}
	return described
}
