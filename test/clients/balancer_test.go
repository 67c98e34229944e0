package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/real"
)

// The short form shares its machine with other tests.
var balancedTTL = real.ByLength(measuredTTL, time.Minute)

// A balanced trial has HAProxy, as its recipe configures it, before three nodes with TLS.
type balanced struct {
	*trial
	partition *real.Partition
	// routes lead from HAProxy to the nodes.
	routes map[*real.Node]*real.Proxy
	dir    string
	pid    int
}

func TestBehindHAProxyANodeThatIsCutOffCostsNoLock(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	faults := []string{"follower", "leader", "leader after a stall", "leader after a reload"}
	for _, mode := range real.ByLength([]string{"http", "tcp"}, []string{"tcp"}) {
		for _, fault := range real.ByLength(faults, faults[:1]) {
			t.Run(mode+"/"+fault, func(t *testing.T) { newBalanced(t).cutOff(mode, fault) })
		}
	}
}

func (b *balanced) cutOff(mode, fault string) {
	victim := b.Leader()
	if fault == "follower" {
		victim = b.Followers()[0]
	}
	for n, route := range b.routes {
		route.Refuse(n != victim)
	}
	b.startHAProxy(mode)
	blocker := b.occupy(name)
	holders, waiters := b.startEveryClient("held"), b.startEveryClient(name)
	wantOfEach(holders, "held")
	b.await(1, len(waiters))
	b.idle(2 * time.Second) // the clients open their streams
	for n, route := range b.routes {
		if route.Refuse(false); n != victim {
			b.awaitLog("ready/" + n.Name + " is UP")
		}
	}
	switch fault {
	case "leader after a stall":
		b.stallDisks()
		victim = b.Leader()
	case "leader after a reload":
		b.spawnHAProxy("-sf", fmt.Sprint(b.pid))
		b.idle(5 * time.Second)
	}

	b.partition.Cut(victim)
	b.Await(patience, "the node is cut off", func() bool { return !victim.Ready() })
	b.must(blocker.Release(b.Context()))
	released := time.Now()
	wantOfEach(waiters, "held")
	if took := time.Since(released); took > balancedTTL/2 {
		b.Errorf("the last waiter got its lock %v after the release", took)
	}
	b.idle(real.ByLength(balancedTTL+5*time.Second, 0))
	for _, all := range []map[string]*driver{holders, waiters} {
		for _, d := range all {
			d.do(step{Do: "check"})
		}
		wantOfEach(all, "valid")
	}
}

func newBalanced(t *testing.T) *balanced {
	x := &trial{T: t, Cluster: real.NewClosed(t, binaries, 3, "--proxy=127.0.0.1")}
	b := &balanced{trial: x, partition: x.NewPartition(), routes: make(map[*real.Node]*real.Proxy), dir: t.TempDir()}
	x.ServeTLS()
	for _, n := range x.Nodes {
		if b.routes[n] = real.StartProxy(t, hostOf(n)); real.Long() {
			n.Fsync = real.NewFsync(t)
		}
	}
	x.StartAll()
	x.admin = newGoClient(t, client.Config{Addrs: client.SplitAddrs(x.URLs()), Credentials: real.Credentials()})
	return b
}

// config returns the recipe's file, with the page's changes for TCP mode.
func (b *balanced) config(mode, address string) string {
	page, err := os.ReadFile("../../docs/recipes/haproxy.md")
	b.must(err)
	config := real.Blocks(string(page))[0].Text + "\n"
	if mode == "tcp" {
		change := regexp.MustCompile("(?m)^\\| `(.*)` \\| (?:`(.*)`|nothing) \\|$")
		for _, row := range change.FindAllSubmatch(page, -1) {
			config = strings.Replace(config, string(row[1]), string(row[2]), 1)
		}
	}
	nodeArgs := b.Nodes[0].Args
	_, certificate, _ := strings.Cut(nodeArgs[len(nodeArgs)-1], "--tls-key=")
	local := []string{"/etc/haproxy/lockd.pem", certificate, "/etc/haproxy", b.dir, "bind :7410", "bind " + address}
	for n, route := range b.routes {
		local = append(local, n.Name+".example.com:7410", route.Addr())
	}
	config = strings.NewReplacer(local...).Replace(config)
	if strings.Contains(config, ":7410") || !strings.Contains(config, "mode "+mode) {
		b.Fatalf("the test cannot adapt this file:\n%s", config)
	}
	return config
}

// startHAProxy makes it the only address of the next clients.
func (b *balanced) startHAProxy(mode string) {
	address := fmt.Sprint("127.0.0.1:", real.Ports(b.T, 1))
	var user api.Credentials
	b.must(api.Unmarshal([]byte(real.Credentials()), &user))
	b.must(os.WriteFile(filepath.Join(b.dir, "lockd-ca.pem"), []byte(user.CA), 0o600))
	b.must(os.WriteFile(filepath.Join(b.dir, "haproxy.cfg"), []byte(b.config(mode, address)), 0o600))
	b.spawnHAProxy()
	b.Await(patience, "HAProxy uses one node", func() bool {
		return len(regexp.MustCompile(`ready/n\d is DOWN`).FindAllString(b.log(), -1)) >= 2
	})
	b.env = []string{"PYTHONPATH=site", "LOCKD_ADDR=https://" + address, "LOCKD_CREDENTIALS=" + real.Credentials()}
}

func (b *balanced) spawnHAProxy(flags ...string) {
	cmd := exec.CommandContext(b.Context(), "sh", "-c",
		"PATH=$PATH:/usr/sbin; exec >>log 2>&1 haproxy -db -f haproxy.cfg "+strings.Join(flags, " "))
	cmd.Dir = b.dir
	exited, err := real.Spawn(cmd)
	b.must(err)
	b.pid = cmd.Process.Pid
	b.Cleanup(func() {
		if <-exited; b.Failed() {
			b.Log(b.log())
		}
	})
}

func (b *balanced) log() string {
	text, _ := os.ReadFile(filepath.Join(b.dir, "log")) // it may not exist yet
	return string(text)
}

func (b *balanced) awaitLog(text string) {
	b.Await(patience, "HAProxy says "+text, func() bool { return strings.Contains(b.log(), text) })
}

// stallDisks returns when all disks have stood still for longer than a TTL. The clients then use the fallback.
func (b *balanced) stallDisks() {
	for _, n := range b.Nodes {
		n.Fsync.Delay(balancedTTL + 5*time.Second)
	}
	written := make(chan error, 1)
	go func() {
		guard, err := b.admin.Lock(b.Context(), "stalled", client.TTL(longTTL*time.Second))
		if err == nil {
			err = guard.Release(b.Context())
		}
		written <- err
	}()
	b.awaitLog("'ready' has no server available")
	for _, n := range b.Nodes {
		n.Fsync.Delay(0)
	}
	b.must(<-written)
	b.AwaitReady(b.Nodes...)
	b.idle(2 * time.Second) // HAProxy notices
}

// startEveryClient has lockctl and a program in each language ask for a shared lock.
func (b *balanced) startEveryClient(ref string) map[string]*driver {
	all := map[string]*driver{"lockctl": b.startLockctl(ref)}
	for _, language := range languages {
		b.command = language.command
		all[language.name] = b.console().do(step{
			Do: "lock", Names: []any{ref}, Config: options{"ttl": balancedTTL.Seconds()},
			Options: options{"shared": true},
		})
	}
	return all
}

// startLockctl starts a job that responds as a driver does, for as long as it runs.
func (b *balanced) startLockctl(ref string) *driver {
	b.command = []string{
		binaries.Lockctl(), "run", "--shared", "--ttl", balancedTTL.String(), ref, "--",
		"sh", "-c", "echo held; while read -r _; do echo valid; done",
	}
	return b.start(job{})
}

func wantOfEach(all map[string]*driver, word string) {
	for language, d := range all {
		d.x.Logf("%s must say %q", language, word)
		if line := d.next(); !strings.HasPrefix(line, word) {
			d.x.Errorf("%s says %q, want %q", language, line, word)
		}
	}
}
