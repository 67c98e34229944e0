package httpapi

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"lockd/api"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
)

// metrics are the server's metrics. Clients cannot choose the value of any label, so that
// the number of series has a limit.
type metrics struct {
	requests     *prometheus.CounterVec
	seconds      *prometheus.HistogramVec
	waiting      prometheus.Gauge
	eventStreams prometheus.Gauge
	streams      prometheus.Gauge
	dropped      prometheus.Counter
	// refusals counts the answers with a problem, by its code.
	refusals *prometheus.CounterVec
	handler  http.Handler
}

func newMetrics(registry *prometheus.Registry) (*metrics, error) {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockd_http_requests_total",
			Help: "Requests answered, by route and status. The status is none if the client left first. " +
				"Worry if 429 or 5xx persist.",
		}, []string{"route", "status"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "lockd_http_request_seconds",
			Help:    "Time from a request's header to its answer, waits included, by route.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 60},
		}, []string{"route"}),
		waiting: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "lockd_http_waiting", Help: "Clients that wait for a queued request on this node.",
		}),
		eventStreams: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "lockd_http_event_streams", Help: "Open event streams on this node.",
		}),
		streams: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "lockd_http_streams", Help: "Open streams of requests (WebSocket) on this node.",
		}),
		dropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "lockd_http_event_streams_dropped_total",
			Help: "Event streams that ended because the reader was too slow. Worry if it grows: " +
				"a watcher misses events.",
		}),
		refusals: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "lockd_refusals_total",
			Help: "Requests that this node refused, by the code of the problem. Worry about overloaded, " +
				"internal and deadlock; occupied is normal.",
		}, []string{"code"}),
		handler: promhttp.HandlerFor(admission.OneAtATime(registry), promhttp.HandlerOpts{}),
	}
	// Prometheus does not see the first increase of a series that was not there before.
	for _, code := range []api.Code{api.CodeOverloaded, api.CodeInternal} {
		m.refusals.WithLabelValues(string(code))
	}
	for _, c := range []prometheus.Collector{
		m.requests, m.seconds, m.waiting, m.eventStreams, m.streams, m.dropped, m.refusals,
	} {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// count counts one request. The route "" stands for unknown paths. A status of zero means that the
// client left before its response.
func (m *metrics) count(route string, status int, took time.Duration) {
	route, label := cmp.Or(route, "none"), "none"
	if status != 0 {
		label = strconv.Itoa(status)
	}
	m.requests.WithLabelValues(route, label).Inc()
	m.seconds.WithLabelValues(route).Observe(took.Seconds())
}

// countRefusal counts an answer if it is a problem.
func (m *metrics) countRefusal(a operation.Response) {
	if p, refused := a.Body.(*api.Problem); refused {
		m.refusals.WithLabelValues(string(p.Code)).Inc()
	}
}
