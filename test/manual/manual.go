package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockd/test/real"
)

const (
	mark = "<!-- \"make reference\" writes the rest of this page. -->\n"
	// updateVariable is no flag, because tests in several packages write pages.
	updateVariable = "LOCKD_WRITE_REFERENCE"
)

// Table returns a Markdown table with a blank line before it. The first row is the header.
func Table(rows [][]string) string {
	var text strings.Builder
	text.WriteString("\n")
	for i, row := range rows {
		for _, cell := range row {
			text.WriteString("| " + strings.ReplaceAll(cell, "|", `\|`) + " ")
		}
		text.WriteString("|\n")
		if i == 0 {
			text.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return text.String()
}

// Check fails the test unless the page docs/reference/name ends with generated.
func Check(t *testing.T, name, generated string) {
	t.Helper()
	path := filepath.Join(real.Root(), "docs", "reference", name)
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	intro, rest, found := strings.Cut(string(page), mark)
	switch {
	case !found:
		t.Fatalf("%s lacks the line %s", path, mark)
	case os.Getenv(updateVariable) != "":
		if err := os.WriteFile(path, []byte(intro+mark+generated), 0o644); err != nil {
			t.Fatal(err)
		}
	case rest != generated:
		t.Errorf("%s is out of date: run make reference", path)
	}
}
