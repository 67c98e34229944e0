package httpapi

import (
	"cmp"
	"context"
	"hash/maphash"
	"time"

	"lockd/api"
)

// listLimiter limits the lists that a node reads at the same time. The clients of one account
// can have only a share of them, so that others can still look when one client asks for many.
type listLimiter struct {
	all chan struct{}
	// shares has one semaphore for all accounts with the same hash.
	shares [listShares]chan struct{}
	seed   maphash.Seed
	wait   time.Duration
}

// newListLimiter returns a limiter for that many lists in all and for each client.
func newListLimiter(all, each int, wait time.Duration) *listLimiter {
	l := &listLimiter{all: make(chan struct{}, all), seed: maphash.MakeSeed(), wait: wait}
	for i := range l.shares {
		l.shares[i] = make(chan struct{}, each)
	}
	return l
}

// asReport limits how often a client is served by a handler that describes the node or the cluster.
// Each call costs about as much as fifty commands, and monitoring needs only a few each second.
func (s *Server) asReport(serve func(*exchange, *request)) func(*exchange, *request) {
	return func(x *exchange, r *request) {
		end, ok := s.reports.begin(x.r.Context(), cmp.Or(x.who.account, x.who.Address))
		if !ok {
			x.refuse(tooManyLists())
			return
		}
		defer time.AfterFunc(reportPause, end)
		serve(x, r)
	}
}

func tooManyLists() *api.Problem {
	return api.NewProblem(api.CodeOverloaded, "too many lists are being read; try again after the time in Retry-After")
}

// begin waits until a client may read a list. begin returns false if that
// takes longer than l.wait, or if ctx ends. Otherwise the caller must call end.
func (l *listLimiter) begin(ctx context.Context, client string) (end func(), ok bool) {
	ctx, cancel := context.WithTimeout(ctx, l.wait)
	defer cancel()
	share := l.shares[maphash.String(l.seed, client)%listShares]
	select {
	case share <- struct{}{}:
	case <-ctx.Done():
		return nil, false
	}
	select {
	case l.all <- struct{}{}:
		return func() { <-l.all; <-share }, true
	case <-ctx.Done():
		<-share
		return nil, false
	}
}
