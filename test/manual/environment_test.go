package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// The variables have no common list in the code, so this page is written by hand and checked.
func TestReferenceOfVariablesNamesThoseOfTheCode(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(real.Root(), "docs/reference/environment.md"))
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, match := range regexp.MustCompile("(?m)^\\| `(LOCKD_[A-Z_]+)`").FindAllSubmatch(page, -1) {
		listed = append(listed, string(match[1]))
	}
	used := variablesIn(t, "cmd", "client", "internal", "clients/python/lockd", "clients/typescript/src",
		"clients/java/src/main")
	slices.Sort(listed)
	if listed = slices.Compact(listed); !slices.Equal(listed, used) {
		t.Errorf("docs/reference/environment.md lists\n%v\nbut the code uses\n%v", listed, used)
	}
}

// variablesIn returns the sorted names of lockd's variables that the source in folders reads or sets.
func variablesIn(t *testing.T, folders ...string) (names []string) {
	use := regexp.MustCompile(`"(LOCKD_[A-Z_]+)"|env\.(LOCKD_[A-Z_]+)`)
	for _, folder := range folders {
		err := filepath.WalkDir(filepath.Join(real.Root(), folder), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !slices.Contains([]string{".go", ".py", ".ts", ".java"}, filepath.Ext(path)) ||
				strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, match := range use.FindAllSubmatch(source, -1) {
				names = append(names, string(match[1])+string(match[2]))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
