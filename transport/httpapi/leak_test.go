package httpapi_test

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/metrics"
	"lockd/transport/httpapi"
)

func TestNoRouteShowsAForbiddenTree(t *testing.T) {
	description := readDescription(t)
	for name, rules := range map[string][]string{
		"stranger":  {"read other"},
		"neighbour": {"break site/other", "break site/la", "break key:site/lab"},
	} {
		t.Run(name, func(t *testing.T) {
			seen, _ := searchForMarkers(t, description, rules...)
			// Every user may learn the groups of resources from the metrics (SECURITY.md).
			if slices.Equal(seen["GET /metrics"], []string{"secret-group"}) {
				delete(seen, "GET /metrics")
			}
			for source, markers := range seen {
				t.Errorf("%s shows %s", source, markers)
			}
		})
	}
}

// This is the control of TestNoRouteShowsAForbiddenTree: the same requests reach every marker.
func TestAPermittedReaderSeesEveryMarker(t *testing.T) {
	seen, planted := searchForMarkers(t, readDescription(t), "read *")
	for _, markers := range seen {
		planted = slices.DeleteFunc(planted, func(marker string) bool { return slices.Contains(markers, marker) })
	}
	if len(planted) > 0 {
		t.Errorf("no response shows %s", planted)
	}
	for _, source := range []string{"GET /v1/locks", "stream: GET /v1/locks", "GET /v1/timeline", "GET /v1/events",
		"live events", "GET /metrics"} {
		if seen[source] == nil {
			t.Errorf("%s shows no marker", source)
		}
	}
}

// withGauges is withClosed for a node that serves the metrics of its lock table.
func withGauges(t *testing.T, test func(t *testing.T, h *harness)) {
	withConfig(t, func(c *httpapi.Config) {
		c.Membership = neighbours{}
		c.Registry.MustRegister(&metrics.Gauges{Node: c.Node.(*cluster.Node), Clock: time.Now, CertificateExpiry: time.Now})
	}, func(t *testing.T, h *harness) {
		h.post("/v1/access/close", "").is(200)
		test(t, h)
	})
}

// searchForMarkers lets a user with the rules call every route. seen has the markers by their source.
func searchForMarkers(t *testing.T, d *apiDescription, rules ...string) (seen map[string][]string, planted []string) {
	seen = make(map[string][]string)
	withGauges(t, func(t *testing.T, h *harness) {
		user := h.user("user", rules...)
		s := &markerSearch{harness: user, stream: user.serve().openStream(), seen: seen}
		defer s.stream.conn.CloseNow()
		watching, stopWatching := context.WithCancel(t.Context())
		defer stopWatching()
		events := make(chan *answer, 1)
		go func() { events <- user.call(watching, http.MethodGet, "/v1/events", "") }()
		synctest.Wait()

		tree := plantSecrets(h)
		for _, route := range readsFirst(h.server.Routes()) {
			s.tryRoute(route, d.probes(t, route, tree.samples()))
		}
		tree.takeAway()
		time.Sleep(time.Second)
		s.overStream("notices", probe{method: http.MethodGet, path: "/v1/access"})
		stopWatching()
		s.note("live events", probe{}, string((<-events).is(200).body))
		planted = tree.markers
	})
	return seen, planted
}

// readsFirst puts the routes that may change the lock table last.
func readsFirst(routes []string) []string {
	var reads, others []string
	for _, route := range routes {
		if strings.HasPrefix(route, "GET ") {
			reads = append(reads, route)
		} else {
			others = append(others, route)
		}
	}
	return append(reads, others...)
}

// markerSearch collects the markers that one user gets to see.
type markerSearch struct {
	*harness
	stream *streamClient
	lastID uint64
	seen   map[string][]string
}

func (s *markerSearch) tryRoute(route string, probes []probe) {
	isReached := false
	for _, p := range probes {
		status := s.untilServed(route, func() int { return s.overHTTP(route, p) })
		if status == http.StatusBadRequest {
			continue
		}
		isReached = true
		if s.server.StreamsCarry(route) {
			s.untilServed(route, func() int { return s.overStream(route, p) })
		}
	}
	if !isReached {
		s.t.Errorf("%s refuses all requests as malformed, such as %v; add valid values to secrets.samples", route, probes[0])
	}
}

// untilServed repeats a request that a rate limit has held up, and returns its status.
func (s *markerSearch) untilServed(route string, send func() int) (status int) {
	s.until("response to "+route, func() bool {
		status = send()
		return status != 0 && status != http.StatusTooManyRequests && status != http.StatusServiceUnavailable
	})
	return status
}

// overHTTP does not check the exchange against openapi.yaml, which is too slow for thousands.
func (s *markerSearch) overHTTP(route string, p probe) (status int) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 500*time.Millisecond) // for responses that go on
	defer cancel()
	request := httptest.NewRequestWithContext(ctx, p.method, p.path, strings.NewReader(p.body))
	request.Header = s.header()
	request.Header.Set("Content-Type", api.ContentJSON)
	for field := range slices.Chunk(p.header, 2) {
		request.Header.Set(field[0], field[1])
	}
	response := httptest.NewRecorder()
	wasCut := s.aborts(response, request)
	s.note(route, p, fmt.Sprint(response.Header(), response.Body))
	if wasCut {
		return 0
	}
	return response.Code
}

// overStream also searches the notices that precede the response.
func (s *markerSearch) overStream(route string, p probe) (status int) {
	s.lastID++
	s.stream.send(fmt.Sprintf(`[{"id":%d,"method":%q,"path":%q,"body":%s}]`, s.lastID, p.method, p.path,
		cmp.Or(p.body, "{}")))
	for {
		m := s.stream.next()
		if m.ID == s.lastID {
			s.note("stream: "+route, p, string(m.Body))
			return m.Status
		}
		notice, _ := api.Marshal(m)
		s.note("stream: notices", probe{}, string(notice))
	}
}

// note records the markers in a response, except those that the request contained.
func (s *markerSearch) note(source string, request probe, response string) {
	sent := markerPattern.FindAllString(request.path+" "+request.body, -1)
	for _, marker := range markerPattern.FindAllString(response, -1) {
		if !slices.Contains(sent, marker) && !slices.Contains(s.seen[source], marker) {
			s.seen[source] = append(s.seen[source], marker)
		}
	}
}
