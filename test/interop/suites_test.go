package interop

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// A suite is a test of another package, whose subtests are the cases.
type suite struct {
	name, folder, test string
	// probe is the test that prints the versions.
	probe string
	// short matches the cases of the short form. They must not depend on timing.
	short string
	// skip matches the tests that no pairing runs.
	skip string
	// prepare makes the pairing's tree ready. It returns more arguments and variables for "go test".
	prepare func(*testing.T, pairing) (args, env []string)
}

var scripts = suite{
	name: "scripts", folder: "test/lockctl", test: "TestScripts", probe: "TestScripts/version",
	short: "^(run_(limit|limit_waits|key_limit|shared|any|nested|tree|wait|build_number|exit_codes)|hold_release|" +
		"lock_export|lock_long_wait|release_success|break_key|watch_events|why_tree)$",
	skip:    "^TestScripts$/^noproc_", // they build a lockctl from their own tree
	prepare: prepareScripts,
}

var scenarios = suite{
	name: "scenarios", folder: "test/clients", test: "TestAllClientsKeepTheSamePromises",
	probe:   "TestANodeReportsItsVersionAndLevel",
	short:   "^admits_a_limit",
	prepare: prepareScenarios,
}

// A result is that of one test. Its action is pass, fail or skip.
type result struct{ name, action, output string }

// run returns the result of the probe, and those of the cases that match chosen.
func (s suite) run(t *testing.T, p pairing, chosen string) (probe result, cases []result) {
	args, env := s.prepare(t, p)
	pattern := fmt.Sprintf("^%s$|^%s$/(%s)", strings.ReplaceAll(s.probe, "/", "$/^"), s.test, chosen)
	flags := []string{"-vet=off", "-count=1", "-parallel=4", "-timeout", real.ByLength("30m", "5m"), "-skip", s.skip}
	args = slices.Concat([]string{"test", "-json", "-run", pattern}, flags, args)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Stderr = filepath.Join(p.tree, s.folder), t.Output()
	cmd.Env = slices.Concat(cmd.Environ(), p.env, env)
	events, err := cmd.Output()
	results := readResults(t, events)
	for _, name := range slices.Sorted(maps.Keys(results)) {
		r := results[name]
		if r.action == "" {
			t.Fatalf("%s has not finished:\n%s%s", name, r.output, results[""].output)
		}
		if inner, isCase := strings.CutPrefix(name, s.test+"/"); isCase && name != s.probe {
			cases = append(cases, result{inner, r.action, r.output})
		}
	}
	hasFailedCase := slices.ContainsFunc(cases, func(r result) bool { return r.action == "fail" })
	if err != nil && !hasFailedCase {
		t.Fatalf("go test: %v\n%s%s%s", err, results[""].output, results[s.test].output, results[s.probe].output)
	}
	return results[s.probe], cases
}

// readResults reads the output of "go test -json". The package's own result has the name "".
func readResults(t *testing.T, events []byte) map[string]result {
	results := make(map[string]result)
	for decoder := json.NewDecoder(bytes.NewReader(events)); decoder.More(); {
		var e struct{ Action, Test, Output string }
		must(t, decoder.Decode(&e))
		r := results[e.Test]
		if e.Action == "pass" || e.Action == "fail" || e.Action == "skip" {
			r.action = e.Action
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			r.output += e.Output
		}
		results[e.Test] = r
	}
	return results
}

// continueVariable makes a script continue after a line that fails.
const continueVariable = "LOCKD_TEST_CONTINUE"

// prepareScripts makes a harness obey continueVariable.
func prepareScripts(t *testing.T, p pairing) (args, env []string) {
	const harness, field = "test/lockctl/script_test.go", "RequireUniqueNames:"
	text := read(t, p.tree, harness)
	if !strings.Contains(text, field) {
		t.Fatalf("%s has no %s, beside which this test sets ContinueOnError", harness, field)
	}
	added := fmt.Sprintf(`ContinueOnError: os.Getenv(%q) != "", `, continueVariable)
	return []string{overlay(t, p.tree, map[string]string{harness: strings.Replace(text, field, added+field, 1)})}, nil
}

// prepareScenarios installs the release's clients. The Makefile has installed today's.
func prepareScenarios(t *testing.T, p pairing) (args, env []string) {
	if os.Getenv("LOCKD_DRIVERS") == "" {
		t.Skip("this test needs the installed clients: run 'make interop'")
	}
	if !p.isOld {
		return nil, nil
	}
	if real.Long() { // the other clients take a minute to install
		return nil, []string{"LOCKD_DRIVERS=" + lastRelease.Drivers(t)}
	}
	drivers := filepath.Join(p.tree, "build", "clients")
	execute(t, p.tree, "go", "build", "-o", drivers+"/driver", "test/clients/testdata/driver.go")
	args = []string{"-skip", "^TestAllClients/./^(Python|TypeScript|Java)$"}
	return args, []string{"LOCKD_DRIVERS=" + drivers}
}

// overlay returns the flag that makes go compile the texts in edits in place of those files of tree.
func overlay(t *testing.T, tree string, edits map[string]string) string {
	replacements := make(map[string]string)
	for file, text := range edits {
		replacement := filepath.Join(t.TempDir(), filepath.Base(file))
		must(t, os.WriteFile(replacement, []byte(text), 0o644))
		replacements[filepath.Join(tree, file)] = replacement
	}
	path := filepath.Join(t.TempDir(), "overlay.json")
	config, err := json.Marshal(map[string]any{"Replace": replacements})
	must(t, err)
	must(t, os.WriteFile(path, config, 0o644))
	return "-overlay=" + path
}

func execute(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

func read(t *testing.T, dir, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, file))
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
