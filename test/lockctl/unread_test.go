package lockctl

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"lockd/test/real"
)

func TestAPlainReleaseRecordsNoSuccessIfItCannotReadTheHolds(t *testing.T) {
	cluster := real.Start(t, binaries, 1)
	node, err := url.Parse(cluster.URLs())
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v1/runs") {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusForbidden)
			_, _ = w.Write([]byte(`{"code":"forbidden","status":403,"detail":"no reads"}`))
			return
		}
		httputil.NewSingleHostReverseProxy(node).ServeHTTP(w, r)
	}))
	defer proxy.Close()
	runSteps(t, cluster, shellCheck(`
		lockctl resource set job >log; lockctl lock acquire job --run-id r --ttl 5m >log
		lockctl lock release job --run-id r --addr `+proxy.URL+` >log; echo $?
		lockctl resource list -o json | grep -c succeeded_at
		lockctl run -n job -- true; echo $?`, "0\n0\n0"))
}
