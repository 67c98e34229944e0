package clients

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"lockd/test/real"
)

const balancerHost = "balancer.locks.test"

// useBalancer gives the next programs only a balancer, which terminates TLS with the nodes' certificate. It passes
// the requests that passes accepts, and responds with status to the others. Its name has deadIPs before its own.
func (x *namedCluster) useBalancer(status int, passes func(*http.Request) bool, deadIPs ...string) {
	leader := x.Leader()
	var certificate tls.Certificate
	for _, arg := range leader.Args {
		if file, found := strings.CutPrefix(arg, "--tls-cert="); found {
			var err error
			certificate, err = tls.LoadX509KeyPair(file, file)
			x.must(err)
		}
	}
	transport := new(http.Transport)
	real.Authenticate(transport) // only for its CA
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: hostOf(leader)})
	node.Transport = transport
	balancer := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !passes(r) {
			w.WriteHeader(status)
			return
		}
		r.Host = hostOf(leader)
		node.ServeHTTP(w, r)
	}))
	balancer.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	balancer.StartTLS()
	x.Cleanup(balancer.Close)

	ip := x.newIP()
	listener, err := net.Listen("tcp", ip+":7410")
	x.must(err)
	real.NewProxy(x.T, listener, balancer.Listener.Addr().String())
	x.zone.addresses.Clear()
	x.zone.addresses.Store(balancerHost, strings.Join(append(deadIPs, ip), " "))
	x.env = append(x.env, "LOCKD_ADDR=https://"+balancerHost+":7410")
	x.shortenJavaCache()
}

func hasToken(r *http.Request) bool { return r.Header.Get("Authorization") != "" }

func lockAndRelease(consoles []namedProgram) {
	for _, p := range consoles {
		p.do(step{Do: "lock", Names: []any{p.name}}).do(step{Do: "release"})
		p.expect("held .*")
		p.expect("released")
	}
}

// The balancer passes requests with any other Host header to another service.
func keepsTokenFromOtherServices(x *namedCluster) {
	x.useBalancer(http.StatusNotFound, func(r *http.Request) bool {
		isForLockd := strings.HasPrefix(r.Host, balancerHost)
		if !isForLockd && hasToken(r) {
			x.Errorf("the other service has got the API token from %s", r.UserAgent())
		}
		return isForLockd
	})
	x.zone.delay = 700 * time.Millisecond
	consoles := x.consoles()
	for range 3 {
		for _, p := range consoles {
			p.do(step{Do: "lock", Names: []any{p.name}, Options: options{"wait": 0}}).do(step{Do: "release"})
			p.expect("held .*")
			p.expect("released")
		}
		x.idle(cacheTime)
	}
}

func usesSecondAddressOfGuardedBalancer(x *namedCluster) {
	dead := x.newIP()
	x.useBalancer(http.StatusUnauthorized, hasToken, dead)
	both, _ := x.zone.addresses.Load(balancerHost)
	for _, p := range x.consoles() {
		if p.name != "Java" { // the others shuffle new addresses, so they must learn the dead one first
			x.zone.addresses.Store(balancerHost, dead)
		}
		p.do(step{Do: "lock", Names: []any{p.name}}).do(step{Do: "release"})
		x.Await(patience, p.name+" has asked", func() bool { return p.dns.hasServed(balancerHost) })
		x.zone.addresses.Store(balancerHost, both)
		p.expect("held .*")
		p.expect("released")
	}
}

func remembersBalancerThatPassesOnlyAPI(x *namedCluster) {
	x.useBalancer(http.StatusNotFound, func(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/v1/") })
	consoles := x.consoles()
	lockAndRelease(consoles)
	x.breakDNS(dnsNXDomain)
	lockAndRelease(consoles)
}
