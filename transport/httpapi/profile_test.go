package httpapi_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	"lockd/api"
	"lockd/transport/httpapi"
)

// isProfile fails the test unless the body is a profile with this type of sample.
func (a *answer) isProfile(sample string) {
	a.t.Helper()
	unzipped, err := gzip.NewReader(bytes.NewReader(a.is(200).body))
	if err != nil {
		a.t.Fatal(err)
	}
	if profile, err := io.ReadAll(unzipped); err != nil || !bytes.Contains(profile, []byte(sample)) {
		a.t.Errorf("the profile has no %s: %v", sample, err)
	}
}

func TestABadRequestForAProfileNamesItsField(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for path, want := range map[string]string{
			"disk": "kind", "cpu?seconds=0": "1 to 120", "cpu?seconds=121": "1 to 120", "cpu?seconds=1.5": "integer",
			"heap?seconds=1": "for CPU profiles", "heap?node=n2": "has reached n1",
		} {
			h.get("/v1/profile/" + path).is(400).shows(want)
		}
		h.get("/v1/profile/heap?node=n1").isProfile("inuse_space")
	})
}

// profileLog signals each line that announces a profile.
type profileLog chan struct{}

func (l profileLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "taking a profile") {
		l <- struct{}{}
	}
	return len(line), nil
}

// The runtime's CPU profiler does not work in virtual time.
func TestANodeTakesOneProfileAtATimeAndStopsEarly(t *testing.T) {
	begun := make(profileLog, 8)
	config := httpapi.DefaultConfig()
	config.Node = startNode(t, countingReader(new(atomic.Int32)))
	config.NodeName, config.Hosts = "n1", []string{"example.com"}
	config.Logger = hclog.New(&hclog.LoggerOptions{Output: begun})
	server, err := httpapi.New(config)
	c, checkerErr := checker()
	if err != nil || checkerErr != nil {
		t.Fatal(err, checkerErr)
	}
	defer server.Close()
	h := &harness{t: t, server: server, checker: c}
	h.until("a leader", func() bool { return h.get("/readyz").status == http.StatusOK })
	long := func(ctx context.Context) <-chan *answer {
		came := make(chan *answer, 1)
		go func() { came <- h.call(ctx, http.MethodGet, "/v1/profile/cpu?seconds=120", "") }()
		<-begun
		return came
	}

	ctx, leave := context.WithCancel(t.Context())
	first := long(ctx)
	h.get("/v1/profile/heap").is(429).shows("another profile")
	leave()
	<-first
	h.get("/v1/profile/cpu?seconds=1").isProfile("nanoseconds")
	<-begun
	last := long(t.Context())
	server.Drain()
	(<-last).problem(api.CodeShuttingDown)
}
