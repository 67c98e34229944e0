package compat

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

var record = flag.Bool("record", false, "rewrite the list of names instead of checking it")

func TestTheListHasExactlyTheOfferedNames(t *testing.T) {
	real.NeedTools(t, "compat", "python3", "npm", "javac")
	testdata := filepath.Join(real.Root(), "test", "compat", "testdata")
	list := filepath.Join(testdata, "names.txt")
	listed := lines(read(t, list))
	binaries, err := real.Build(false)
	must(t, err)
	offered := slices.Concat(commandLines(t, binaries), serverSettings(t, binaries),
		goExports(t, real.Root(), publicPackages...),
		pythonExports(t, testdata), typescriptExports(t, testdata), javaExports(t, testdata))
	t.Run("cluster", func(t *testing.T) { // a subtest, so that the logs of the nodes do not bury the verdict
		cluster := real.Start(t, binaries, 3)
		offered = slices.Concat(offered,
			routes(t, cluster), metrics(t, cluster, listed), clientVariables(t, binaries, cluster.Leader()))
	})
	if t.Failed() {
		return // offered is incomplete
	}
	if *record {
		write(t, list, strings.Join(without(offered, nil), "\n")+"\n")
		return
	}
	if gone := without(listed, offered); len(gone) > 0 {
		t.Errorf("gone or changed; restore it, or put the upgrade step into CHANGELOG.md and "+
			"run 'make compat-record':\n%s", strings.Join(gone, "\n"))
	}
	if added := without(offered, listed); len(added) > 0 {
		t.Errorf("new; hide it, or list it with 'make compat-record':\n%s", strings.Join(added, "\n"))
	}
}

// without returns the elements of all that some lacks, sorted and unique.
func without(all, some []string) []string {
	rest := slices.Compact(slices.Sorted(slices.Values(all)))
	return slices.DeleteFunc(rest, func(s string) bool { return slices.Contains(some, s) })
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// output runs a command in dir and returns its standard output. The command must succeed.
func output(t *testing.T, dir string, command ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func write(t *testing.T, file, text string) {
	t.Helper()
	must(t, os.WriteFile(file, []byte(text), 0o644))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
