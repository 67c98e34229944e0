package httpapi

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

func (r *request) overviewQuery() readmodel.OverviewQuery {
	q := readmodel.OverviewQuery{
		Search: r.nameParam("search"), Prefix: r.nameParam("prefix"), Limit: r.pageSize(),
		Order: cmp.Or(api.Order(r.params.Get("order")), api.ByContention), Pools: r.params.Get("pools") == "true",
	}
	checkWord(r, "pools", r.params.Get("pools"), "true", "false")
	checkWord(r, "order", q.Order, api.ByContention, api.ByAge, api.ByWait, api.AsTree)
	skip, err := strconv.ParseUint(cmp.Or(r.params.Get("skip"), "0"), 10, 31)
	if q.Skip = int(skip); err != nil {
		r.refuseField("skip", "must be the number of names to leave out")
	}
	return q
}

// serveOverview serves the table of the web page. It searches and sorts this node's own table, so that it
// costs the leader nothing and works without one.
func (s *Server) serveOverview(x *exchange, r *request) *api.Problem {
	q := r.overviewQuery()
	if r.problem != nil {
		return r.problem
	}
	permit, p := s.limits.Overviews.Acquire(x.r.Context(), &x.who, 1)
	if p != nil {
		return p
	}
	return x.send(s.overview(x.who.User, &q, permit))
}

func (s *Server) overview(user gate.User, q *readmodel.OverviewQuery, permit admission.Permit) operation.Response {
	began := time.Now()
	defer func() { permit.ReleaseOverview(time.Since(began)) }()
	view, index, age, known := s.config.Node.Stale()
	page := readmodel.Overview(view, user, q, s.config.Clock())
	if known {
		page.StalenessMS = new(age.Milliseconds())
	}
	return operation.Response{Status: http.StatusOK, Index: index, Body: page}
}

// serveActivity serves the charts of the web page.
func (s *Server) serveActivity(x *exchange, _ *request) *api.Problem {
	return x.ok(s.config.Activity())
}
