package scripts

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// The real suites take hours. Those of this Makefile write down how they were called, and then run
// the script .git/SUITE if it exists.
const quickMakefile = `ROW ?=
RELEASE_GO ?= go1.99.1
release-check:
	@scripts/release-check run $(SUITE)
vulncheck:
	@test -z "$(VULN_STRICT)" || test $(RELEASE_GO) != go1.99.0
deps:
	@touch .git/installed
Makefile always: ;
%:: always
	@echo $@ $(VERSIONS) $(MUTANTS) $(if $(SINCE),since) $(ROW) $(SEED) $(LOCKD_BINARY) >>.git/ran
	@test "$(NO_SKIPS)" = 1
	@test ! -e .git/$@ || sh .git/$@
.PHONY: always release-check
`

func newReleaseClone(t *testing.T) clone {
	c := newClone(t)
	c.write(".ci/run", "#!/bin/sh\necho ${1:-ci} >>.git/ran\ntest ! -e .git/${1:-ci}\n")
	c.commit("Makefile", quickMakefile)
	return c
}

// ran returns the suites that have run since the last call.
func (c clone) ran() string {
	c.Helper()
	return strings.ReplaceAll(strings.TrimSpace(c.succeeds("touch .git/ran; cat .git/ran; rm .git/ran")), "\n", ", ")
}

func (c clone) checkRuns(tier, want string) {
	c.Helper()
	c.succeeds("make release-check SUITE=" + tier)
	if got := c.ran(); got != want {
		c.Fatalf("ran %q, want %q", got, want)
	}
}

const minorSuites = "ci, system, compare-speed, jobs, search, fuzz, sim, e2e, compare-clients, " +
	"clients, fault, race-packages, interop, virtual"

func TestTheReleaseCheckResumesAfterAFailureOrAnInterruption(t *testing.T) {
	c := newReleaseClone(t)
	c.write(".git/fuzz", "echo the suite is red; exit 1")
	c.write(".git/interop", "kill -KILL $(cat .git/pid)")
	c.fails("echo $$ >.git/pid; exec scripts/release-check run", "the suite is red")
	c.fails("scripts/release-check status", "fuzz             DUE: it failed")
	c.ran()
	c.succeeds("rm .git/fuzz .git/interop")
	c.checkRuns("", "fuzz, interop, virtual")
	c.checkRuns("", "")
	c.succeeds("scripts/release-check status")
}

func TestAnotherCloneResumesFromTheSavedResults(t *testing.T) {
	c := newReleaseClone(t)
	c.succeeds("make release-check")
	c.write(".git/disk", "exit 1")
	c.fails("make release-check SUITE=disk", "disk FAILED")
	c.succeeds("scripts/release-check save && scripts/release-check save")
	c.commit("test/jobs/kinds.go", "fixed")

	const inOther = "cd .git/other && "
	c.succeeds("git clone -q . .git/other")
	c.succeeds(inOther + "make release-check && scripts/release-check save")
	if got, want := c.succeeds(inOther+"cat .git/ran"), "ci\nsystem\ndisk\n"; got != want {
		t.Errorf("the other clone ran %q, want %q", got, want)
	}

	// The first clone's older results neither hide nor overwrite the newer ones.
	c.succeeds("git pull -q --ff-only .git/other && scripts/release-check save && scripts/release-check status")
	c.succeeds("rm -r .git/release-check && scripts/release-check status")

	unknown := strings.Repeat("1", 40)
	c.commit(".ci/passed.txt", "jobs "+unknown+" passed 1\ndisk "+unknown+" failed 1\n")
	c.fails("scripts/release-check status", "jobs             DUE: it has not passed")
	c.fails("scripts/release-check status", "disk             DUE: it failed")
}

func TestAFixRepeatsCIAndInTheCoreThreeMoreSuites(t *testing.T) {
	c := newReleaseClone(t)
	c.checkRuns("minor", minorSuites)
	const core = "ci, system, sim, fault, virtual"
	for _, fix := range []struct{ file, want string }{
		{"CHANGELOG.md", ""},
		{"cluster/raftstore/DESIGN.md", ""},
		{"an unknown/file", "ci, system"},
		{"gate/acquire.go", core},
		{"fsm/messages.go", core},
		{"cluster/raftstore/store.go", core},
	} {
		c.commit(fix.file, "fixed")
		c.checkRuns("minor", fix.want)
	}
	c.succeeds("git mv gate/acquire.go CONTRIBUTING.md && git commit -q --amend -m moved")
	c.checkRuns("minor", core)
	c.checkRuns("jobs", "jobs") // a suite that is named runs after any change
}

func TestResultsOfAnEarlierReleaseDoNotCount(t *testing.T) {
	c := newReleaseClone(t)
	c.checkRuns("minor", minorSuites)
	c.succeeds("git commit -q --allow-empty -m 'release: fix the script'")
	c.checkRuns("minor", "")
	c.write(".git/disk", "exit 1")
	c.fails("make release-check SUITE=disk", "disk FAILED")
	c.ran()
	c.succeeds("scripts/release-check save && git commit -q --allow-empty -m 'release: 0.1.0'")
	c.checkRuns("minor", minorSuites)
}

func TestEverythingPrintsNewSeedsAndRepeatsOneThatFailed(t *testing.T) {
	c := newReleaseClone(t)
	out := c.succeeds("make release-check SUITE=everything")
	c.succeeds("test -e .git/installed") // the tools that neither half of CI needs
	first := c.ran()
	seeded := regexp.MustCompile(`(\w+) (\d+)`).FindAllStringSubmatch(first, -1)
	if len(seeded) != 6 || !strings.HasSuffix(first, "mutants all") {
		t.Fatalf("ran %q, want all suites, and six with a seed", first)
	}
	c.write(".git/pin", "exit 1")
	c.fails("make release-check SUITE=everything", "pin FAILED")
	second := c.ran()
	for _, run := range seeded {
		target, seed := run[1], run[2]
		if !strings.Contains(out, "SEED="+seed) || strings.Contains(second, run[0]) {
			t.Errorf("the seed of %q is not printed, or is used again in %q:\n%s", run[0], second, out)
		}
		if !strings.Contains(c.succeeds(`make -n -C "$ROOT" `+target+" SEED="+seed), seed) {
			t.Errorf("make %s ignores SEED", target)
		}
	}
	c.succeeds("rm .git/pin")
	c.checkRuns("patch", regexp.MustCompile(`pin \d+`).FindString(second))
}

func TestOnlyTheMissedMutantsRunAgain(t *testing.T) {
	c := newReleaseClone(t)
	c.commit("test/mutants/tables/gate.txt", "mutant one\n\nmutant two\n\nmutant three\n")
	const verdicts = "echo 'caught one'; echo 'SURVIVED two'; echo 'UNSOUND three'; echo 'STALE removed'; "
	for _, run := range []struct{ output, want string }{
		{verdicts + "echo 'mutants: interrupted'", "mutants all"},
		{verdicts + "echo 'mutants: 3 of 4 not caught'", "mutants all"},
		{"echo 'caught two'; echo 'TIMEOUT three'; echo 'mutants: 1 of 2 not caught'", "mutants two three since"},
	} {
		c.write(".git/mutants", run.output+"; exit 1")
		c.fails("make release-check SUITE=mutants", "mutants          DUE")
		if got := c.ran(); got != run.want {
			t.Fatalf("ran %q, want %q", got, run.want)
		}
	}
	c.succeeds("rm .git/mutants && make release-check SUITE=mutants")
	if got, want := c.ran(), "mutants three since"; got != want {
		t.Errorf("ran %q, want %q", got, want)
	}
}

func TestOnlyAWholeSuiteOnCommittedFilesCounts(t *testing.T) {
	c := newReleaseClone(t)
	c.succeeds("LOCKD_BINARY=/bin/false make release-check SUITE=slow ROW=fsync")
	if got := c.ran(); got != "slow" {
		t.Errorf("ran %q, want slow without the caller's options", got)
	}
	c.fails("make release-check SUITE=solw", "there is no suite solw")
	c.write(".git/pin", "touch edited")
	c.fails("make release-check SUITE=pin", "the files changed while pin ran")
	c.fails("make release-check", "commit your changes first")
	c.fails("scripts/release-check status pin", "pin              DUE")
}

// begun is the output of a release that has passed all its checks. The clone stops it there.
const begun = "the release has begun"

// newCloneAfterARelease returns a clone whose last release is 0.1.0, at level 1.
func newCloneAfterARelease(t *testing.T) clone {
	c := newReleaseClone(t)
	c.write(".git/docs", "echo "+begun+"; exit 1")
	c.write("internal/buildinfo/buildinfo.go", `const Version = "0.2.0-dev"`)
	c.write("gate/level.go", "const MaxLevel = 1")
	c.write("fsm/levels_test.go", "const releasedLevel = 1")
	c.write("test/e2e/testdata/make-sample.sh", "fill1() { :; }")
	c.commit("CHANGELOG.md", "## Unreleased\n\n- A change.\n\n## 0.1.0\n")
	return c
}

func TestAReleaseIsRefusedUntilItsTierHasPassed(t *testing.T) {
	c := newCloneAfterARelease(t)
	c.fails("scripts/release 0.1.1", "run 'make release-check SUITE=patch'")
	c.checkRuns("patch", "ci, system")
	c.fails("scripts/release 0.1.1", begun)
	c.fails("scripts/release 0.2.0", "run 'make release-check SUITE=minor'")
	c.fails("scripts/release 1.1.0", "run 'make release-check SUITE=minor'")
	c.succeeds("make release-check")
	c.fails("scripts/release 0.2.0", begun)
	c.commit("test/sim/sim.go", "fixed")
	c.fails("scripts/release 0.1.1", "DUE: test/sim/sim.go has changed")
}

func TestAReleaseIsRefusedUntilBothHalvesOfCIHavePassed(t *testing.T) {
	for passed, other := range map[string]string{"ci": "system", "system": "ci"} {
		t.Run(passed, func(t *testing.T) {
			c := newCloneAfterARelease(t)
			c.checkRuns(passed, passed)
			c.fails("scripts/release 0.1.1", fmt.Sprintf("%-16s DUE: it has not passed", other))
			c.write(".git/"+other, "")
			c.fails("make release-check SUITE=patch", other+" FAILED")
			c.fails("scripts/release 0.1.1", fmt.Sprintf("%-16s DUE: it failed", other))
			c.succeeds("rm .git/" + other + " && make release-check SUITE=patch")
			c.fails("scripts/release 0.1.1", begun)
		})
	}
}

// newCloneWithVersions adds the files in which a release sets its version.
func newCloneWithVersions(t *testing.T) clone {
	c := newCloneAfterARelease(t)
	const npm = "\"name\": \"lockd\"\n\"version\": \"0.2.0-dev\""
	for file, text := range map[string]string{
		"clients/python/pyproject.toml":        `version = "0.2.0.dev0"`,
		"clients/python/lockd/__init__.py":     `__version__ = "0.2.0.dev0"`,
		"package.json":                         npm,
		"clients/typescript/package.json":      npm,
		"clients/typescript/package-lock.json": npm,
		"clients/java/pom.xml":                 "<artifactId>lockd<\n0.2.0-dev",
		"README.md":                            "The current release is 0.1.0",
		"docs/OPERATIONS.md":                   "^release: 0.1.0",
		"docs/clients/go.md":                   "v0.1.0",
		".git/bin/go":                          "#!/bin/sh",
		".git/docs":                            "",
	} {
		c.write(file, text+"\n")
	}
	return c
}

func TestAReleaseDeletesTheSavedResults(t *testing.T) {
	c := newCloneWithVersions(t)
	c.write(".git/build", "echo the release is committed; exit 1")
	c.succeeds("git add -A && git commit -q -m versions && make release-check SUITE=patch")
	c.succeeds("scripts/release-check save && test -e .ci/passed.txt")
	c.fails(`NO_SKIPS=1 PATH="$PWD/.git/bin:$PATH" scripts/release 0.1.1`, "the release is committed")
	if got := c.succeeds("git log -1 --format=%s; git ls-tree --name-only HEAD:.ci"); got != "release: 0.1.1\nrun\n" {
		t.Errorf("the last commit and its files in .ci are:\n%s", got)
	}
}

func TestAReleaseDeletesTheDifferencesFromThePreviousOne(t *testing.T) {
	const file, header = "test/interop/testdata/differences.txt", "#   == SUITE in PAIRING...\n"
	c := newCloneWithVersions(t)
	c.write(file, header+"== scripts in tests\n\n# A reason.\nrun_wait: refused\n")
	c.write("test/e2e/testdata/make-sample.sh", "#!/bin/sh\nfill1() { :; }\n")
	c.write("test/e2e/released_test.go", "var samples = {\n}\n")
	c.write("test/real/releases.go", "var Releases = {\n}\n")
	c.succeeds("git add -A && git commit -q -m versions && make release-check SUITE=patch")
	c.succeeds(`NO_SKIPS=1 PATH="$PWD/.git/bin:$PATH" scripts/release 0.1.1`)
	if got := c.succeeds("git show HEAD:" + file); got != header {
		t.Errorf("after the release, %s is:\n%s", file, got)
	}
}

func TestAFailureInAHigherTierBlocksAPatchRelease(t *testing.T) {
	c := newCloneAfterARelease(t)
	c.write(".git/fuzz", "touch failing-input; exit 1")
	c.fails("make release-check SUITE='ci fuzz'", "fuzz FAILED")
	c.fails("rm failing-input && scripts/release 0.1.1", "fuzz             DUE: it failed")
	c.succeeds("rm .git/fuzz && make release-check SUITE=patch")
	c.fails("scripts/release 0.1.1", begun)
}

func TestAPatchReleaseCannotRaiseTheLevel(t *testing.T) {
	c := newCloneAfterARelease(t)
	c.commit("gate/level.go", "const MaxLevel = 2")
	c.fails("scripts/release 0.1.1", "must stay at level 1")
}

func TestAVulnerableGoAllowsOnlyASourceRelease(t *testing.T) {
	c := newCloneAfterARelease(t)
	c.checkRuns("patch", "ci, system")
	c.fails("RELEASE_GO=local scripts/release 0.1.1", "write it like")
	c.fails("RELEASE_GO=go1.99.0 scripts/release 0.1.1", "scripts/release --source-only 0.1.1")
	c.fails("RELEASE_GO=go1.99.0 scripts/release --source-only 0.1.1", begun)
}
