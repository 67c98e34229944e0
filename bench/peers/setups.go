package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockd/bench/lockd"
	"lockd/bench/peers/consul"
	"lockd/bench/peers/etcd"
	"lockd/bench/peers/floor"
	"lockd/bench/peers/redis"
	"lockd/bench/peers/zookeeper"
	"lockd/bench/system"
	"lockd/bench/workload"
)

const (
	versionTimeout = 10 * time.Second
	// programWarmUp is the warm-up of a workload.Program. Node.js needs nodeWarmUp to compile its code.
	programWarmUp = 500 * time.Millisecond
	nodeWarmUp    = 2 * time.Second
)

// etcdConnections is the number of etcd clients that all callers share. One, as etcd's documentation recommends, was as fast
// as more and used less CPU.
const etcdConnections = 1

// checker is a driver that checks whether its service is installed.
type checker interface {
	system.Driver
	Check() error
}

// setup is a way to run and use a service. workloads lists those that it takes part in; nil means all but
// workload.Jobs, workload.Callers and workload.Fleets.
type setup struct {
	driver    checker
	ours      bool
	family    string
	workloads []string
}

func (c setup) includes(workload string) bool {
	switch {
	case slices.Contains([]string{"W8", "W10", "W11", "W1-stream"}, workload):
		return false
	case strings.HasPrefix(workload, "J"), strings.HasPrefix(workload, "C"), strings.HasPrefix(workload, "F"):
		return slices.Contains(c.workloads, workload)
	case workload == "W1":
		workload = "W1s"
	}
	return len(c.workloads) == 0 || slices.Contains(c.workloads, workload)
}

// setups returns the setups of lockd and of the services in -peers, which must be installed
// if a chosen workload needs them.
func setups(w *flagValues, chosen []workload.Workload) ([]setup, error) {
	all := []setup{
		{lockd.Driver{Path: w.lockd, Label: "lockd HTTP limit"}, true, "lockd", nil},
		{lockd.Driver{Path: w.lockd, Label: "lockd stream limit", Stream: true}, true, "lockd",
			[]string{"W1s", "W2", "W3", "W4"}},
		{etcd.Driver{Path: w.etcd, Connections: etcdConnections}, false, "etcd", nil},
		{etcd.Driver{Path: w.etcd, Connections: etcdConnections, Bare: true}, false, "etcd", []string{"W3"}},
		{zookeeper.Driver{WarmUp: w.javaWarmUp}, false, "zookeeper", nil},
		{zookeeper.Driver{Bare: true, WarmUp: w.javaWarmUp}, false, "zookeeper", []string{"W1s", "W3"}},
		{redis.Driver{}, false, "redis", []string{"W1s", "W2", "W3", "W4", "W5", "W6"}},
		{redis.Driver{Pipelined: true}, false, "redis", []string{"W1s"}},
		{lockd.InstalledDriver{Path: w.lockd, Lockctl: w.lockctl, MemoryMiB: w.memoryMiB, Cores: w.cores},
			true, "lockd", []string{"F1", "F2"}},
		{etcd.InstalledDriver{Path: w.etcd, Etcdctl: w.etcdctl, MemoryMiB: w.memoryMiB, Cores: w.cores},
			false, "etcd", []string{"F1", "F2"}},
	}
	all = slices.Concat(all, jobSetups(w), programSetups(w))
	families := []string{"lockd"}
	if w.peers != "none" {
		for name := range strings.SplitSeq(w.peers, ",") {
			if !slices.ContainsFunc(all, func(c setup) bool { return !c.ours && c.family == name }) {
				return nil, fmt.Errorf("-peers %s: there is no %q; there are etcd, zookeeper, redis, consul, "+
					"floor and floor3", w.peers, name)
			}
			families = append(families, name)
		}
	}
	all = slices.DeleteFunc(all, func(c setup) bool { return !slices.Contains(families, c.family) })
	missing := make(map[string]error)
	for _, c := range all {
		needed := slices.ContainsFunc(chosen, func(one workload.Workload) bool { return c.includes(one.ID) })
		if needed && missing[c.family] == nil {
			missing[c.family] = c.driver.Check()
		}
	}
	return all, errors.Join(slices.Collect(maps.Values(missing))...)
}

// jobSetups returns the setups of workload.Jobs: on the real disk, and with the delay of -fsync.
func jobSetups(w *flagValues) (all []setup) {
	for _, fsync := range slices.Compact([]time.Duration{0, w.fsync}) {
		all = append(all,
			setup{
				lockd.InstalledDriver{Path: w.lockd, Lockctl: w.lockctl, Fsync: fsync},
				true, "lockd", []string{"J1", "J2", "J4"},
			},
			setup{etcd.InstalledDriver{Path: w.etcd, Etcdctl: w.etcdctl, Fsync: fsync}, false, "etcd", []string{"J1"}},
			setup{
				lockd.InstalledDriver{Path: w.lockd, Lockctl: w.lockctl, Fsync: fsync, Plain: true},
				true, "lockd", []string{"J5"},
			},
			setup{
				etcd.InstalledDriver{Path: w.etcd, Etcdctl: w.etcdctl, Fsync: fsync, Plain: true},
				false, "etcd", []string{"J5"},
			})
	}
	return all
}

// program is a workload.Program that checks whether it is built.
type program struct {
	workload.Program
	server checker
	dir    string
}

func (p program) Check() error {
	if _, err := os.Stat(p.dir); err != nil {
		return fmt.Errorf("%w: run 'make bench-clients' in the repository, or set -callers", err)
	}
	return p.server.Check()
}

// programPeers names the programs with which each of lockd's programs is compared.
var programPeers = map[string][]string{
	"Go": {"etcd", "floor", "floor of three"}, "net/http": {"etcd", "etcd's gateway", "Consul"},
	"Python threads": {"python3-etcd3"}, "Python asyncio": {"python3-etcd3"},
	"TypeScript": {"npm etcd3"}, "Java": {"Curator"},
}

// programSetups returns the setups of workload.Callers that -libraries selects. Each peer runs next
// to the programs of its language, because a machine's speed drifts.
func programSetups(w *flagValues) (all []setup) {
	file := func(name string) string { return filepath.Join(w.callers, name) }
	servers := map[string]checker{
		"consul":    consul.Driver{Path: w.consul},
		"floor":     floor.Driver{Path: file("callers"), Copies: 1},
		"floor3":    floor.Driver{Path: file("callers"), Copies: 3},
		"lockd":     lockd.Driver{Path: w.lockd},
		"etcd":      etcd.Driver{Path: w.etcd, Connections: etcdConnections},
		"zookeeper": zookeeper.Driver{}, // the program's warm-up is also that of the servers
	}
	own, both := []string{"C1"}, []string{"C1", "C2"}
	for _, row := range []struct {
		label, family      string
		warmUp             time.Duration
		workloads, command []string
	}{
		{"Go", "lockd", programWarmUp, both, []string{file("callers"), "lockd"}},
		{"etcd", "etcd", programWarmUp, both, []string{file("callers"), "etcd"}},
		{"floor", "floor", programWarmUp, own, []string{file("callers"), "floor"}},
		{"floor of three", "floor3", programWarmUp, own, []string{file("callers"), "floor"}},
		{"net/http", "lockd", programWarmUp, own, []string{file("callers"), "http"}},
		{"etcd's gateway", "etcd", programWarmUp, own, []string{file("callers"), "gateway"}},
		{"Consul", "consul", programWarmUp, own, []string{file("callers"), "consul"}},
		{"Python threads", "lockd", programWarmUp, own, []string{w.python, file("callers.py"), "threads"}},
		{"python3-etcd3", "etcd", programWarmUp, own, []string{w.python, file("etcd_callers.py")}},
		{"Python asyncio", "lockd", programWarmUp, own, []string{w.python, file("callers.py"), "asyncio"}},
		{"TypeScript", "lockd", nodeWarmUp, own, []string{"node", file("callers.mjs")}},
		{"npm etcd3", "etcd", nodeWarmUp, own, []string{"node", file("etcd_callers.mjs")}},
		{"Java", "lockd", w.javaWarmUp, own, []string{"java", "-cp", file("classes"), "Callers"}},
		{"Curator", "zookeeper", w.javaWarmUp, own, []string{"java", "@" + file("curator.args"), "CuratorCallers"}},
	} {
		if w.libraries != "" && !slices.Contains(strings.Split(w.libraries, ","), row.label) {
			continue
		}
		server := servers[row.family]
		p := workload.Program{Driver: server, Label: row.label, Command: row.command, WarmUp: row.warmUp}
		all = append(all, setup{program{p, server, w.callers}, row.family == "lockd", row.family, row.workloads})
	}
	return all
}

// output returns the output of a command, or "" if it fails.
func output(ctx context.Context, path string, args ...string) string {
	ctx, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	text, err := exec.CommandContext(ctx, path, args...).Output()
	if err != nil {
		return ""
	}
	return string(text)
}

// versions returns the versions of the services.
func versions(ctx context.Context, w *flagValues) []string {
	var all []string
	for _, question := range []struct {
		family, path string
		args         []string
	}{
		{"lockd", w.lockd, []string{"--version"}},
		{"lockd", w.python, []string{"--version"}},
		{"lockd", "node", []string{"--print", "'Node.js ' + process.version"}},
		{"lockd", "java", []string{"--version"}},
		{"etcd", w.etcd, []string{"--version"}},
		{"etcd", w.etcdctl, []string{"version"}},
		{"etcd", w.python, []string{"-c", "import etcd3; print('python3-etcd3', etcd3.__version__)"}},
		{"etcd", "node", []string{
			"--print", "'npm etcd3 ' + require(path.resolve(process.argv[1])).version",
			filepath.Join(w.callers, "node_modules/etcd3/package.json"),
		}},
		{"zookeeper", "dpkg-query", []string{"--show", "zookeeper"}},
		{"zookeeper", "dpkg-query", []string{"--show", "libcurator-recipes-java"}},
		{"consul", w.consul, []string{"version"}},
		{"redis", "redis-server", []string{"--version"}},
	} {
		if question.family != "lockd" && !slices.Contains(strings.Split(w.peers, ","), question.family) {
			continue
		}
		first, _, _ := strings.Cut(output(ctx, question.path, question.args...), "\n")
		if first != "" {
			all = append(all, strings.Join(strings.Fields(first), " "))
		}
	}
	return all
}
