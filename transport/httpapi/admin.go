package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/backup"
	"lockd/internal/memberid"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
)

func (x *exchange) done(format string, args ...any) {
	x.send(operation.Response{Status: http.StatusOK, Body: api.Done{Detail: fmt.Sprintf(format, args...)}})
}

// serveBackup writes this node's own table, once that has caught up with the leader's.
func (s *Server) serveBackup(x *exchange, _ *request) {
	permit, p := s.limits.Backups.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		x.refuse(p)
		return
	}
	defer permit.Release()
	state, err := s.node.Backup(x.r.Context())
	if err != nil {
		x.refuse(operation.NodeProblem(err, nil))
		return
	}
	counters, size := state.View.Counters(), state.View.Size()
	info := backup.Info{
		Cluster: s.config.ClusterID, Node: s.config.NodeName, Version: s.config.Version, TakenAt: s.config.Clock().UTC().Truncate(time.Second),
		Index: state.Index, Level: counters.Level(), HighestToken: counters.Token,
		Holds: size.Holds, Sessions: size.Sessions, Users: len(slices.Collect(access.Of(state.View).All())),
	}
	x.w.Header().Set("Content-Type", api.ContentBackup)
	x.begin(http.StatusOK, state.Index)
	if backup.Write(longAnswer{x}, info, state.Write) != nil {
		panic(http.ErrAbortHandler)
	}
}

// longAnswer gives the client writeTimeout for each part of an answer, and not for all.
type longAnswer struct{ x *exchange }

func (a longAnswer) Write(part []byte) (int, error) {
	a.x.limitWrite(writeTimeout)
	return a.x.w.Write(part)
}

// administer returns the result of an admin's command. Otherwise it refuses the request and returns nil.
func (s *Server) administer(x *exchange, r *request, op gate.Op) *gate.Result {
	if r.problem != nil {
		x.refuse(r.problem)
		return nil
	}
	cmd := &gate.Command{Caller: x.who.Caller, Op: op}
	switch reply, err := s.node.Do(x.r.Context(), cmd); {
	case err != nil:
		x.refuse(operation.NodeProblem(err, cmd))
	case reply.Result.Code != gate.Done:
		x.refuse(problem.Forbidden(x.who.User, access.Admin, gate.Name{}))
	default:
		_ = s.node.CatchUp(x.r.Context()) // so that the next status here shows the change; it is made anyway
		return reply.Result
	}
	return nil
}

func (s *Server) noteBackup(x *exchange, r *request) {
	if r.readOptional(new(struct{})); s.administer(x, r, &gate.NoteBackup{}) != nil {
		x.done("the backup is recorded")
	}
}

func (s *Server) thaw(x *exchange, r *request) {
	var b api.Thaw
	r.readOptional(&b)
	result := s.administer(x, r, &gate.Thaw{Now: b.Now})
	if result == nil {
		return
	}
	s.config.Logger.Info("thawed", "by", problem.UserName(x.who.User), "sessions", result.Count, "wait", result.Wait)
	if result.Wait > 0 {
		x.done("the sessions from before have ended; grants begin within %v, the longest TTL", result.Wait)
	} else {
		x.done("the cluster grants locks")
	}
}

func (s *Server) finishUpgrade(x *exchange, r *request) {
	r.readOptional(new(struct{}))
	status := s.node.Status(x.r.Context())
	level := uint32(gate.MaxLevel)
	for _, m := range status.Members {
		level = max(level, m.MaxLevel)
	}
	for _, m := range status.Members {
		if name := memberid.Display(m.ID); !m.Healthy {
			r.refuse(api.NewProblem(api.CodeUpgradeRefused, name+" does not answer, and may run an older build; start or replace it first"))
		} else if m.MaxLevel < level {
			r.refuse(api.NewProblem(api.CodeUpgradeRefused, fmt.Sprintf("%s runs %s, which does not know level %d; upgrade it first", name, m.Version, level)))
		}
	}
	if s.administer(x, r, &gate.RaiseLevel{Level: level}) == nil {
		return
	}
	// Each node refuses new commands by its own level, so wait for the followers.
	ctx, cancel := context.WithTimeout(x.r.Context(), readyTimeout)
	defer cancel()
	for ctx.Err() == nil && slices.ContainsFunc(s.node.Status(ctx).Members, func(m cluster.MemberStatus) bool { return m.Level < level }) {
		wait(ctx, transferCheck)
	}
	x.done("the cluster is at level %d, the highest that its nodes know", level)
}

func (s *Server) restart(x *exchange, r *request) {
	if r.readOptional(new(struct{})); s.config.Restart == nil {
		r.refuse(api.NewProblem(api.CodeUpgradeRefused, "a service manager has started this node; have that restart it"))
	}
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	x.done("the node restarts")
	s.config.Restart()
}
