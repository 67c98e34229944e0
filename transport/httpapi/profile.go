package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"runtime"
	"runtime/pprof"
	"strconv"
	"time"

	"lockd/api"
	"lockd/transport/httpapi/internal/problem"
)

// profileHandler serves profiles of this process, in the format of pprof.
type profileHandler struct{ *Server }

func (h *profileHandler) serveProfile(x *exchange, r *request) *api.Problem {
	kind, duration := r.readProfile(h.config.NodeName)
	if r.problem != nil {
		return r.problem
	}
	permit, p := h.limits.Profiles.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		return p
	}
	defer permit.Release()
	h.config.Logger.Info("taking a profile", "kind", kind, "by", problem.UserName(x.who.User))
	x.limitWrite(duration + writeTimeout)
	// The buffer keeps a slow client from blocking the runtime's profiler.
	var profile bytes.Buffer
	if kind == api.ProfileCPU {
		p = h.profileCPU(x.r.Context(), &profile, duration)
	} else {
		p = profileHeap(&profile)
	}
	if p != nil {
		return p
	}
	return x.write(http.StatusOK, 0, api.ContentProfile, profile.Bytes())
}

// readProfile returns a duration of zero for a heap profile. self is the name of this node.
func (r *request) readProfile(self string) (api.ProfileKind, time.Duration) {
	if node := r.params.Get("node"); r.params.Has("node") && node != self {
		r.refuseField("node", fmt.Sprintf(
			"is %.40q, but the request has reached %s; send it to that node, not to a load balancer", node, self))
	}
	kind := api.ProfileKind(r.arg)
	checkWord(r, "kind", kind, api.ProfileCPU, api.ProfileHeap)
	switch {
	case kind != api.ProfileCPU && r.params.Has("seconds"):
		r.refuseField("seconds", "is for CPU profiles; leave it out")
	case r.params.Has("seconds"):
		most := int(api.MaxProfileTime / time.Second)
		seconds, err := strconv.Atoi(r.params.Get("seconds"))
		if err != nil || seconds < 1 || seconds > most {
			r.refuseField("seconds", fmt.Sprintf("must be an integer from 1 to %d", most))
		}
		return kind, time.Duration(seconds) * time.Second
	case kind == api.ProfileCPU:
		return kind, api.DefaultProfileTime
	}
	return kind, 0
}

// profileCPU gives up when the client is gone or the node shuts down.
func (h *profileHandler) profileCPU(ctx context.Context, to *bytes.Buffer, duration time.Duration) *api.Problem {
	if err := pprof.StartCPUProfile(to); err != nil { // another part of the process is profiling
		return api.NewProblem(api.CodeOverloaded, err.Error()+"; try again later")
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(duration):
		return nil
	case <-ctx.Done(): // send drops the problem
	case <-h.draining.Done():
	}
	return api.NewProblem(api.CodeShuttingDown, "the node is stopping, and has given up the profile")
}

func profileHeap(to *bytes.Buffer) *api.Problem {
	runtime.GC() // the profile shows the heap as of the last collection
	if err := pprof.WriteHeapProfile(to); err != nil {
		return api.NewProblem(api.CodeInternal, "cannot write the heap profile: "+err.Error())
	}
	return nil
}
