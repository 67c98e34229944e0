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
	release real.Release
	// tree has the tests and the clients. isOld says that it is a release's.
	tree  string
	isOld bool
	// env chooses the node.
	env []string
	// version and level are what the node must report.
	version string
	level   uint32
}

var kinds = []string{"node", "level", "tests"}

func newPairing(t *testing.T, release real.Release, kind string) pairing {
	tree, old := release.Built(t)
	p := pairing{release: release, tree: real.Root(), version: buildinfo.Version, level: release.Level}
	lockd := today.Lockd()
	switch kind {
	case "node":
		lockd, p.version = old.Lockd(), release.Version
	case "level":
		p.env = []string{"LOCKD_TEST_CREATED_BY=" + string(old)}
	case "tests":
		p.tree, p.isOld, p.level = tree, true, gate.MaxLevel
	}
	p.env = append(p.env, "LOCKD_BINARY="+lockd, "LOCKCTL_BINARY="+today.Lockctl())
	return p
}

// recentReleases returns the last two minor releases, and the newest one below level, because only there do
// the clients use their fallbacks. A patch release changes neither the pairings nor their listed differences.
func recentReleases(all []real.Release, level uint32) (recent []real.Release) {
	minors := slices.DeleteFunc(slices.Clone(all), func(r real.Release) bool {
		return !strings.HasSuffix(r.Version, ".0")
	})
	for i, r := range minors {
		if i >= len(minors)-2 {
			recent = append(recent, r)
		} else if r.Level < level && minors[i+1].Level == level {
			recent = append(recent, r)
		}
	}
	return recent
}

func TestMoreReleasesAddNoPairings(t *testing.T) {
	all := []real.Release{
		{Version: "0.3.0", Level: 3}, {Version: "0.4.0", Level: 4}, {Version: "0.5.0", Level: 5},
		{Version: "0.6.0", Level: 5}, {Version: "0.6.1", Level: 5}, {Version: "0.7.0", Level: 5},
	}
	for _, c := range []struct {
		releases int
		level    uint32
		want     string
	}{
		{3, 5, "0.4.0 0.5.0"},
		{4, 5, "0.4.0 0.5.0 0.6.0"},
		{5, 5, "0.4.0 0.5.0 0.6.0"},
		{6, 5, "0.4.0 0.6.0 0.7.0"},
		{6, 6, "0.6.0 0.7.0"},
	} {
		var got []string
		for _, r := range recentReleases(all[:c.releases], c.level) {
			got = append(got, r.Version)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("after %s, at level %d: got %v, want %s", all[c.releases-1].Version, c.level, got, c.want)
		}
	}
}

func TestPairings(t *testing.T) {
	listed, releases := readDifferences(t), recentReleases(real.Releases, gate.MaxLevel)
	for i, release := range releases {
		for _, kind := range kinds {
			if kind == "level" && release.Level == gate.MaxLevel {
				continue // "make clients" and "make e2e" test that level
			}
			// The short form takes the nodes of the oldest release, and the tests of the newest one.
			isShort := i == 0 && kind != "tests" || i == len(releases)-1 && kind == "tests"
			if !real.Long() && !isShort {
				continue
			}
			name := release.Version + "/" + kind
			for _, s := range []suite{scripts, scenarios} {
				t.Run(name+"/"+s.name, func(t *testing.T) {
					check(t, s, newPairing(t, release, kind), listed[name+"/"+s.name])
				})
			}
		}
	}
}

// check runs a suite in a pairing, and reports each of its cases as a subtest.
func check(t *testing.T, s suite, p pairing, entries []*entry) {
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
