package httpapi_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v4"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi"
)

func TestTheStatusDescribesTheCluster(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.post("/v1/keys/acquire", `{"key":"k","persistent":true,"run_id":"r"}`).is(200)
		var status api.Status
		h.get("/v1/status").is(200).read(&status)
		known := h.node.Status(t.Context())
		if status.Node != "n1" || status.Role != "leader" || status.Term == 0 || status.Leader == nil || *status.Leader != (api.LeaderRef{ID: "n1", ClientURL: "http://n1.test"}) ||
			status.AppliedIndex != known.AppliedIndex || status.CommitIndex != known.CommitIndex || status.StateHash != (api.StateHash{Index: known.HashIndex, Hash: fmt.Sprintf("%016x", known.Hash)}) {
			t.Errorf("%+v", status)
		}
		offset := status.Members[0].ClockOffsetMS
		if offset == nil || *offset != 0 || time.Since(status.Time) > time.Second || time.Since(status.ClusterTime) > time.Second {
			t.Errorf("the clock says %v, with the offset %v", status.Time, offset)
		}
		if len(status.Members) != 1 || status.Members[0] != (api.Member{
			ID: "n1", MemberID: memberID, ClientURL: "http://n1.test", Suffrage: "voter", State: "voter", Healthy: true, Role: "leader", Term: status.Term, Version: status.Version,
			MaxLevel: gate.MaxLevel, TimingMultiplier: 1, ClockOffsetMS: offset,
		}) {
			t.Errorf("%+v", status.Members)
		}
	})
}

// ailingNode is a node whose health the test sets.
type ailingNode struct {
	*cluster.Node
	hung, notReady error
}

var _, _ httpapi.HealthReporter = (*cluster.Node)(nil), (*ailingNode)(nil)

func (n *ailingNode) Hung() error  { return n.hung }
func (n *ailingNode) Ready() error { return n.notReady }

func (n *ailingNode) Status(ctx context.Context) cluster.Status {
	s := n.Node.Status(ctx)
	m := &s.Members[0]
	m.Sync, m.Stalled, m.RoundTrip = 350250*time.Microsecond, 12*time.Second, 80*time.Microsecond
	if n.notReady != nil {
		m.NotReady = n.notReady.Error()
	}
	return s
}

func withAilingNode(t *testing.T, test func(t *testing.T, h *harness, n *ailingNode)) {
	n := new(ailingNode)
	wrap := func(node *cluster.Node) httpapi.Node {
		n.Node = node
		return n
	}
	withWrappedNode(t, wrap, func(t *testing.T, h *harness) { test(t, h, n) })
}

func TestTheStatusHasTheFiguresOfDisksAndLinks(t *testing.T) {
	withAilingNode(t, func(t *testing.T, h *harness, n *ailingNode) {
		n.notReady = errors.New("it lacks 9000 log entries")
		var status api.Status
		h.get("/v1/status").is(200).read(&status)
		m := status.Members[0]
		if m.FsyncMS != 350.25 || m.StalledMS != 12_000 || m.RoundTripMS != 0.08 {
			t.Errorf("the figures: %+v", m)
		}
		if m.NotReady != n.notReady.Error() || !m.Healthy || m.IsReady() {
			t.Errorf("a member that answers and is not ready: %+v", m)
		}
	})
}

func TestANodeThatCannotAcknowledgeIsNotReadyButLivesAndKeepsSessions(t *testing.T) {
	withAilingNode(t, func(t *testing.T, h *harness, n *ailingNode) {
		session := h.open("1m")
		n.notReady = errors.New("its disk has not finished a write for 12s")
		if p := h.get("/readyz").problem(api.CodeNoLeader); !strings.Contains(p.Detail, n.notReady.Error()) {
			t.Errorf("the reason is missing: %s", p.Detail)
		}
		h.get("/livez").is(200)
		h.get("/leader").is(200)
		h.post("/v1/sessions/"+session+"/keepalive", "").is(200)
		n.notReady = nil
		h.get("/readyz").is(200)
	})
}

func TestANodeThatHangsAsksForARestart(t *testing.T) {
	withAilingNode(t, func(t *testing.T, h *harness, n *ailingNode) {
		h.get("/livez").is(200)
		n.hung = errors.New("raft's main loop does not answer")
		if p := h.get("/livez").problem(api.CodeInternal); !strings.Contains(p.Detail, "restart it: "+n.hung.Error()) {
			t.Errorf("the remedy or the reason is missing: %s", p.Detail)
		}
	})
}

func TestTheLeaderIsNamedAndKnowsItself(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for _, path := range []string{"/v1/leader", "/leader"} {
			var leader api.Leader
			if h.get(path).is(200).read(&leader); leader.ID != "n1" || leader.ClientURL != "http://n1.test" || leader.Term == 0 {
				t.Errorf("%s: %+v", path, leader)
			}
		}
		h.post("/v1/leader/transfer", "").problem(api.CodeNoLeader)
		h.post("/v1/leader/transfer", `{"to":"n1"}`).is(200)
		h.post("/v1/leader/transfer", `{"to":"`+memberID+`"}`).is(200)
		h.post("/v1/leader/transfer", `{"to":"n2"}`).problem(api.CodeInvalidRequest)
	})
}

// slowNode takes long to find out its status.
type slowNode struct{ *cluster.Node }

func (n slowNode) Status(ctx context.Context) cluster.Status {
	<-ctx.Done()
	return n.Node.Status(ctx)
}

func TestOneClientCannotAskForTheStatusWithoutAnEnd(t *testing.T) {
	withWrappedNode(t, func(n *cluster.Node) httpapi.Node { return slowNode{n} }, func(t *testing.T, h *harness) {
		var all sync.WaitGroup
		var refused atomic.Int32
		for range 100 {
			all.Go(func() {
				if h.get("/v1/status").status == http.StatusTooManyRequests {
					refused.Add(1)
				}
			})
		}
		all.Wait()
		if got := refused.Load(); got != 100-32 {
			t.Errorf("%d of 100 requests at the same time are refused", got)
		}
	})
}

// slowMetric counts how many read it at the same time.
type slowMetric struct{ reading, most *atomic.Int32 }

func (slowMetric) Describe(chan<- *prometheus.Desc) {}

func (m slowMetric) Collect(chan<- prometheus.Metric) {
	m.most.Store(max(m.most.Load(), m.reading.Add(1)))
	time.Sleep(time.Millisecond)
	m.reading.Add(-1)
}

func TestMetricsAreReadOneAtATime(t *testing.T) {
	slow := slowMetric{new(atomic.Int32), new(atomic.Int32)}
	withConfig(t, func(c *httpapi.Config) { c.Registry.MustRegister(slow) }, func(t *testing.T, h *harness) {
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() { h.get("/metrics").is(200) })
		}
		all.Wait()
		if most := slow.most.Load(); most != 1 {
			t.Errorf("%d requests read the metrics at the same time", most)
		}
	})
}

func TestMetricsCountByRouteAndStatus(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		h.open("1m")
		h.post("/v1/keys/acquire", `{"key":"k","persistent":true,"run_id":"r"}`).is(200)
		h.post("/v1/keys/acquire", `{"key":"k","persistent":true,"run_id":"s"}`).is(409)
		h.get("/v1/keys/one").is(200)
		h.get("/v1/keys/two").is(200)
		h.get("/nowhere").is(404)
		metrics := string(h.get("/metrics").is(200).body)
		for _, line := range []string{
			`lockd_http_requests_total{route="POST /v1/keys/acquire",status="200"} 1`,
			`lockd_http_requests_total{route="POST /v1/keys/acquire",status="409"} 1`,
			`lockd_http_requests_total{route="GET /v1/keys/{key...}",status="200"} 2`,
			`lockd_http_requests_total{route="none",status="404"} 1`,
			`lockd_http_request_seconds_count{route="POST /v1/keys/acquire"} 2`,
			`lockd_refusals_total{code="occupied"} 1`,
		} {
			if !strings.Contains(metrics, line+"\n") {
				t.Errorf("no line %s in\n%s", line, metrics)
			}
		}
	})
}

func TestTheServedDescriptionHasEveryRouteAndNoOther(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		got := h.get("/v1/openapi.yaml").is(200)
		if !bytes.Equal(got.body, api.OpenAPI()) || got.header.Get("Content-Type") != "application/yaml" {
			t.Errorf("%v", got.header)
		}
		var described struct {
			Paths map[string]map[string]any `yaml:"paths"`
		}
		if err := yaml.Unmarshal(got.body, &described); err != nil {
			t.Fatal(err)
		}
		lines := make(map[string]bool)
		for path, operations := range described.Paths {
			for method := range operations {
				lines[strings.ToUpper(method)+" "+path] = true
			}
		}
		for _, line := range h.server.Routes() {
			line = strings.Replace(line, "...}", "}", 1)
			if !lines[line] {
				t.Errorf("%s is not described", line)
			}
			delete(lines, line)
		}
		for line := range lines {
			t.Errorf("%s is described and not served", line)
		}
	})
}

// A generated client can repeat a parameter only if it is described as an array.
func TestExactlyTheQueryParametersThatMayRepeatAreArrays(t *testing.T) {
	d := readDescription(t)
	withNode(t, func(t *testing.T, h *harness) {
		for _, route := range h.server.Routes() {
			method, path, _ := strings.Cut(strings.ReplaceAll(route, "...", ""), " ")
			for _, p := range d.inputs(t, method, path) {
				if p.In != "query" {
					continue
				}
				// The value is invalid, so that no stream of events begins.
				got := h.call(t.Context(), method, fmt.Sprintf("%s?%s=%%00&%[2]s=%%00", path, p.Name), "").is(400)
				mayRepeat := !bytes.Contains(got.body, []byte("appears twice"))
				if schema := follow(p.Schema, p.Schema.Ref, d.Components.Schemas); mayRepeat != (schema.Type == "array") {
					t.Errorf("%s: %s has the type %v, and sending it twice gives %s", route, p.Name, schema.Type, got.body)
				}
			}
		}
	})
}
