package lockctl

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockd/test/real"
	"lockd/test/testenv"
)

func TestScriptsUseTheChosenPrograms(t *testing.T) {
	wantChosenPrograms(t, "^TestScripts$/^why_sticky$")
}

func TestTheExamplesUseTheChosenPrograms(t *testing.T) {
	wantChosenPrograms(t, "^TestTheReadmeShowsRealOutput$")
}

func TestScriptsRefuseAChosenProgramThatIsMissing(t *testing.T) {
	for _, variable := range []string{"LOCKD_BINARY", "LOCKCTL_BINARY"} {
		out, err := runTests(t, "^$", variable+"=no/such/program")
		if err == nil || !strings.Contains(out, variable+" must name a program") {
			t.Errorf("with a wrong %s: %v\n%s", variable, err, out)
		}
	}
}

// wantChosenPrograms checks that a test runs the programs in LOCKD_BINARY and LOCKCTL_BINARY. These are wrappers,
// named by relative paths, that record the path by which they were called.
func wantChosenPrograms(t *testing.T, test string) {
	dir := t.TempDir()
	quote := func(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }
	var env []string
	for _, name := range []string{"lockd", "lockctl"} {
		wrapper := filepath.Join(dir, name)
		text := fmt.Sprintf("#!/bin/sh\necho \"$0\" >%s.ran\nexec %s \"$@\"\n",
			quote(wrapper), quote(filepath.Join(string(binaries), name)))
		relative, err := filepath.Rel(real.Root(), wrapper)
		if err := errors.Join(err, testenv.WriteProgram(wrapper, text)); err != nil {
			t.Fatal(err)
		}
		env = append(env, strings.ToUpper(name)+"_BINARY="+relative)
	}
	if out, err := runTests(t, test, env...); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	for _, name := range []string{"lockd", "lockctl"} {
		link, err := os.ReadFile(filepath.Join(dir, name+".ran"))
		if err != nil {
			t.Errorf("%s has not run the chosen %s", test, name)
			continue
		}
		// Each pair of wrappers gets a folder of links below build/, which is empty after the second.
		_ = os.Remove(strings.TrimSpace(string(link)))
		_ = os.Remove(filepath.Dir(string(link)))
	}
}

// runTests runs the short form of some tests of this package in another process, with more variables.
func runTests(t *testing.T, pattern string, env ...string) (string, error) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.short", "-test.run", pattern)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
