package interop

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockd/gate"
	"lockd/internal/buildinfo"
	"lockd/test/real"
)

var chosenCases = flag.String("case", "", "run only the scenarios and scripts whose names match this expression")

// today has the programs of this source tree.
var today real.Binaries

func TestMain(m *testing.M) { os.Exit(real.BuildAndRun(m, &today, false)) }

// A pairing says whose tests run against which node. lockctl is always today's.
type pairing struct {
	// tree has the tests and the clients. isOld says that it is the release's.
	tree  string
	isOld bool
	// env chooses the node.
	env []string
	// version and level are what the node must report.
	version string
	level   uint32
}

// lastRelease is the only release that today's build must work with.
var lastRelease = real.Releases[len(real.Releases)-1]

// pairingNames returns the pairings of a build whose highest level is maxLevel with a release at releaseLevel.
func pairingNames(releaseLevel, maxLevel uint32) []string {
	if releaseLevel == maxLevel {
		return []string{"node", "tests"} // "make clients" and "make e2e" test that level
	}
	return []string{"node", "level", "tests"}
}

func newPairing(t *testing.T, name string) pairing {
	tree, old := lastRelease.Built(t)
	p := pairing{tree: real.Root(), version: buildinfo.Version, level: lastRelease.Level}
	lockd := today.Lockd()
	switch name {
	case "node":
		lockd, p.version = old.Lockd(), lastRelease.Version
	case "level":
		p.env = []string{"LOCKD_TEST_CREATED_BY=" + string(old)}
	case "tests":
		p.tree, p.isOld, p.level = tree, true, gate.MaxLevel
	}
	p.env = append(p.env, "LOCKD_BINARY="+lockd, "LOCKCTL_BINARY="+today.Lockctl())
	return p
}

func TestANewLevelAddsAPairing(t *testing.T) {
	if slices.Contains(pairingNames(5, 5), "level") || !slices.Contains(pairingNames(5, 6), "level") {
		t.Errorf("got %v at the release's level, and %v above it", pairingNames(5, 5), pairingNames(5, 6))
	}
}

func TestPairings(t *testing.T) {
	names := pairingNames(lastRelease.Level, gate.MaxLevel)
	listed := readDifferences(t, names)
	for _, name := range names {
		for _, s := range []suite{scripts, scenarios} {
			key := name + "/" + s.name
			t.Run(key, func(t *testing.T) { check(t, s, newPairing(t, name), listed[key]) })
		}
	}
}

// check runs a suite in a pairing, and reports each of its cases as a subtest.
func check(t *testing.T, s suite, p pairing, entries []*entry) {
	for _, e := range entries {
		if e.hangs {
			s.skip = strings.TrimPrefix(fmt.Sprintf("%s|^%s$/^%s$", s.skip, s.test, e.name), "|")
		}
	}
	probe, results := s.run(t, p, cmp.Or(*chosenCases, real.ByLength("", s.short)))
	checkBuilds(t, s, p, probe)
	if len(results) == 0 && *chosenCases == "" {
		t.Error("no case has run")
	}
	if s.name == scripts.name {
		continueScripts(t, p, results, entries)
	}
	for _, r := range results {
		t.Run(r.name, func(t *testing.T) {
			if r.action == "skip" {
				t.Skip(r.output)
			}
			differences, reworded := r.differences(p.isOld)
			for _, text := range reworded {
				t.Logf("reworded:\n%s", text)
			}
			if unlisted := unlisted(r.name, differences, entries); len(unlisted) > 0 {
				t.Errorf("%s does not list:\n%s", differencesFile, strings.Join(unlisted, "\n\n"))
			}
		})
	}
	isComplete := real.Long() && *chosenCases == ""
	for _, e := range stale(entries, results, isComplete) {
		t.Errorf("%s:%d is stale: %s no longer differs in that way", differencesFile, e.line, e.name)
	}
}

// continueScripts runs to their end the scripts that have stopped at an allowed difference, so that it
// hides no other, and replaces their results. After any other failure, a script could hang.
func continueScripts(t *testing.T, p pairing, results []result, entries []*entry) {
	var names []string
	for _, r := range results {
		differences, reworded := r.differences(p.isOld)
		isAllowed := len(reworded) > 0
		if len(differences) > 0 {
			e := findEntry(entries, r.name, differences[0])
			isAllowed = e != nil && !e.coversRest
		}
		if isAllowed {
			names = append(names, regexp.QuoteMeta(r.name))
		}
	}
	if len(names) == 0 {
		return
	}
	p.env = append(slices.Clone(p.env), continueVariable+"=1")
	_, continued := scripts.run(t, p, "^("+strings.Join(names, "|")+")$")
	for _, r := range continued {
		results[slices.IndexFunc(results, func(first result) bool { return first.name == r.name })] = r
	}
}

// checkBuilds stops the test unless the probe has found the builds that the pairing is about.
func checkBuilds(t *testing.T, s suite, p pairing, probe result) {
	want := []string{"node version " + p.version, fmt.Sprint("node level ", p.level)}
	if s.name == scripts.name {
		want = append(want, "lockd version "+p.version, "lockctl version "+buildinfo.Version)
	}
	var found []string
	for line := range strings.Lines(probe.output) {
		withoutCommit, _, _ := strings.Cut(strings.TrimSpace(line), " (")
		found = append(found, withoutCommit)
	}
	for _, line := range want {
		if !slices.Contains(found, line) {
			t.Fatalf("the harness runs another build, because %s does not print %q:\n%s", s.probe, line, probe.output)
		}
	}
}
