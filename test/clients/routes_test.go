package clients

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// withHosts returns a command for which the name "locks" has these addresses.
func (x *trial) withHosts(command []string, addresses ...string) []string {
	file := filepath.Join(x.TempDir(), "hosts")
	x.must(os.WriteFile(file, []byte(strings.Join(addresses, " locks\n")+" locks\n"), 0o644))
	const script = `mount --bind "$0" /etc/hosts && exec "$@"`
	return slices.Concat([]string{"unshare", "--map-root-user", "--mount", "sh", "-c", script, file}, command)
}

func hostOf(n *real.Node) string {
	u, _ := url.Parse(n.URL)
	return u.Host
}

// nodeAddresses are those of a name for all nodes.
var nodeAddresses = []string{"127.0.0.2", "127.0.0.3", "127.0.0.4"}

// A notifyingListener calls onAccept before it returns a connection.
type notifyingListener struct {
	net.Listener
	onAccept func()
}

func (l notifyingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.onAccept()
	}
	return conn, err
}

// useNameForAll gives the next drivers the name "locks" and a new port, which leads to one node at each of
// nodeAddresses. It calls onFirst with the proxy that gets the first connection, before that passes it on.
func (x *trial) useNameForAll(onFirst func(*real.Proxy)) {
	port, proxies := real.Ports(x.T, 1), make([]*real.Proxy, len(x.Nodes))
	var awaitsFirst atomic.Bool
	for i, n := range x.Nodes {
		listener, err := net.Listen("tcp", fmt.Sprint(nodeAddresses[i], ":", port))
		x.must(err)
		onAccept := func() {
			if awaitsFirst.Swap(false) {
				onFirst(proxies[i])
			}
		}
		proxies[i] = real.NewProxy(x.T, notifyingListener{listener, onAccept}, hostOf(n))
	}
	awaitsFirst.Store(true)
	x.env = append(x.env, fmt.Sprint("LOCKD_ADDR=http://locks:", port))
}

func TestProcessesStartAtEachAddressOfAName(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	const maxProcesses = 50 // 5.5 on average; chance fails one run in 200 million
	x := newTrial(t, nil, false)
	for _, language := range languages {
		if language.name == "Java" { // it starts at the first address
			continue
		}
		x.command = x.withHosts(language.command, nodeAddresses...)
		starts, first := map[string]int{}, make(chan string, 1)
		for i := 0; len(starts) < len(nodeAddresses) && i < maxProcesses; i++ {
			x.useNameForAll(func(p *real.Proxy) { first <- p.Addr() })
			d := x.console()
			d.do(step{Do: "lock"}).want("held .*")
			d.do(step{Do: "release"}).want("released")
			x.must(d.in.Close())
			address, _, _ := strings.Cut(<-first, ":")
			starts[address]++
		}
		if len(starts) < len(nodeAddresses) {
			t.Errorf("%s starts only at %v", language.name, starts)
		}
	}
}

func usesOneNameForAll(x *trial) {
	const ttl = 10
	x.command = x.withHosts(x.command, nodeAddresses...)
	x.useNameForAll((*real.Proxy).Drop) // whichever address the client starts at hangs
	unlucky := x.console()
	unlucky.do(step{Do: "lock", Names: []any{"unlucky"}}).wantBy(time.Now(), ttl*time.Second, "held .*")

	x.useNameForAll(func(*real.Proxy) {})
	d := x.console()
	d.do(step{Do: "lock", Config: options{"ttl": ttl}}).want("held .*")
	for _, n := range x.Nodes {
		fresh := x.console() // it has no client yet, and the start of a JVM must not count
		pause(n)
		began := time.Now()
		for i, each := range []*driver{d, fresh} {
			each.do(step{Do: "lock", Lock: n.Name, Names: []any{fmt.Sprint(n.Name, i)}})
		}
		d.wantBy(began, ttl*time.Second, "held .*")
		fresh.wantBy(began, ttl*time.Second, "held .*")
		x.idle(time.Until(began.Add(ttl * time.Second)))
		d.do(step{Do: "check"}).want("valid .*")
		resume(n)
		x.AwaitReady(x.Nodes...)
	}
}

// startProxy returns the URL of a tinyproxy that wants a password, and finds the nodes under the name "locks".
func (x *trial) startProxy() string {
	port, file := real.Ports(x.T, 1), filepath.Join(x.TempDir(), "tinyproxy.conf")
	x.must(os.WriteFile(file, fmt.Appendf(nil, "Listen 127.0.0.1\nPort %d\nTimeout 60\nBasicAuth ann se.cret\n", port), 0o644))
	command := x.withHosts([]string{"tinyproxy", "-d", "-c", file}, "127.0.0.1")
	cmd := exec.CommandContext(x.Context(), command[0], command[1:]...)
	x.must(cmd.Start())
	x.Cleanup(func() { _ = cmd.Wait() })
	x.Await(patience, "the proxy listens", func() bool {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		return err == nil && conn.Close() == nil
	})
	return fmt.Sprint("http://ann:se%2Ecret@127.0.0.1:", port)
}

// dropConnections has the kernel ignore connections to the node's port at 127.0.0.8, as a firewall does.
func (x *trial) dropConnections(n *real.Node) {
	address, err := net.ResolveTCPAddr("tcp", strings.Replace(hostOf(n), "127.0.0.1", "127.0.0.8", 1))
	x.must(err)
	listener, err := net.ListenTCP("tcp", address)
	x.must(err)
	raw, err := listener.SyscallConn()
	x.must(err)
	x.must(raw.Control(func(fd uintptr) { x.must(syscall.Listen(int(fd), 0)) }))
	filler, err := net.DialTCP("tcp", nil, address)
	x.must(err)
	x.Cleanup(func() { _, _ = filler.Close(), listener.Close() })
}

func obeysProxyVariables(x *trial) {
	variable, proxy, command := "HTTP_PROXY=", x.startProxy(), x.command
	if strings.HasPrefix(x.URLs(), "https:") {
		variable, x.env = "https_proxy=", append(x.env, "LOCKD_CREDENTIALS="+real.Credentials())
	}
	for _, n := range x.Nodes {
		x.dropConnections(n)
	}
	env := append(x.env, "LOCKD_ADDR="+strings.ReplaceAll(x.URLs(), "127.0.0.1", "locks"),
		"HTTP_PROXY=", "http_proxy=", "HTTPS_PROXY=", "https_proxy=", "NO_PROXY=", "no_proxy=")
	try := func(address, want string, variables ...string) {
		x.Helper()
		x.command, x.env = x.withHosts(command, address), slices.Concat(env, variables)
		d := x.console()
		d.do(step{Do: "lock", Options: options{"wait": 1}}).want(want)
		if strings.HasPrefix(want, "held") {
			d.do(step{Do: "release"}).want("released")
		}
	}
	const direct, dropped, refused = "127.0.0.1", "127.0.0.8", "127.0.0.9"
	wrong := strings.Replace(proxy, "cret", "x", 1)
	try(refused, "held .*", variable+proxy, "NO_PROXY=ocks,10.0.0.0/8,locks:1")
	try(dropped, "held .*", variable+proxy)
	try(refused, "unavailable .*", variable+proxy, "no_proxy=other, locks")
	try(refused, "(?i)(unavailable|refused) .*proxy .*127.0.0.1.* that https?_proxy names.*", variable+wrong)
	if x.language != "Go" { // which has always obeyed the variables
		try(direct, "held .*", variable+wrong)
		try(direct, "held .*", variable+"socks5://127.0.0.1:1")
	}
}
