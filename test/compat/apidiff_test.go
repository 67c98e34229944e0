package compat

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const apidiffVersion = "v0.0.0-20261121134650-e1094eeca1b5"

// accepted matches the changes that apidiff calls incompatible and docs/COMPATIBILITY.md allows.
var accepted = regexp.MustCompile(`^Gate_MaxLevel: value changed`)

// apidiff is the path of the program.
type apidiff string

func installApidiff(t *testing.T) apidiff {
	folder := t.TempDir()
	output(t, folder, "env", "GOBIN="+folder, "go", "install", "golang.org/x/exp/cmd/apidiff@"+apidiffVersion)
	return apidiff(filepath.Join(folder, "apidiff"))
}

// compare returns the changes between two packages of stubs.
func (a apidiff) compare(t *testing.T, before, after string) (incompatible, compatible []string) {
	folder := t.TempDir()
	write(t, filepath.Join(folder, "go.mod"), "module stubs\n\ngo 1.26\n")
	write(t, filepath.Join(folder, "before", "api.go"), before)
	write(t, filepath.Join(folder, "after", "api.go"), after)
	section := &incompatible
	for _, line := range lines(output(t, folder, string(a), "./before", "./after")) {
		switch change := strings.TrimPrefix(line, "- "); {
		case line == "Compatible changes:":
			section = &compatible
		case line != "Incompatible changes:" && !accepted.MatchString(change):
			*section = append(*section, change)
		}
	}
	return incompatible, compatible
}

// Each case is a module with a package p. "--" separates p from the package internal/in.
func TestGoChangesAreJudgedAsAProgramWouldFeelThem(t *testing.T) {
	const (
		typ     = "type T struct{ A int }; func (T) M() {}; func New() *T { return nil }"
		aliased = "type T = in.U; func New() *T { return nil } -- "
	)
	tool := installApidiff(t)
	for _, c := range []struct{ name, before, after, want string }{
		{"moved behind an alias", typ, aliased + "type U struct{ A, b int }; func (U) M() {}", ""},
		{"alias without a method", typ, aliased + "type U struct{ A int }", "M: removed"},
		{"alias without a field", typ, aliased + "type U struct{}; func (U) M() {}", "A: removed"},
		{"alias with a pointer receiver", typ, aliased + "type U struct{ A int }; func (*U) M() {}", "M: removed"},
		{"method now promoted", "type T struct{}; func (T) M() {}",
			"type T struct{ u }; type u struct{}; func (u) M() {}", ""},
		{"field now promoted", "type T struct{ A int }", "type T struct{ u }; type u struct{ A int }", "A: removed"},
		{"promoted field gone", "type T struct{ u }; type u struct{ A int }", "type T struct{}", "A: removed"},
		{"no longer comparable", "type T struct{}", "type T struct{ f func() }", "comparable"},
		{"package gone", "func F() {}", "", "P_F: removed"},
		{"other foreign type", "func F(time.Time) {}", "func F(time.Timer) {}", "P_F: changed"},
		{"interface grows", "type I interface{ M() }", "type I interface{ M(); N() }", "N: added"},
		{"sealed interface loses a type", "type I interface{ m() }; type T int; func (T) m() {}",
			"type I interface{ m() }; type T int", "no longer implements"},
		{"constant changes", "const C = 0.5", "const C = 0.25", "value changed"},
		{"method of a hidden result gone", "func F() (u in.U) { return } -- type U int; func (U) M() {}",
			"func F() (u in.U) { return } -- type U int", "M: removed"},
		{"method of a generic type gone", "type T[K comparable] struct{ A K }; func (T[X]) M(X) {}",
			"type T[K comparable] struct{ A K }", "M: removed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			incompatible, _ := tool.compare(t, stubsOf(t, moduleOf(t, c.before)), stubsOf(t, moduleOf(t, c.after)))
			if got := strings.Join(incompatible, "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func moduleOf(t *testing.T, source string) (folder string) {
	folder = t.TempDir()
	public, internal, _ := strings.Cut(source, " -- ")
	for name, path := range map[string]string{"in.": "m/internal/in", "time.": "time"} {
		if strings.Contains(public, name) {
			public = `import "` + path + `"; ` + public
		}
	}
	write(t, filepath.Join(folder, "go.mod"), "module m\n\ngo 1.26\n")
	write(t, filepath.Join(folder, "internal", "in", "in.go"), "package in; "+internal)
	if public != "" {
		write(t, filepath.Join(folder, "p", "p.go"), "package p; "+public)
	}
	return folder
}
