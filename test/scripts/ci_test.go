package scripts

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// newCIClone returns a clone with the real .ci/run. Its make only records its arguments, and fails if the file
// .git/TARGET exists.
func newCIClone(t *testing.T) clone {
	c := newClone(t)
	c.write(".ci/readme", "#!/bin/sh\necho readme >>.git/ran\n")
	c.write(".git/bin/make", "#!/bin/sh\necho \"$*\" >>.git/ran\ntest ! -e .git/$1\n")
	c.succeeds(`cp "$ROOT/.ci/run" .ci`)
	return c
}

const runCI = `PATH="$PWD/.git/bin:$PATH" .ci/run `

// runHalf returns the suites whose tools a half of CI installs, and its steps without the word make.
func (c clone) runHalf(half string) (installed, steps []string) {
	c.Helper()
	c.succeeds(runCI + half)
	calls := strings.Split(c.ran(), ", ")
	suites, ok := strings.CutPrefix(calls[0], "deps SUITE=")
	if !ok {
		c.Fatalf(".ci/run %s begins with make %s, and not by installing its tools", half, calls[0])
	}
	if calls[1] != "build" {
		c.Fatalf(".ci/run %s runs make %s before it has filled the build cache", half, calls[1])
	}
	return strings.Fields(suites), calls[2:]
}

// suitesBetween returns the rules of the Makefile's targets between two headings, by name.
func (c clone) suitesBetween(from, to string) map[string]string {
	c.Helper()
	text := c.succeeds(`sed -n '/^##. ` + from + `/,/^##. ` + to + `/p' "$ROOT/Makefile"`)
	rules := make(map[string]string)
	target := regexp.MustCompile(`(?m)^(?:[a-z0-9-]+: LENGTH = short\n)?([a-z0-9-]+):.*## .*\n(?:\t.*\n)*`)
	for _, match := range target.FindAllStringSubmatch(text, -1) {
		rules[match[1]] = match[0]
	}
	if len(rules) < 15 {
		c.Fatalf("found only %d suites in the Makefile between %q and %q", len(rules), from, to)
	}
	return rules
}

func targetOf(step string) string { return strings.Fields(step)[0] }

func TestEverySuiteOfCIRunsInExactlyOneHalf(t *testing.T) {
	c := newCIClone(t)
	_, quick := c.runHalf("")
	_, system := c.runHalf("system")
	runs := make(map[string]int)
	for _, step := range slices.Concat(quick, system) {
		runs[targetOf(step)]++
	}
	suites := c.suitesBetween("Before you send a change", "Long suites that both leave out")
	delete(suites, "deps")
	delete(suites, "test") // the next test checks each of its packages
	suites["readme"], suites["docs"] = "", ""
	for name := range suites {
		if runs[name] != 1 {
			t.Errorf("%s runs %d times in the two halves of .ci/run", name, runs[name])
		}
	}
	// Regressions have come from the clients and lockctl, so every change runs their suites.
	for _, name := range []string{"readme", "lint", "compat", "e2e", "clients", "java", "jobs", "interop"} {
		if !slices.ContainsFunc(quick, func(step string) bool { return targetOf(step) == name }) {
			t.Errorf("a plain .ci/run leaves out %s", name)
		}
	}
}

func TestEachPackageWithLongTestsRunsInExactlyOneHalf(t *testing.T) {
	c := newCIClone(t)
	expand := func(text string) []string {
		return strings.Fields(c.succeeds(`make -s -C "$ROOT" --eval 'expand: ; @echo ` + text + `' expand`))
	}
	var got []string
	for _, half := range []string{"", "system"} {
		_, steps := c.runHalf(half)
		for _, step := range steps {
			if packages, found := strings.CutPrefix(step, "test LENGTH=long PACKAGES="); found {
				got = append(got, expand(packages)...)
			}
		}
	}
	slices.Sort(got)
	if want := expand("$(LONG_OR_ROOT)"); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the halves run the long tests of %v, want %v", got, want)
	}
}

func TestEveryLongFormRunsInCIOrInTheReleaseCheck(t *testing.T) {
	c := newCIClone(t)
	_, quick := c.runHalf("")
	_, system := c.runHalf("system")
	beforeRelease := c.succeeds("sed -n \"/^table='/,/^'/p\" scripts/release-check")
	suites := c.suitesBetween("Suites ", "Measure")
	delete(suites, "race") // it only runs race-packages and race-suites
	for name, rule := range suites {
		longForm := name
		if strings.HasPrefix(rule, name+": LENGTH = short") {
			longForm += " LENGTH=long"
		}
		hasTwoForms := strings.Contains(rule, "by_length") || strings.Contains(rule, "TEST_AT_LENGTH")
		isWholeInCI := !hasTwoForms && slices.Contains(slices.Concat(quick, system), name)
		isInReleaseCheck := regexp.MustCompile(`(?m) make ` + longForm + `( [A-Z]+=\w+)?$`).MatchString(beforeRelease)
		if !isWholeInCI && !isInReleaseCheck {
			t.Errorf("neither .ci/run nor scripts/release-check runs make %s", longForm)
		}
	}
}

func TestEachHalfInstallsOnlyTheToolsOfItsSteps(t *testing.T) {
	c := newCIClone(t)
	for _, half := range []string{"", "system"} {
		installed, steps := c.runHalf(half)
		var want []string
		for _, step := range steps {
			// The README needs only Go and make, and so does the short form of bench-test.
			if step != "readme" && step != "bench-test" {
				want = append(want, targetOf(step))
			}
		}
		slices.Sort(installed)
		slices.Sort(want)
		if !slices.Equal(installed, want) {
			t.Errorf(".ci/run %s installs the tools of %v, want %v", half, installed, want)
		}
		for _, suite := range installed {
			if out, _ := c.run("scripts/deps check " + suite); strings.Contains(out, "there is no suite") {
				t.Errorf(".ci/run %s: %s", half, out)
			}
		}
	}
}

func TestAFailedStepFailsItsHalfAndTheOtherStepsStillRun(t *testing.T) {
	c := newCIClone(t)
	for _, half := range []string{"", "system"} {
		_, steps := c.runHalf(half)
		for _, step := range slices.DeleteFunc(slices.Clone(steps), func(s string) bool { return s == "readme" }) {
			c.write(".git/"+targetOf(step), "")
			c.fails(runCI+half, "== make "+step+": FAILED")
			if calls := c.ran(); strings.Count(calls, ", ") != len(steps)+1 {
				t.Errorf("after %s failed, .ci/run %s ran only: %s", step, half, calls)
			}
			c.succeeds("rm .git/" + targetOf(step))
		}
	}
}

func TestCIRefusesAnUnknownHalf(t *testing.T) {
	c := newCIClone(t)
	for _, arguments := range []string{"sytem", "system quick", "--help"} {
		c.fails(runCI+arguments, "usage: .ci/run [system]")
	}
	if calls := c.ran(); calls != "" {
		t.Errorf("it ran %s", calls)
	}
}
