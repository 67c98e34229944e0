package clients

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/client"
	"lockd/test/real"
)

// ownNetworkVariable is set in the process that inOwnNetwork starts. It names the folder with the binaries.
const ownNetworkVariable = "LOCKD_TEST_OWN_NETWORK"

// inOwnNetwork runs the test again in a process whose network has only a loopback device, and calls run there.
func inOwnNetwork(t *testing.T, run func()) {
	if os.Getenv(ownNetworkVariable) != "" {
		run()
		return
	}
	needDrivers(t)
	real.NeedTools(t, "clients", "ip")
	t.Parallel()
	cmd := exec.Command("unshare", "--map-root-user", "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh",
		os.Args[0], "-test.v", "-test.timeout=10m", "-test.run=^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")
	cmd.Env = append(os.Environ(), ownNetworkVariable+"="+string(binaries))
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	exited, err := real.Spawn(cmd)
	if err != nil {
		t.Fatal(err)
	}
	<-exited
	if !cmd.ProcessState.Success() || !strings.Contains(output.String(), "--- PASS: "+t.Name()) {
		t.Error(output.String())
	} else if testing.Verbose() {
		t.Log(output.String())
	}
}

// A namedCluster is a cluster with TLS that clients reach by DNS names. It needs inOwnNetwork.
type namedCluster struct {
	*trial
	zone zone
	// fronts pass the connections to each node's current address on to the node.
	fronts  map[*real.Node]*real.Proxy
	usedIPs int
	// resolvConf begins the resolv.conf of the next programs, and ttl is the TTL of their sessions.
	resolvConf string
	ttl        time.Duration
}

func dnsName(n *real.Node) string  { return n.Name + ".locks.test" }
func namedURL(n *real.Node) string { return "https://" + dnsName(n) + ":7410" }

func newNamedCluster(t *testing.T) *namedCluster {
	x := &namedCluster{
		trial:  &trial{T: t, Cluster: real.NewClosed(t, binaries, 3)},
		fronts: map[*real.Node]*real.Proxy{},
		ttl:    real.ByLength(measuredTTL, time.Minute),
	}
	x.ServeTLS()
	var urls []string
	for _, n := range x.Nodes {
		n.Args = append(n.Args, "--advertise="+namedURL(n))
		urls = append(urls, namedURL(n))
		x.giveNewAddress(n)
	}
	x.StartAll()
	x.env = []string{
		"PYTHONPATH=site", "LOCKD_CREDENTIALS=" + real.Credentials(), "LOCKD_ADDR=" + strings.Join(urls, ","),
		"HTTPS_PROXY=", "https_proxy=", "NO_PROXY=", "no_proxy=",
	}
	var err error
	x.admin, err = client.New(client.Config{Addrs: client.SplitAddrs(x.URLs()), Credentials: real.Credentials()})
	x.must(err)
	t.Cleanup(func() { _ = x.admin.Close(x.Context()) }) // which is done: the cluster may be dead
	return x
}

func (x *namedCluster) newIP() string {
	x.usedIPs++
	return fmt.Sprint("127.0.1.", x.usedIPs)
}

// giveNewAddress points the node's name to a new address. The former one falls silent.
func (x *namedCluster) giveNewAddress(n *real.Node) {
	ip := x.newIP()
	listener, err := net.Listen("tcp", ip+":7410")
	x.must(err)
	x.zone.addresses.Store(dnsName(n), ip)
	if former := x.fronts[n]; former != nil {
		former.Drop()
		former.Disconnect()
	}
	x.fronts[n] = real.NewProxy(x.T, listener, hostOf(n))
}

// withNameServer returns a command that has a name server of its own, and that server.
func (x *namedCluster) withNameServer(command ...string) ([]string, *nameServer) {
	ip, dir := x.newIP(), x.TempDir()
	x.must(os.WriteFile(filepath.Join(dir, "resolv.conf"), []byte(x.resolvConf+"search .\nnameserver "+ip+"\n"), 0o644))
	x.must(os.WriteFile(filepath.Join(dir, "nsswitch.conf"), []byte("hosts: files dns\n"), 0o644))
	const script = `for file in resolv.conf nsswitch.conf; do mount --bind "$0/$file" "/etc/$file"; done; exec "$@"`
	prefix := []string{"unshare", "--mount", "sh", "-ec", script, dir}
	return slices.Concat(prefix, command), x.startNameServer(ip, &x.zone)
}

// A namedProgram is a console, or a job of lockctl.
type namedProgram struct {
	*driver
	// name is also the reference that it locks.
	name string
	dns  *nameServer
}

// expect is want, but names the program and lets the test continue with the others.
func (p namedProgram) expect(pattern string) {
	p.x.Helper()
	p.x.must(p.out.SetReadDeadline(time.Now().Add(2 * patience)))
	if !p.lines.Scan() {
		p.x.Errorf("%s says nothing, want %q", p.name, pattern)
	} else if !regexp.MustCompile("^(" + pattern + ")$").MatchString(p.lines.Text()) {
		p.x.Errorf("%s says %q, want %q", p.name, p.lines.Text(), pattern)
	}
}

// consoles starts one console for each language.
func (x *namedCluster) consoles() (all []namedProgram) {
	for _, language := range languages {
		p := namedProgram{name: language.name}
		x.command, p.dns = x.withNameServer(language.command...)
		p.driver = x.console()
		all = append(all, p)
	}
	return all
}

// runJob starts "lockctl run". Its command prints "held", and "finished" after a line of input.
func (x *namedCluster) runJob(ref string, flags ...string) namedProgram {
	p := namedProgram{name: "lockctl"}
	x.command, p.dns = x.withNameServer(slices.Concat(
		[]string{binaries.Lockctl(), "run", ref, "--ttl", x.ttl.String()}, flags,
		[]string{"--", "sh", "-c", "echo held && read -r line && echo finished"})...)
	p.driver = x.start(job{})
	return p
}

// A workload has a holder and a waiting request in each client, and in lockctl.
type workload struct {
	x                      *namedCluster
	consoles               []namedProgram
	holdingJob, waitingJob namedProgram
	blocker                *client.Guard
}

func (x *namedCluster) startWorkload() *workload {
	w := &workload{x: x, blocker: x.occupy(name), consoles: x.consoles()}
	w.holdingJob = x.runJob("lockctl", "--wait", "10m")
	w.waitingJob = x.runJob(name, "--shared", "--wait", "10m")
	for _, p := range w.consoles {
		p.do(step{Do: "lock", Names: []any{p.name}, Config: options{"ttl": x.ttl.Seconds()}})
		p.do(step{Do: "start", Count: 1, Lock: "#", Options: options{"shared": true}})
	}
	w.holdingJob.expect("held")
	for _, p := range w.consoles {
		p.expect("held .*")
		p.expect("started")
	}
	x.await(1, len(w.consoles)+1)
	return w
}

// awaitPrefetch gives all programs the time to look up all nodes. A program that does not do so fails later.
func (w *workload) awaitPrefetch() {
	programs := append([]namedProgram{w.holdingJob, w.waitingJob}, w.consoles...)
	real.Poll(patience, func() bool {
		for _, p := range programs {
			if slices.ContainsFunc(w.x.Nodes, func(n *real.Node) bool { return !p.dns.hasServed(dnsName(n)) }) {
				return false
			}
		}
		return true
	})
}

// finish checks that all waiting requests are granted, and that all holders still have their locks.
func (w *workload) finish() {
	w.x.must(w.blocker.Release(w.x.Context()))
	for _, p := range w.consoles {
		p.do(step{Do: "join"}).do(step{Do: "check"}).do(step{Do: "release"})
		p.expect("held=1")
		p.expect("valid .*")
		p.expect("released")
	}
	w.waitingJob.expect("held")
	for _, p := range []namedProgram{w.holdingJob, w.waitingJob} {
		p.tell("")
		p.expect("finished")
		w.x.must(p.cmd.Wait())
	}
}
