package httpapi

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/readmodel"
)

func (r *request) overviewQuery() readmodel.OverviewQuery {
	q := readmodel.OverviewQuery{
		Search: r.nameParam("search"), Prefix: r.nameParam("prefix"), Limit: r.pageSize(),
		Order: cmp.Or(api.Order(r.params.Get("order")), api.ByContention),
	}
	checkWord(r, "order", q.Order, api.ByContention, api.ByAge, api.ByWait, api.AsTree)
	skip, err := strconv.ParseUint(cmp.Or(r.params.Get("skip"), "0"), 10, 31)
	if q.Skip = int(skip); err != nil {
		r.refuseField("skip", "must be the number of names to leave out")
	}
	return q
}

// serveOverview searches and sorts this node's own table, so that it costs the leader nothing and works
// without one. The node makes one overview at a time, and then pauses.
func (s *Server) serveOverview(x *exchange, r *request) {
	q := r.overviewQuery()
	if r.problem != nil {
		x.refuse(r.problem)
		return
	}
	end, ok := s.overviews.begin(x.r.Context(), cmp.Or(x.who.account, x.who.Address))
	if !ok {
		x.refuse(tooManyReads())
		return
	}
	x.send(s.overview(x.who.User, &q, end))
}

func (s *Server) overview(user gate.User, q *readmodel.OverviewQuery, end func()) response {
	began := time.Now()
	defer func() { time.AfterFunc(overviewPauses*time.Since(began), end) }()
	view, index, age, known := s.node.Stale()
	page := readmodel.Overview(view, user, q, s.config.Clock())
	if known {
		page.StalenessMS = new(age.Milliseconds())
	}
	return response{status: http.StatusOK, index: index, body: page}
}

func (s *Server) serveActivity(x *exchange, _ *request) {
	x.send(response{status: http.StatusOK, body: s.config.Activity()})
}
