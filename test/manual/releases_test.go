package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockd/test/real"
)

func TestTheManualNamesTheCommitOfEachRelease(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(real.Root(), "docs", "OPERATIONS.md"))
	if err != nil {
		t.Fatal(err)
	}
	newest := real.Releases[len(real.Releases)-1]
	lines := []string{fmt.Sprintf("git checkout %.12s", newest.Commit)}
	for _, release := range real.Releases {
		lines = append(lines, fmt.Sprintf("| %s | `%.12s` |", release.Version, release.Commit))
	}
	for _, line := range lines {
		if !strings.Contains(string(page), line+"\n") {
			t.Errorf("docs/OPERATIONS.md lacks the line %q", line)
		}
	}
}
