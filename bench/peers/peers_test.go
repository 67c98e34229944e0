package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMain(m *testing.M) {
	runIfFleetChild()
	m.Run()
}

func TestWrongUsageIsSaid(t *testing.T) {
	for _, c := range []struct{ args, part string }{
		{"-peers etcd,consul", "consul"},
		{"-peers none -workloads W8 -lockd ../../Makefile", "cannot be compared"},
		{"-peers none -lockd /dev/null/lockd", "make build"},
		{"-peers etcd -lockd ../../Makefile -etcd /dev/null/etcd", "make bench-peers"},
		{"-clients 1,many", "many"},
		{"-seconds 0", "positive"},
		{"-repeat 0", "1 to 100"},
		{"-timeout 0", "more than 0"},
		{"-fsync -1s", "0 to 1s"},
		{"-peers none -workloads J1 -lockctl /dev/null/lockctl", "-lockctl"},
		{"-peers none -workloads C1 -callers /dev/null/callers", "make bench-clients"},
		{"-fleet 10001", "1 to 10000"},
		{"-fleet-ttl 0", "at least 1s"},
		{"-fleet-memory 0", "at least 1 MiB"},
		{"W1", "flags only"},
	} {
		var stderr strings.Builder
		if code := run(t.Context(), strings.Fields(c.args), io.Discard, &stderr); code != exitUsage {
			t.Errorf("%s: exit code %d", c.args, code)
		}
		if !strings.Contains(stderr.String(), c.part) {
			t.Errorf("%s: output %s, want %s in it", c.args, stderr.String(), c.part)
		}
	}
}

func TestJobsRunOnBothDisks(t *testing.T) {
	var out, progress strings.Builder
	code := run(t.Context(), []string{
		"-peers=etcd", "-workloads=J1,J2,J4,J5", "-repeat=1", "-seconds=0.1", "-fsync=5ms", "-dir=" + t.TempDir(),
	}, &out, &progress)
	if code == exitUsage {
		t.Skipf("run 'make bench-test LENGTH=long' at the top of the tree: %s", progress.String())
	}
	if code != exitOK {
		t.Fatalf("exit code %d\n%s", code, progress.String())
	}
	for _, part := range []string{
		"| fast disk | median ms |", "| fsync of 5 ms | cycles/s |",
		"| 3 | 2 |", // etcdctl grants a lease, puts a key and revokes the lease
		"| lockd : etcd |", "| lockd : http.client |", "J5: one job, without TLS",
	} {
		if !strings.Contains(out.String(), part) {
			t.Errorf("no %q in\n%s", part, out.String())
		}
	}
}

func TestASmallFleetKeepsItsLocks(t *testing.T) {
	// etcd is left out of F1, because its clients lose locks while its leader is silent.
	for _, c := range []struct{ peers, workload, row string }{
		{"none", "F1", "| lockd | 0 | 0 |"},
		{"etcd", "F2", "| etcd | 0 | 0 |"},
	} {
		var out, progress strings.Builder
		code := run(t.Context(), []string{
			"-peers=" + c.peers, "-workloads=" + c.workload, "-repeat=1", "-fleet=8", "-fleet-ttl=8s",
			"-dir=" + t.TempDir(),
		}, &out, &progress)
		if code == exitUsage {
			t.Skipf("run 'make bench-test LENGTH=long' at the top of the tree: %s", progress.String())
		}
		if code != exitOK {
			t.Fatalf("%s: exit code %d\n%s", c.workload, code, progress.String())
		}
		for _, part := range []string{"| 8 clients, 256 MiB | locks lost | got no lock |", c.row} {
			if !strings.Contains(out.String(), part) {
				t.Errorf("no %q in\n%s", part, out.String())
			}
		}
	}
}

func TestARunWritesTablesAndAChart(t *testing.T) {
	const binary = "../../bin/lockd"
	if _, err := os.Stat(binary); err != nil {
		t.Skip("there is no lockd: run 'make build' at the top of the tree")
	}
	dir := t.TempDir()
	markdown, svg := filepath.Join(dir, "out", "peers.md"), filepath.Join(dir, "out", "peers.svg")
	var out, progress strings.Builder
	code := run(t.Context(), []string{
		"-peers=none", "-quick", "-workloads=W2,W3", "-seconds=0.2", "-waiters=4", "-lockd=" + binary,
		"-dir=" + dir, "-markdown=" + markdown, "-svg=" + svg,
	}, &out, &progress)
	if code != exitOK {
		t.Fatalf("exit code %d\n%s", code, progress.String())
	}
	for path, part := range map[string]string{markdown: "| lockd stream limit |", svg: "<rect"} {
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(string(text), part) {
			t.Errorf("%s: %v, %s", path, err, text)
		}
	}
	if !strings.Contains(out.String(), "## W2") {
		t.Errorf("printed %s", out.String())
	}
}
