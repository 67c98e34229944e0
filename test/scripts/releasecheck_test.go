package scripts

import (
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// The real suites take hours. Those of this Makefile write down how they were called, and then run
// the script .git/SUITE if it exists.
const quickMakefile = `ROW ?=
release-check:
	@scripts/release-check run $(SUITE)
Makefile always: ;
%:: always
	@echo $@ $(VERSIONS) $(MUTANTS) $(if $(SINCE),since) $(ROW) $(LOCKD_BINARY) >>.git/ran
	@test "$(NO_SKIPS)" = 1
	@test ! -e .git/$@ || sh .git/$@
.PHONY: always release-check
`

func newReleaseClone(t *testing.T) clone {
	c := newClone(t)
	c.write(".ci/run", "#!/bin/sh\necho ci >>.git/ran\n")
	c.commit("Makefile", quickMakefile)
	return c
}

// ran returns the suites that have run since the last call.
func (c clone) ran() string {
	c.Helper()
	return strings.ReplaceAll(strings.TrimSpace(c.succeeds("touch .git/ran; cat .git/ran; rm .git/ran")), "\n", ", ")
}

func (c clone) checkRuns(want string) {
	c.Helper()
	c.succeeds("make release-check")
	if got := c.ran(); got != want {
		c.Fatalf("ran %q, want %q", got, want)
	}
}

func TestTheReleaseCheckResumesAfterAFailureOrAnInterruption(t *testing.T) {
	c := newReleaseClone(t)
	c.write(".git/disk", "echo the disk suite is red; exit 1")
	c.write(".git/virtual", "kill -KILL $(cat .git/pid)")
	c.fails("echo $$ >.git/pid; exec scripts/release-check run", "the disk suite is red")
	c.fails("scripts/release-check status", "disk             DUE: it has not passed")
	c.ran()
	c.succeeds("rm .git/disk .git/virtual")
	c.checkRuns("disk, virtual, sim, mutants all")
	c.checkRuns("")
	c.succeeds("scripts/release-check status")
}

func TestAnotherCloneResumesFromTheSavedPasses(t *testing.T) {
	c := newReleaseClone(t)
	c.write(".git/disk", "exit 1")
	c.fails("make release-check", "disk FAILED")
	c.succeeds("scripts/release-check save && scripts/release-check save")
	c.commit("test/jobs/kinds.go", "fixed")

	const inOther = "cd .git/other && "
	c.succeeds("git clone -q . .git/other")
	c.succeeds(inOther + "make release-check && scripts/release-check save")
	if got, want := c.succeeds(inOther+"cat .git/ran"), "ci\njobs\ndisk\nmutants since\n"; got != want {
		t.Errorf("the other clone ran %q, want %q", got, want)
	}

	// The first clone's older results neither hide nor overwrite the newer ones.
	c.succeeds("git pull -q --ff-only .git/other && scripts/release-check save && scripts/release-check status")
	c.succeeds("rm -r .git/release-check && scripts/release-check status")

	c.commit(".ci/passed.txt", "disk "+strings.Repeat("1", 40)+"\n")
	c.fails("scripts/release-check status disk", "DUE: it has not passed")
}

func TestAfterAFixOnlyTheAffectedSuitesRunAgain(t *testing.T) {
	c := newReleaseClone(t)
	c.succeeds("make release-check")
	withAllMutants := c.ran()
	everything := strings.Replace(withAllMutants, "mutants all", "mutants since", 1)
	for _, fix := range []struct{ file, want string }{
		{"CHANGELOG.md", ""},
		{"test/attack/work_test.go", "ci, attack, race, mutants since"},
		{"clients/python/setup.py", "ci, bench-test, clients, interop, versions oldest, versions newest, mutants since"},
		{"test/lockctl/testdata/script/top.txtar", "ci, e2e, race, interop, mutants since"},
		{"test/interop/testdata/differences.txt", "ci, interop"},
		{"cluster/node_test.go", "ci, search, fuzz, race, mutants since"},
		{"test/real/proxy.go", withAllMutants},
		{"gate/acquire.go", everything},
		{"an unknown/file", everything},
	} {
		c.commit(fix.file, "fixed")
		c.checkRuns(fix.want)
	}
	c.succeeds("git mv gate/acquire.go CONTRIBUTING.md && git commit -q --amend -m moved")
	c.checkRuns(everything)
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
	c.fails("scripts/release-check status", "pin              DUE")
}

func TestAReleaseIsRefusedUntilEverySuiteHasPassed(t *testing.T) {
	c := newReleaseClone(t)
	c.write("internal/buildinfo/buildinfo.go", `const Version = "0.2.0-dev"`)
	c.write("gate/level.go", "const MaxLevel = 1")
	c.write("test/e2e/testdata/make-sample.sh", "fill1() { :; }")
	c.commit("CHANGELOG.md", "## Unreleased\n\n- A change.\n\n## 0.1.0\n")
	c.fails("scripts/release 0.2.0", "run 'make release-check'")
	c.succeeds("make release-check")
	c.commit("test/sim/sim.go", "fixed")
	c.fails("scripts/release 0.2.0", "DUE: test/sim/sim.go has changed")
	c.succeeds("make release-check")
	c.write(".git/docs", "echo the release has begun; exit 1")
	c.fails("scripts/release 0.2.0", "the release has begun")
}

func TestEverySuiteRunsInCIOrInTheReleaseCheck(t *testing.T) {
	c := newClone(t)
	ci := c.succeeds(`cat "$ROOT/.ci/run"`)
	beforeRelease := c.succeeds("sed -n \"/^table='/,/^'/p\" scripts/release-check")
	suites := c.succeeds(`sed -n '/^##+ Suites that CI runs/,/^##+ Measure/p' "$ROOT/Makefile"`)
	targets := regexp.MustCompile(`(?m)^([a-z0-9-]+):.*## .*\n(?:\t.*\n)*`).FindAllStringSubmatch(suites, -1)
	if len(targets) < 20 {
		t.Fatalf("found only %d suites in the Makefile", len(targets))
	}
	for _, target := range targets {
		name, rule := target[1], target[0]
		longForm := name
		if strings.Contains(suites, "\n"+name+": LENGTH = short") {
			longForm += " LENGTH=long"
		}
		hasTwoForms := strings.Contains(rule, "by_length") || strings.Contains(rule, "TEST_AT_LENGTH")
		isWholeInCI := !hasTwoForms && strings.Contains(ci, "'make "+name+"'")
		isInReleaseCheck := regexp.MustCompile(`(?m)^\S+ +make ` + longForm + `( [A-Z]+=\w+)?$`).MatchString(beforeRelease)
		if !isWholeInCI && !isInReleaseCheck {
			t.Errorf("neither .ci/run nor scripts/release-check runs make %s", longForm)
		}
	}
}

func TestAChangeOfAnImportedPackageMakesASuiteDue(t *testing.T) {
	c := newReleaseClone(t)
	c.succeeds("make release-check")
	importers := make(map[string][]string)
	for suite, folder := range map[string]string{
		"attack": "test/attack", "clients": "test/clients", "disk": "test/disk", "e2e": "test/e2e",
		"fault": "test/fault", "jobs": "test/jobs", "load": "test/load", "pin": "test/levels", "search": "gate",
		"sim": "test/sim", "slow": "test/slow", "virtual": "test/virtual", "interop": "test/interop",
	} {
		list := exec.Command("go", "list", "-deps", "-test", "-f", "{{.Dir}}", "./"+folder)
		list.Dir = real.Root()
		out, err := list.Output()
		if err != nil {
			t.Fatal(err)
		}
		for dir := range strings.Lines(string(out)) {
			if inner, isOurs := strings.CutPrefix(strings.TrimSpace(dir), real.Root()+"/"); isOurs {
				segments := strings.Split(inner, "/")
				top := path.Join(segments[:min(2, len(segments))]...) // the script looks no deeper
				if !slices.Contains(importers[top], suite) {
					importers[top] = append(importers[top], suite)
				}
			}
		}
	}
	if len(importers["gate"]) == 0 {
		t.Fatal("no suite imports gate")
	}
	for dir, suites := range importers {
		c.commit(dir+"/x.go", "changed")
		out, _ := c.run("scripts/release-check status " + strings.Join(suites, " "))
		if strings.Count(out, " DUE: ") != len(suites) {
			t.Errorf("these suites import %s, so each must be due after a change there:\n%s", dir, out)
		}
		c.succeeds("git reset -q --hard HEAD~")
	}
}
