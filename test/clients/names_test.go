package clients

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/test/real"
)

// The programs use their real resolvers. Scenarios that depend on the speed of the machine are long.
func TestNamesNeverCostALock(t *testing.T) {
	t.Parallel()
	for _, s := range []struct {
		name   string
		isLong bool
		run    func(*namedCluster)
	}{
		{"silent name servers", true, survivesSilentNameServers},
		{"failover to learned names in silence", false, failsOverToLearnedNames},
		{"failover with SERVFAIL", true, failsOverWith(dnsServFail)},
		{"failover with NXDOMAIN", true, failsOverWith(dnsNXDomain)},
		{"dead first name server", false, survivesDeadFirstNameServer},
		{"one lost packet", false, survivesLostPacket},
		{"slow name server", true, survivesSlowNameServer},
		{"nodes restart at new addresses", true, followsRestartedNodes},
		{"nodes move while the client is idle", true, findsMovedNodesAtOnce},
		{"name of a proxy", true, remembersProxy},
		{"slow name server and a silent proxy", true, bypassesSilentProxy},
		{"wrong name at the last known address", false, checksNameAtLastAddress},
		{"slow name server and a balancer that routes by name", true, keepsTokenFromOtherServices},
		{"second address of a balancer that demands a token", false, usesSecondAddressOfGuardedBalancer},
		{"NXDOMAIN and a balancer that passes only the API", true, remembersBalancerThatPassesOnlyAPI},
		{"prompt exit", true, exitsWithoutNameServers},
	} {
		if real.Long() || !s.isLong {
			t.Run(s.name, func(t *testing.T) {
				inOwnNetwork(t, func() { s.run(newNamedCluster(t)) })
			})
		}
	}
}

// cacheTime outlasts the results that clients reuse, given shortenJavaCache.
const cacheTime = 1500 * time.Millisecond

// shortenJavaCache has the next JVMs cache addresses for 1 s instead of 30 s.
func (x *namedCluster) shortenJavaCache() {
	x.env = append(x.env, "JDK_JAVA_OPTIONS=-Dsun.net.inetaddr.ttl=1")
}

func (x *namedCluster) breakDNS(response int32) {
	x.zone.response.Store(response)
	x.idle(cacheTime)
}

// killAndDisconnect kills a node, and makes the clients of the other nodes connect again, too.
func (x *namedCluster) killAndDisconnect(n *real.Node) {
	n.Kill()
	for _, front := range x.fronts {
		front.Disconnect()
	}
	x.idle(real.ByLength(x.ttl, 0))
}

func survivesSilentNameServers(x *namedCluster) {
	w := x.startWorkload()
	x.breakDNS(dnsSilent)
	x.idle(45 * time.Second)
	w.finish()
}

func failsOverToLearnedNames(x *namedCluster) {
	given := x.Leader()
	x.env = append(x.env, "LOCKD_ADDR="+namedURL(given))
	x.shortenJavaCache()
	w := x.startWorkload()
	w.awaitPrefetch()
	x.breakDNS(dnsSilent)
	x.killAndDisconnect(given)
	w.finish()
}

func failsOverWith(response int32) func(*namedCluster) {
	return func(x *namedCluster) {
		x.shortenJavaCache()
		w := x.startWorkload()
		w.awaitPrefetch()
		x.breakDNS(response)
		x.killAndDisconnect(x.Leader())
		w.finish()
	}
}

func survivesDeadFirstNameServer(x *namedCluster) {
	ip := x.newIP()
	x.startNameServer(ip, new(zone)).zone.response.Store(dnsSilent)
	x.resolvConf = "nameserver " + ip + "\n"
	x.shortenJavaCache()
	w := x.startWorkload()
	x.killAndDisconnect(x.Leader())
	w.finish()
}

// glibc repeats a query after 5 s, which is too late for a call that does not wait.
func survivesLostPacket(x *namedCluster) {
	x.env = append(x.env, "LOCKD_ADDR="+namedURL(x.Leader()))
	for _, p := range x.consoles() {
		if p.name == "Java" { // the JVM would hold a repeat back until the first lookup returns
			continue
		}
		p.dns.losesNext.Store(true)
		p.do(step{Do: "lock", Names: []any{p.name}, Options: options{"wait": 0}})
		p.expect("held .*")
		if p.dns.losesNext.Load() {
			x.Errorf("%s has lost no packet", p.name)
		}
	}
}

func survivesSlowNameServer(x *namedCluster) {
	x.zone.delay = 1500 * time.Millisecond
	w := x.startWorkload()
	x.killAndDisconnect(x.Leader())
	w.finish()
}

func followsRestartedNodes(x *namedCluster) {
	const wait, overrun = 10 * time.Second, 5 * time.Second
	// The JVM's cache forgets the address of the first node before the third one stops.
	const turn = 20 * time.Second
	w := x.startWorkload()
	for _, n := range x.Nodes {
		began := time.Now()
		for _, p := range w.consoles {
			p.do(step{Do: "lock", Lock: "refused", Options: options{"wait": wait.Seconds()}})
		}
		x.await(1, 2*len(w.consoles)+1)
		n.Stop()
		x.giveNewAddress(n)
		x.StartAll()
		for _, p := range w.consoles {
			p.expect("refused occupied.*")
			if took := time.Since(began); took > wait+overrun {
				x.Fatalf("%s has waited for %v, want %v", p.name, took, wait)
			}
		}
		x.idle(turn - time.Since(began))
	}
	w.finish()
}

func findsMovedNodesAtOnce(x *namedCluster) {
	const attempt = 2500 * time.Millisecond // what one former address would cost
	x.shortenJavaCache()
	consoles := x.consoles()
	for moves := range 3 {
		for _, p := range consoles {
			began := time.Now()
			p.do(step{Do: "lock", Names: []any{p.name}}).do(step{Do: "release"})
			p.expect("held .*")
			if took := time.Since(began); moves > 0 && took >= attempt {
				x.Errorf("%s has taken %v for a free lock", p.name, took)
			}
			p.expect("released")
		}
		x.idle(cacheTime) // for the requests in the background
		for _, n := range x.Nodes {
			x.giveNewAddress(n)
		}
		x.idle(cacheTime)
	}
}

// Only the proxy can resolve the names of the nodes.
func remembersProxy(x *namedCluster) {
	var hosts string
	for _, n := range x.Nodes {
		ip, _ := x.zone.addresses.LoadAndDelete(dnsName(n))
		hosts += fmt.Sprintln(ip, dnsName(n))
	}
	dir := x.TempDir()
	x.must(os.WriteFile(filepath.Join(dir, "hosts"), []byte(hosts), 0o644))
	x.must(os.WriteFile(filepath.Join(dir, "conf"), []byte("Listen 127.0.0.1\nPort 3128\nTimeout 60\n"), 0o644))
	const script = `mount --bind "$0/hosts" /etc/hosts && exec tinyproxy -d -c "$0/conf"`
	proxy := exec.CommandContext(x.Context(), "unshare", "--mount", "sh", "-c", script, dir)
	x.must(proxy.Start())
	x.Cleanup(func() { _ = proxy.Wait() }) // the context has killed it
	x.Await(patience, "the proxy listens", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:3128")
		return err == nil && conn.Close() == nil
	})
	x.zone.addresses.Store("proxy.test", "127.0.0.1")
	x.env = append(x.env, "HTTPS_PROXY=http://proxy.test:3128")
	x.shortenJavaCache()
	w := x.startWorkload()
	x.breakDNS(dnsSilent)
	x.killAndDisconnect(x.Leader())
	w.finish()
}

func bypassesSilentProxy(x *namedCluster) {
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	x.must(err)
	x.Cleanup(func() { _ = proxy.Close() })
	x.zone.delay = 700 * time.Millisecond
	x.env = append(x.env, "HTTPS_PROXY=http://"+proxy.Addr().String(), "LOCKD_ADDR="+namedURL(x.Leader()))
	for _, p := range x.consoles() {
		if p.name != "Go" { // it always uses the proxy
			p.do(step{Do: "lock", Names: []any{p.name}, Options: options{"wait": 0}})
			p.expect("held .*")
		}
	}
}

// The certificate is valid for the address, but not for the name.
func checksNameAtLastAddress(x *namedCluster) {
	x.zone.addresses.Store("wrong.test", "127.0.0.1")
	x.env = append(x.env, "LOCKD_ADDR="+strings.Replace(x.Leader().URL, "127.0.0.1", "wrong.test", 1))
	x.shortenJavaCache()
	consoles := x.consoles()
	wantRefusals := func() {
		for _, p := range consoles {
			p.do(step{Do: "lock", Names: []any{p.name}})
			p.expect("(unavailable|failed) .*(certificate|matching).*wrong.test.*")
		}
	}
	wantRefusals()
	x.breakDNS(dnsServFail)
	wantRefusals()
}

// The name servers respond only for the given node, so each prefetch takes up to 10 s.
func exitsWithoutNameServers(x *namedCluster) {
	const limit = 3 * time.Second
	x.env = append(x.env, "LOCKD_ADDR="+namedURL(x.Leader()))
	for _, n := range x.Followers() {
		x.zone.ignored.Store(dnsName(n), true)
	}
	wantExit := func(p namedProgram) {
		began := time.Now()
		x.must(p.in.Close())
		x.must(p.cmd.Wait())
		if took := time.Since(began); took > limit {
			x.Errorf("%s has taken %v to exit", p.name, took)
		}
	}
	for _, p := range x.consoles() {
		p.do(step{Do: "lock"}).do(step{Do: "release"})
		p.expect("held .*")
		p.expect("released")
		p.do(step{Do: "close"})
		wantExit(p)
	}
	p := x.runJob(name)
	p.expect("held")
	x.idle(cacheTime)
	p.tell("")
	wantExit(p)
}
