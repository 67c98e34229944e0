package inventory

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the results in testdata/files.txt anew")

// describe returns how text is read below lab. It also follows the advice of an error that names --columns.
func describe(file, columns, text string) (result string) {
	options := Options{File: file, Below: "lab"}
	var err error
	if columns != "" {
		if options.Columns, err = ParseColumns(columns); err != nil {
			return fmt.Sprintln("refused:", err)
		}
	}
	resources, warnings, err := Parse([]byte(text), options)
	for _, w := range warnings {
		result += fmt.Sprintf("line %d: %s\n", w.Line, w.Text)
	}
	for _, ref := range slices.Sorted(maps.Keys(resources)) {
		result += fmt.Sprintln(ref, strings.TrimPrefix(fmt.Sprint(resources[ref]), "map"))
	}
	if err == nil {
		return result
	}
	result += fmt.Sprintln("refused:", err)
	if advice := regexp.MustCompile(`(?:add|as with) --columns (\S*[^,\s])`).FindStringSubmatch(result); advice != nil {
		if columns == "" {
			result += "with that flag:\n" + describe(file, advice[1], text)
		}
	}
	return result
}

// A case in files.txt is the line "=== FILE [COLUMNS]", the file, the line "=>", and the result.
func TestOddFilesAreReadWarnedOfOrRefused(t *testing.T) {
	all, err := os.ReadFile("testdata/files.txt")
	if err != nil {
		t.Fatal(err)
	}
	var updated strings.Builder
	for _, one := range strings.Split(string(all), "=== ")[1:] {
		input, want, _ := strings.Cut(one, "=>\n")
		title, text, _ := strings.Cut(input, "\n")
		file, columns, _ := strings.Cut(title, " ")
		got := describe(file, columns, text) + "\n"
		if got != want && !*update {
			t.Errorf("%s gives\n%swant\n%s", title, got, want)
		}
		fmt.Fprintf(&updated, "=== %s=>\n%s", input, got)
	}
	if *update {
		if err := os.WriteFile("testdata/files.txt", []byte(updated.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func FuzzARefusalNamesNoGoType(f *testing.F) {
	for _, text := range []string{
		"a: &x {<<: *x}", "- [a]\n- {name: [b]}", "a: {b: 1, b: 2}", "x\n#,name\n#1,\"a\"\n",
	} {
		f.Add(text)
	}
	goType := regexp.MustCompile(`yaml\.Node|map\[|interface|%!`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, file := range []string{"a.csv", "a.yaml", "-"} {
			if got := describe(file, "", text); goType.MatchString(got) && !goType.MatchString(text) {
				t.Errorf("%s: %s", file, got)
			}
		}
	})
}
