package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/backup"
	"lockd/internal/chans"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

// adminHandler serves the routes that maintain a cluster: backups, restores, upgrades and transfers.
type adminHandler struct{ config *Config }

// serveBackup writes this node's own table, once that has caught up with the leader's.
func (h *adminHandler) serveBackup(x *exchange, _ *request) *api.Problem {
	state, err := h.config.Node.Backup(x.r.Context())
	if err != nil {
		return operation.NodeProblem(err, nil)
	}
	counters, size := state.View.Counters(), state.View.Size()
	info := backup.Info{
		Cluster: h.config.ClusterID, Node: h.config.NodeName, Version: h.config.Version,
		TakenAt: h.config.Clock().UTC().Truncate(time.Second),
		Index:   state.Index, Level: counters.Level(), HighestToken: counters.Token,
		Holds: size.Holds, Sessions: size.Sessions, Users: len(slices.Collect(access.Of(state.View).All())),
	}
	if h.config.Membership != nil {
		info.KeyIDs = h.config.Membership.KeyIDs()
	}
	x.w.Header().Set("Content-Type", api.ContentBackup)
	x.begin(http.StatusOK, state.Index)
	if backup.Write(longAnswer{x}, info, state.Write) != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// longAnswer gives the client writeTimeout for each part of an answer, and not for all.
type longAnswer struct{ x *exchange }

func (a longAnswer) Write(part []byte) (int, error) {
	a.x.limitWrite(writeTimeout)
	return a.x.w.Write(part)
}

// administer returns the result of an admin's command, or the problem of the request.
func (h *adminHandler) administer(x *exchange, r *request, op gate.Op) (*gate.Result, *api.Problem) {
	if r.problem != nil {
		return nil, r.problem
	}
	cmd := &gate.Command{Caller: x.who.Caller, Op: op}
	reply, err := h.config.Node.Do(x.r.Context(), cmd)
	switch {
	case err != nil:
		return nil, operation.NodeProblem(err, cmd)
	case reply.Result.Code != gate.Done:
		return nil, problem.Forbidden(x.who.User, access.Admin, gate.Name{})
	}
	_ = h.config.Node.CatchUp(x.r.Context()) // so that the next status here shows the change; it is made anyway
	return reply.Result, nil
}

func (h *adminHandler) noteBackup(x *exchange, r *request) *api.Problem {
	r.readOptional(new(struct{}))
	if _, p := h.administer(x, r, &gate.NoteBackup{}); p != nil {
		return p
	}
	if h.config.Membership == nil {
		return x.done("the backup is recorded")
	}
	return x.done("a restore also needs the cluster key: keep a secret copy of %s from %s beside the backup",
		h.config.Membership.KeyFile(), h.config.NodeName)
}

func (h *adminHandler) thaw(x *exchange, r *request) *api.Problem {
	var b api.Thaw
	r.readOptional(&b)
	if r.problem == nil && !b.Force {
		r.problem = h.checkThaw(x.r.Context())
	}
	result, p := h.administer(x, r, &gate.Thaw{Now: b.Now})
	if p != nil {
		return p
	}
	h.config.Logger.Info("thawed", "by", problem.UserName(x.who.User), "sessions", result.Count, "wait", result.Wait,
		"force", b.Force)
	if result.Wait > 0 {
		return x.done("the sessions from before the restore are closed; grants begin within %v, the longest TTL",
			result.Wait)
	}
	return x.done("the cluster grants locks")
}

func (h *adminHandler) finishUpgrade(x *exchange, r *request) *api.Problem {
	r.readOptional(new(struct{}))
	status := h.config.Node.Status(x.r.Context())
	level := uint32(gate.MaxLevel)
	for _, m := range status.Members {
		level = max(level, m.MaxLevel)
	}
	for _, m := range status.Members {
		if name := memberid.Display(m.ID); !m.Healthy {
			r.refuse(api.NewProblem(api.CodeUpgradeRefused, name+" does not answer, and may run an older build; "+
				"start or replace it first"))
		} else if m.MaxLevel < level {
			r.refuse(api.NewProblem(api.CodeUpgradeRefused, fmt.Sprintf(
				"%s runs %s, which does not know level %d; upgrade it first", name, m.Version, level)))
		}
	}
	if _, p := h.administer(x, r, &gate.RaiseLevel{Level: level}); p != nil {
		return p
	}
	// Each node refuses new commands by its own level, so wait for the followers.
	ctx, cancel := context.WithTimeout(x.r.Context(), readyTimeout)
	defer cancel()
	isBehind := func(m cluster.MemberStatus) bool { return m.Level < level }
	for ctx.Err() == nil && slices.ContainsFunc(h.config.Node.Status(ctx).Members, isBehind) {
		chans.Sleep(ctx, transferCheck)
	}
	return x.done("the cluster is at level %d, the highest that its nodes know", level)
}

func (h *adminHandler) restart(x *exchange, r *request) *api.Problem {
	if r.readOptional(new(struct{})); h.config.Restart == nil {
		r.refuse(api.NewProblem(api.CodeUpgradeRefused,
			"a service manager has started this node; restart it through the service manager"))
	}
	if r.problem != nil {
		return r.problem
	}
	defer h.config.Restart()
	return x.done("the node restarts")
}

// transferLeadership answers once the next leader serves. A slow transferee can lose the election,
// even to the former leader. That is a failure: the caller may be about to stop that node.
func (h *adminHandler) transferLeadership(x *exchange, r *request) *api.Problem {
	var b api.LeaderTransfer
	r.readOptional(&b)
	if b.To == "" && r.has("to") {
		r.refuseField("to", "is empty; name a member or leave it out")
	}
	if r.problem != nil {
		return r.problem
	}
	ctx, cancel := context.WithTimeout(x.r.Context(), transferTimeout)
	defer cancel()
	former, _, before, _ := h.config.Node.Leader()
	isNamed := func(id string) bool { return id == b.To || memberid.Display(id) == b.To }
	switch err := h.config.Node.TransferLeadership(ctx, b.To); {
	case errors.Is(err, cluster.ErrUnknownMember):
		return problem.BadField("to", "names no member; GET /v1/status lists them")
	case errors.Is(err, cluster.ErrTransferFailed):
		return api.NewProblem(api.CodeNoLeader, err.Error()+"; try again, or name another member")
	case err != nil:
		return operation.NodeProblem(err, nil)
	}
	for {
		switch id, _, term, known := h.config.Node.Leader(); {
		case !known:
		case isNamed(id), b.To == "" && term > before && id != former:
			if id != former {
				h.noteTransfer(x, id)
			}
			return sendLeader(x, h.config.Node)
		case term > before:
			return api.NewProblem(api.CodeNoLeader, memberid.Display(id)+" has won the election; try again")
		}
		if !chans.Sleep(ctx, transferCheck) {
			return api.NewProblem(api.CodeNoLeader,
				"the old leader has stepped down and the new one does not serve yet; ask GET /v1/leader")
		}
	}
}

// noteTransfer has the audit logs say who asked for a transfer.
func (h *adminHandler) noteTransfer(x *exchange, to string) {
	h.config.Logger.Info("leadership transferred on request", "to", memberid.Display(to),
		"by", problem.UserName(x.who.User), "address", x.who.Address)
	// The command goes on after the timeout, once it was sent. The transfer has succeeded in any case.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), readyTimeout)
	defer cancel()
	_, _ = h.config.Node.Do(ctx, &gate.Command{Caller: x.who.Caller, Op: &gate.NoteTransfer{To: to}})
}
