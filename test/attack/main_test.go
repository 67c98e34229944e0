package attack

import (
	"flag"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// binaries is built once for all tests.
var binaries real.Binaries

var which = flag.String("attacks", "all", "the attacks of the long form: all, typical, or names with commas")

func TestMain(m *testing.M) { os.Exit(real.BuildAndRun(m, &binaries, false)) }

func needLinux(t *testing.T) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("this test reads /proc and calls from 127.0.0.9, which only Linux has")
	}
}

// TestOrdinaryClientsSurviveAttacks runs the short attacks one after the other on one cluster.
func TestOrdinaryClientsSurviveAttacks(t *testing.T) {
	needLinux(t)
	if real.Long() {
		t.Skip("all attacks run in full size instead")
	}
	var short []attack
	for _, a := range attacks {
		if a.short {
			short = append(short, a)
		}
	}
	r := &result{name: "short attacks"}
	defer func() { t.Log("\n" + tableHead + r.row()) }()
	r.try(t, &trial{attacks: short, short: true, descriptors: 1024, flags: []string{"--snapshot-entries=1000", "--snapshot-interval=1s"}})
	r.check(t)
	if r.p99 > maxShortP99 {
		t.Errorf("the p99 of ordinary clients is %v, want at most %v", r.p99, maxShortP99)
	}
}

// TestEveryAttack runs each attack in full size on a cluster of its own, and prints a table.
func TestEveryAttack(t *testing.T) {
	needLinux(t)
	if !real.Long() {
		t.Skip("run 'make attack' for this test")
	}
	list := chosen(*which)
	if len(list) == 0 {
		t.Fatalf("-attacks=%s names no attack", *which)
	}
	table := tableHead
	defer func() { _, _ = os.Stdout.WriteString("\n" + table + "\n") }()
	for _, a := range list {
		t.Run(a.name, func(t *testing.T) {
			r := &result{name: a.what}
			defer func() { table += r.row() }()
			r.try(t, &trial{attacks: []attack{a}, descriptors: a.descriptors, memory: a.memory, tls: a.tls, flags: a.flags})
			r.check(t)
		})
	}
}

// chosen returns all attacks, the typical ones, or those with the given names, separated by commas.
func chosen(which string) (list []attack) {
	names := strings.Split(which, ",")
	for _, a := range attacks {
		if which == "all" || which == "typical" && a.typical || slices.Contains(names, a.name) {
			list = append(list, a)
		}
	}
	return list
}
