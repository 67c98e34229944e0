package compat

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

var (
	record = flag.String("record", "", "add what the product offers to the baseline `NAME`, unless something has gone")
	tree   = flag.String("tree", "", "examine the source in `DIR` instead of this repository")
)

// newest is the baseline that follows the branch. It sorts after all version numbers.
const newest = "main"

func TestNothingHasGone(t *testing.T) {
	real.NeedTools(t, "compat", "python3", "npm", "javac")
	testdata := filepath.Join(real.Root(), "test", "compat", "testdata")
	lists := baselines{folder: filepath.Join(testdata, "lists"), last: newest}
	if *record != "" {
		lists.last = *record
	}
	if *tree != "" {
		t.Chdir(*tree)
	}
	t.Run("go", func(t *testing.T) {
		stubs := stubsOf(t, real.Root())
		gone, added := lists.compareAPI(t, installApidiff(t), stubs)
		if judge(t, gone, added) {
			write(t, lists.file(".api"), stubs)
		}
	})
	t.Run("names", func(t *testing.T) {
		binaries, err := real.Build(false)
		must(t, err)
		promised := lists.names(t)
		offered := slices.Concat(commandLines(t, binaries), serverSettings(t, binaries),
			pythonExports(t, testdata), typescriptExports(t, testdata), javaExports(t, testdata))
		t.Run("cluster", func(t *testing.T) { // a subtest, so that the logs of the nodes do not bury the verdict
			cluster := real.Start(t, binaries, 3)
			offered = slices.Concat(offered,
				routes(t, cluster), metrics(t, cluster, promised), clientVariables(t, binaries, cluster.Leader()))
		})
		added := without(offered, promised)
		if judge(t, without(promised, offered), added) {
			lists.addNames(t, added)
		}
	})
}

// judge reports what has gone and what no baseline guards. It returns true if the caller should
// record the additions. It never does after a failure, so recording cannot drop a promise.
func judge(t *testing.T, gone, added []string) (shouldRecord bool) {
	t.Helper()
	if len(gone) > 0 {
		t.Errorf("promised, but gone or changed (see docs/COMPATIBILITY.md):\n%s", strings.Join(gone, "\n"))
	}
	if len(added) > 0 && *record == "" {
		t.Errorf("new; hide it, or promise it with 'make compat-record':\n%s", strings.Join(added, "\n"))
	}
	return *record != "" && len(added) > 0 && !t.Failed()
}

// baselines are the lists in folder whose names sort no later than last.
type baselines struct{ folder, last string }

// file returns the file of the last baseline.
func (b baselines) file(extension string) string { return filepath.Join(b.folder, b.last+extension) }

func (b baselines) files(t *testing.T, extension string) []string {
	all, err := filepath.Glob(filepath.Join(b.folder, "*"+extension))
	must(t, err)
	return slices.DeleteFunc(all, func(file string) bool { return file > b.file(extension) })
}

// compareAPI returns the incompatible changes since any baseline, and the additions since the last.
func (b baselines) compareAPI(t *testing.T, tool apidiff, stubs string) (gone, added []string) {
	added = []string{"the whole Go API"}
	for _, file := range b.files(t, ".api") {
		incompatible, compatible := tool.compare(t, read(t, file), stubs)
		gone = append(gone, incompatible...)
		if file == b.file(".api") {
			added = compatible
		}
	}
	return without(gone, nil), added
}

func (b baselines) names(t *testing.T) (all []string) {
	for _, file := range b.files(t, ".txt") {
		all = append(all, lines(read(t, file))...)
	}
	return all
}

func (b baselines) addNames(t *testing.T, added []string) {
	old, err := os.ReadFile(b.file(".txt"))
	if !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
	write(t, b.file(".txt"), strings.Join(without(append(lines(string(old)), added...), nil), "\n")+"\n")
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
	must(t, os.MkdirAll(filepath.Dir(file), 0o755))
	must(t, os.WriteFile(file, []byte(text), 0o644))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
