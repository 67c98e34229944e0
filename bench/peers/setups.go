package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"lockd/bench/lockd"
	"lockd/bench/peers/etcd"
	"lockd/bench/peers/redis"
	"lockd/bench/peers/zookeeper"
	"lockd/bench/system"
	"lockd/bench/workload"
)

const versionTimeout = 10 * time.Second

// etcdConnections is the number of etcd clients that all callers share. One, as etcd's documentation recommends, was as fast
// as more and used less CPU.
const etcdConnections = 1

// checker is a driver that checks whether its service is installed.
type checker interface {
	system.Driver
	Check() error
}

// setup is a way to run and use a service. workloads lists those that it takes part in; nil means all but
// workload.Jobs.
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
	case strings.HasPrefix(workload, "J"):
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
		{lockd.Driver{Path: w.lockd, Label: "lockd"}, true, "lockd", nil},
		{lockd.Driver{Path: w.lockd, Label: "lockd stream", Stream: true}, true, "lockd", []string{"W1s", "W2", "W3", "W4"}},
		{etcd.Driver{Path: w.etcd, Connections: etcdConnections}, false, "etcd", nil},
		{etcd.Driver{Path: w.etcd, Connections: etcdConnections, Bare: true}, false, "etcd", []string{"W3"}},
		{zookeeper.Driver{WarmUp: w.javaWarmUp}, false, "zookeeper", nil},
		{zookeeper.Driver{Bare: true, WarmUp: w.javaWarmUp}, false, "zookeeper", []string{"W1s", "W3"}},
		{redis.Driver{}, false, "redis", []string{"W1s", "W2", "W3", "W4", "W5", "W6"}},
		{redis.Driver{Pipelined: true}, false, "redis", []string{"W1s"}},
	}
	all = append(all, jobSetups(w)...)
	families := []string{"lockd"}
	if w.peers != "none" {
		for name := range strings.SplitSeq(w.peers, ",") {
			if !slices.ContainsFunc(all, func(c setup) bool { return !c.ours && c.family == name }) {
				return nil, fmt.Errorf("-peers %s: there is no %q; there are etcd, zookeeper and redis", w.peers, name)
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
		ours := []string{"J1", "J2", "J4"}
		if fsync == 0 {
			ours = append(ours, "J3")
		}
		all = append(all,
			setup{lockd.InstalledDriver{Path: w.lockd, Lockctl: w.lockctl, Fsync: fsync}, true, "lockd", ours},
			setup{etcd.InstalledDriver{Path: w.etcd, Etcdctl: w.etcdctl, Fsync: fsync}, false, "etcd", []string{"J1"}})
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
		{"etcd", w.etcd, []string{"--version"}},
		{"etcd", w.etcdctl, []string{"version"}},
		{"zookeeper", "dpkg-query", []string{"--show", "zookeeper"}},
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
