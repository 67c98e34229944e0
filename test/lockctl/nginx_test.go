package lockctl

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"lockd/internal/joblease"
	"lockd/test/real"
)

// nginxMain stands in for nginx.conf. Its nginx is one process, which writes only to its own directory.
const nginxMain = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
	scgi_temp_path scgi; uwsgi_temp_path uwsgi;
	include lockd.conf;
}
`

// testNginx is the recipe nginx.md.
func testNginx(t *testing.T, page string) {
	cluster := real.NewClosed(t, binaries, 3, "--proxy=127.0.0.1")
	cluster.ServeTLS()
	cluster.StartAll()
	routes := make(map[*real.Node]*real.Proxy)
	for _, n := range cluster.Nodes {
		routes[n] = real.StartProxy(t, strings.TrimPrefix(n.URL, "https://"))
	}
	config := readBlocks(t, page)[0].Text
	checkTimeout(t, config, "proxy_read_timeout")
	b := startNginx(t, routes, config)
	b.checkClientAddress()
	b.checkStream()
	b.checkFailedNodesAreTriedAgain(routes)

	// nginx gives the jobs' connections to the nodes in turn.
	jobs := make(map[string]func() error)
	for i := range 6 {
		ref := fmt.Sprint("job", i)
		jobs[ref] = b.hold(ref)
	}
	follower := cluster.Followers()[0]
	routes[follower].LosePackets(true)
	routes[follower].Drop()
	follower.Kill()
	b.readFor(joblease.DefaultTTL, "/v1/locks/job0")
	for ref, finish := range jobs {
		if err := finish(); err != nil {
			t.Errorf("lockctl run %s: %v\n%s", ref, err, b.read(ref+".log"))
		}
	}
	if !strings.Contains(b.read("balancer.log"), "timed out") {
		t.Error("nginx has not tried the silent node")
	}
}

// startNginx has nginx reach each node through its route.
func startNginx(t *testing.T, routes map[*real.Node]*real.Proxy, config string) *balancer {
	b, address := newBalancer(t)
	// The certificate of ServeTLS has the name "locks".
	local := []string{"/etc/nginx", b.dir, "listen 7410", "listen " + address, "lockd.example.com", "locks"}
	for n, route := range routes {
		local = append(local, n.Name+".example.com:7410", route.Addr())
	}
	config = strings.NewReplacer(local...).Replace(config)
	for _, line := range regexp.MustCompile(`(?m)^ *(server [^{]|listen ).*`).FindAllString(config, -1) {
		if !strings.Contains(line, " 127.0.0.1:") {
			t.Fatalf("the test has no local address for %q", line)
		}
	}
	b.write("lockd.conf", config)
	b.write("nginx.conf", nginxMain)
	b.start("nginx", "-e", "stderr", "-p", b.dir, "-c", "nginx.conf")
	return b
}

// checkFailedNodesAreTriedAgain lets each node fail once, as in a rolling restart.
func (b *balancer) checkFailedNodesAreTriedAgain(routes map[*real.Node]*real.Proxy) {
	for _, route := range routes {
		route.Refuse(true)
	}
	b.want(http.StatusBadGateway, "/livez", "")
	for _, route := range routes {
		route.Refuse(false)
	}
	b.want(http.StatusOK, "/livez", "")
}

// readFor repeats a request for the time d. A request may fail, as during an election, but must not hang.
func (b *balancer) readFor(d time.Duration, path string) {
	for start := time.Now(); time.Since(start) < d; real.Pause(b.t.Context(), 100*time.Millisecond) {
		if status, response := b.call(path, ""); status == 0 {
			b.t.Fatalf("no response: %s", response)
		}
	}
}
