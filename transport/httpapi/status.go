package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

func serveOpenAPI(x *exchange, _ *request) *api.Problem {
	return x.write(http.StatusOK, 0, "application/yaml", api.OpenAPI())
}

// A HealthReporter is a Node that knows its own health; *cluster.Node is one. Its methods must not block.
type HealthReporter interface {
	// Hung returns an error if only a restart can mend the node.
	Hung() error
	// Ready returns an error unless the node can acknowledge the next log entry.
	Ready() error
}

// statusHandler describes the node and its cluster.
type statusHandler struct {
	*Config
	executor *operation.Executor
}

// serveLive answers 200 unless the node needs a restart.
func (h *statusHandler) serveLive(x *exchange, _ *request) *api.Problem {
	if node, ok := h.Node.(HealthReporter); ok {
		if err := node.Hung(); err != nil {
			return api.NewProblem(api.CodeInternal, "this node hangs, restart it: "+err.Error())
		}
	}
	return x.ok(readmodel.Readiness{Status: "live"})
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
		var body any = readmodel.Readiness{Status: "live"}
		if w.Header().Set("Content-Type", api.ContentJSON); r.URL.Path != "/livez" {
			w.Header().Set("Content-Type", api.ContentProblem)
			w.Header().Set("Retry-After", strconv.Itoa(int(operation.RetryAfter.Seconds())))
			w.WriteHeader(http.StatusServiceUnavailable)
			body = api.NewProblem(api.CodeNoLeader, "this node is not a member of a cluster yet: "+waits)
		}
		_, _ = w.Write(append(operation.Marshal(body), '\n'))
	})
}

// serveReady answers 200 if a linearizable read succeeds, and the node can acknowledge the next log
// entry.
func (h *statusHandler) serveReady(x *exchange, _ *request) *api.Problem {
	if h.IsStopping != nil && h.IsStopping() {
		return api.NewProblem(api.CodeShuttingDown, "this node is stopping; use another one")
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), readyTimeout)
	defer cancel()
	op := operation.Operation{Client: &x.who, Query: &readmodel.Query{Op: readmodel.OpReady}}
	read, _ := h.executor.Answer(ctx, &op)
	if node, ok := h.Node.(HealthReporter); ok && read.Status == http.StatusOK {
		if err := node.Ready(); err != nil {
			read = operation.Refusal(api.NewProblem(api.CodeNoLeader,
				"this node cannot acknowledge the next log entry: "+err.Error()))
		}
	}
	return x.send(read)
}

// serveIsLeader answers 200 on the leader only, for load balancers.
func (h *statusHandler) serveIsLeader(x *exchange, r *request) *api.Problem {
	if !h.Node.IsLeader() {
		return api.NewProblem(api.CodeNoLeader,
			"this node is not the leader; the header Lockd-Leader names it, if it is known")
	}
	return h.serveLeader(x, r)
}

func (h *statusHandler) serveLeader(x *exchange, _ *request) *api.Problem {
	return sendLeader(x, h.Node)
}

func sendLeader(x *exchange, node Node) *api.Problem {
	leader := leaderOf(node)
	if leader == nil {
		return api.NewProblem(api.CodeNoLeader,
			"no leader is known to this node; ask again shortly, or another node")
	}
	return x.ok(leader)
}

// leaderOf returns the leader that node knows, or nil.
func leaderOf(node Node) *api.Leader {
	id, url, term, known := node.Leader()
	if !known {
		return nil
	}
	return &api.Leader{ID: memberid.Display(id), ClientURL: url, Term: term}
}

func (h *statusHandler) serveStatus(x *exchange, _ *request) *api.Problem {
	ctx, cancel := context.WithTimeout(x.r.Context(), statusTimeout)
	defer cancel()
	known := h.Node.Status(ctx)
	clock := h.Clock
	if h.MachineClock != nil {
		clock = h.MachineClock
	}
	status := api.Status{
		Node: memberid.Display(known.Node), Role: known.Role, Term: known.Term,
		AppliedIndex: known.AppliedIndex, CommitIndex: known.CommitIndex,
		StateHash: api.StateHash{Index: known.HashIndex, Hash: fmt.Sprintf("%016x", known.Hash)},
		Version:   known.Version, Level: known.Counters.Level(),
		Frozen: known.Counters.IsFrozen(), Thawing: known.Counters.Freeze.Thawing, CatchingUp: known.CatchingUp,
		Time: clock().UTC().Truncate(time.Millisecond), ClusterTime: h.Clock().UTC().Truncate(time.Millisecond),
		Trying: known.Trying,
	}
	for _, o := range known.Obstacles {
		status.Obstacles = append(status.Obstacles, api.Obstacle(o))
	}
	if at := known.Counters.BackupAt; at != 0 {
		status.BackupAt = readmodel.WallTime(at)
	}
	if !known.CatchingUp {
		status.ExpiringTokens = expiringTokens(h.Node.Users(), x.who.User, h.Clock())
	}
	if known.LeaderID != "" {
		status.Leader = &api.LeaderRef{ID: memberid.Display(known.LeaderID), ClientURL: known.LeaderClientURL}
	}
	for i := range known.Members {
		m := member(&known.Members[i])
		h.describePeer(&m)
		status.Members = append(status.Members, m)
	}
	return x.send(operation.Response{Status: http.StatusOK, Index: known.AppliedIndex, Body: status})
}

func member(m *cluster.MemberStatus) api.Member {
	described := api.Member{
		ID: memberid.Display(m.ID), MemberID: m.ID, ClientURL: m.ClientURL,
		Suffrage: m.Suffrage, State: api.MemberState(m.State),
		Healthy: m.Healthy, Table: string(m.Table), AppliedLag: m.AppliedLag,
		Role: m.Role, Term: m.Term, Version: m.Version, MaxLevel: m.MaxLevel,
		FsyncMS: float64(m.Sync.Microseconds()) / 1000, RoundTripMS: float64(m.RoundTrip.Microseconds()) / 1000,
		StalledMS: m.Stalled.Milliseconds(), NotReady: m.NotReady,
		Replaceable: m.Replaceable, TimingMultiplier: m.TimingMultiplier, ClusterKeys: m.KeyIDs,
	}
	if m.HasClock {
		described.ClockOffsetMS = new(m.ClockOffset.Milliseconds())
	}
	if !m.ValidUntil.IsZero() {
		described.Certificate = &api.Validity{NotBefore: m.ValidFrom.UTC(), NotAfter: m.ValidUntil.UTC()}
	}
	if m.HasContact {
		described.LastContactMS = new(m.LastContact.Milliseconds())
	}
	if m.Disk != nil {
		described.Disk = &api.Disk{TotalBytes: m.Disk.Total, FreeBytes: m.Disk.Free}
	}
	return described
}

// describePeer adds what this node knows of the connection to a member.
func (h *statusHandler) describePeer(m *api.Member) {
	if h.Membership == nil {
		return
	}
	m.PeerAddr = h.Membership.Address(m.MemberID)
	if err := h.Membership.Trouble(m.MemberID); err != nil && !m.Healthy {
		m.Trouble = strings.ReplaceAll(err.Error(), "\n", "; ")
	}
}

func serveMetrics(x *exchange, _ *request) *api.Problem {
	x.setIndex(0)
	x.status = http.StatusOK
	x.metrics.handler.ServeHTTP(x.w, x.r)
	return nil
}
