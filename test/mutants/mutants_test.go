package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"lockd/test/testenv"
)

func TestEachOldTextExistsExactlyOnce(t *testing.T) {
	tree := os.DirFS("../..")
	all, err := loadTables(tree)
	if err != nil || len(all) == 0 {
		t.Fatalf("loaded %d mutants: %v", len(all), err)
	}
	for _, m := range all {
		if _, err := m.editedFiles(tree); err != nil {
			t.Errorf("update %s in %s: %v", m.name, m.table, err)
		}
	}
}

func TestAnEditNeedsOneMatchOfWholeLines(t *testing.T) {
	m := mutant{edits: []edit{{"f", "a\n", "b\n"}}}
	for text, want := range map[string]string{"a\n": "b\n", "xa\na\n": "xa\nb\n", "xa\n": "", "a\na\n": ""} {
		files, err := m.editedFiles(fstest.MapFS{"f": {Data: []byte(text)}})
		if files["f"] != want || (err != nil) != (want == "") {
			t.Errorf("%q became %q (%v), want %q", text, files["f"], err, want)
		}
	}
}

func sampleRow(name string) string {
	return fmt.Sprintf("mutant %s\nfault x\ntest go test ./%[1]s\nwithin 1s\nfile %[1]s/x.go\nold |x\n", name)
}

func TestMalformedTablesAreRefused(t *testing.T) {
	row := sampleRow("a")
	for _, text := range []string{
		row + "\n" + row, row + sampleRow("b"), row + "new y\n", strings.TrimSuffix(row, "old |x\n"),
		strings.Replace(row, "1s", "0s", 1), strings.Replace(row, "./", "", 1),
	} {
		if _, err := loadTables(fstest.MapFS{tablesDir + "/t.txt": {Data: []byte(text)}}); err == nil {
			t.Errorf("accepted:\n%s", text)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, root, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Join(root, filepath.Dir(name)), 0o755))
	must(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
}

func TestChangesSelectTheirMutants(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	testenv.UnsetGitVariables(t)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	root := t.TempDir()
	mustGit := func(args string) {
		_, err := git(root, strings.Fields("-c user.name=test -c user.email=test@example.com "+args)...)
		must(t, err)
	}
	table := sampleRow("a") + "\n" + sampleRow("b") + "\n" + sampleRow("c")
	write(t, root, tablesDir+"/t.txt", table)
	for _, args := range []string{"init", "add .", "commit -m base", "tag base"} {
		mustGit(args)
	}
	for _, step := range []struct{ file, text, named, want string }{
		{"a/other.go", "", "", ""},
		{"a/x.go", "", "", "a"},
		{"a/x.go", "edited", "c", "ac"},
		{tablesDir + "/t.txt", table + "\n" + sampleRow("d"), "", "ad"},
		{"b/x_test.go", "", "", "abd"},
		{"c/testdata/x", "", "", "abcd"},
	} {
		write(t, root, step.file, step.text)
		all, err := loadTables(os.DirFS(root))
		must(t, err)
		selected, err := selectMutants(all, root, strings.Fields(step.named), "base")
		must(t, err)
		got := ""
		for _, m := range selected {
			got += m.name
		}
		if got != step.want {
			t.Errorf("after changing %s: selected %q, want %q", step.file, got, step.want)
		}
		mustGit("add .")
		mustGit("commit -m step")
	}
}

const sampleTests = `package sample
import ("os"; "os/exec"; "testing")
func TestEdited(t *testing.T) {
// edit
}
func TestFails(t *testing.T) { t.Fail() }
func TestSkips(t *testing.T) { t.Run("all", func(t *testing.T) { t.Skip() }) }
func buildBadProgram(t *testing.T) {
	os.WriteFile("bad.go", []byte("package main; func main() { missing() }"), 0o644)
	out, _ := exec.Command("go", "build", "bad.go").CombinedOutput()
	t.Fatalf("%s", out)
}
`

func TestOnlyAFailureCausedByTheEditIsACatch(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	r := runner{source: t.TempDir()}
	write(t, r.source, "go.mod", "module sample\n")
	write(t, r.source, "x_test.go", sampleTests)
	for _, c := range []struct {
		test, code string
		want       verdict
	}{
		{code: "t.Fail()", want: caught},
		{code: "go func() { panic(1) }(); select {}", want: caught},
		{code: "t.Log()", want: survived},
		{code: "missing()", want: broken},
		{code: "buildBadProgram(t)", want: broken},
		{code: "}; func init() { panic(1)", want: broken},
		{code: "os.Exit(1)", want: broken},
		// The edit shortens the timeout, so that a slow machine cannot fail the baseline.
		{code: `select {} }; func init() { os.Args = append(os.Args, "-test.timeout=100ms")`, want: timedOut},
		{test: "TestFails", want: unsound},
		{test: "TestSkips", want: unsound},
		{test: "TestEdited/missing", want: unsound},
	} {
		m := mutant{
			args:  []string{"-run", cmp.Or(c.test, "TestEdited")},
			edits: []edit{{"x_test.go", "// edit\n", c.code + "\n"}},
		}
		if got, output := r.try(t.Context(), m); got != c.want {
			t.Errorf("%+v: got %s\n%s", c, got, output)
		}
	}
}
