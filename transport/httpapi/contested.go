package httpapi

import (
	"context"
	"fmt"

	"lockd/api"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
)

// This file has what the API refuses while a restore may be a mistake. See Config.IsContested.

const contestedDetail = "this node was restored, but its old cluster may still be running; use another node. " +
	"To inspect this one or to set freezes, run `sudo lockctl` on its machine, beginning with `status`"

func (c *Config) isContested() bool { return c.IsContested != nil && c.IsContested() }

// checkContested returns the problem of a request that belongs at the old cluster. A change here would have no
// effect there, and a read would show the wrong table.
func (c *Config) checkContested(pattern string, isLocal bool) *api.Problem {
	if isLocal || !c.isContested() {
		return nil
	}
	switch pattern {
	case "GET /v1/status", "GET /metrics", "GET /livez", "POST /v1/thaw":
		return nil
	case "GET /readyz": // the code tells 'lockd join' that waiting does not help
		return api.NewProblem(api.CodeFrozen, contestedDetail)
	}
	// Clients of every release try the next node after no_leader, but not after frozen.
	return api.NewProblem(api.CodeNoLeader, contestedDetail)
}

// checkContested is Config.checkContested for a request over HTTP.
func (s *Server) checkContested(x *exchange) *api.Problem {
	return s.config.checkContested(x.route, admission.IsLocal(x.r))
}

// checkThaw refuses a thaw if any member reports another cluster.
func (h *adminHandler) checkThaw(ctx context.Context) *api.Problem {
	if err := h.config.Node.CatchUp(ctx); err != nil {
		return operation.NodeProblem(err, nil)
	}
	if h.config.BeforeThaw != nil {
		h.config.BeforeThaw(ctx)
	}
	status := h.config.Node.Status(ctx)
	if !status.Counters.IsFrozen() {
		return nil
	}
	for _, o := range status.Obstacles {
		if o.Kind == api.ObstacleOtherCluster {
			return api.NewProblem(api.CodeThawRefused, fmt.Sprintf(`not thawed. %s reports: %s; %s. `+
				`Over HTTP, send "force": true`, o.Member, o.Text, o.Remedy))
		}
	}
	return nil
}
