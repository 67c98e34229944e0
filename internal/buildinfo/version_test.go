package buildinfo

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockd/test/testenv"
)

const root = "../.."

// Python, and dpkg and rpm, have their own spellings for a version that sorts before its release.
var (
	pythonVersion  = strings.Replace(Version, "-dev", ".dev0", 1)
	packageVersion = strings.Replace(Version, "-dev", "~dev", 1)
)

// find returns the first group of each match in a file of the repository.
func find(t *testing.T, file, pattern string) (found []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		found = append(found, string(match[1]))
	}
	return found
}

func expect(t *testing.T, file, pattern, want string) {
	t.Helper()
	if got := slices.Compact(find(t, file, pattern)); !slices.Equal(got, []string{want}) {
		t.Errorf("%s has %q, want %q", file, got, want)
	}
}

func TestProgramsAndClientsHaveTheVersion(t *testing.T) {
	const npm = `"name": "lockd",\s*"version": "(.*)"`
	expect(t, "cmd/lockd/main.go", `var version = (.*)`, "buildinfo.Version")
	expect(t, "cmd/lockctl/main.go", `var version = (.*)`, "buildinfo.Version")
	expect(t, "clients/python/pyproject.toml", `\nversion = "(.*)"`, pythonVersion)
	expect(t, "clients/python/lockd/__init__.py", `__version__ = "(.*)"`, pythonVersion)
	expect(t, "package.json", npm, Version)
	expect(t, "clients/typescript/package.json", npm, Version)
	expect(t, "clients/typescript/package-lock.json", npm, Version)
	expect(t, "clients/java/pom.xml", `<artifactId>lockd</artifactId>\s*<version>(.*)</version>`, Version)
}

func TestMakePrintsTheVersion(t *testing.T) {
	testenv.AppendSystemPath()
	out, err := exec.Command("make", "-s", "--no-print-directory", "-C", root, "version").Output()
	if string(out) != Version+"\n" {
		t.Errorf("make version prints %q, want %q: %v", out, Version, err)
	}
}

func TestDocsAndManifestsNameTheFilesOfTheVersion(t *testing.T) {
	names := []string{
		"lockd:" + Version, "lockd_" + Version + "_linux_", "lockctl_" + Version + "_", "lockd-" + Version + ".tgz",
		"lockd-" + pythonVersion + "-py3-", "lockd_" + packageVersion + "_amd64.deb", "lockd-" + packageVersion + "-1.",
		"lockd-" + Version + ".jar",
	}
	files := []string{"README.md", "clients/python/README.md", "clients/typescript/README.md", "clients/java/README.md"}
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md", "deploy/*.yaml"} {
		more, _ := fs.Glob(os.DirFS(root), pattern) // the patterns are valid
		files = append(files, more...)
	}
	seen := 0
	for _, file := range files {
		for _, got := range find(t, file, `\b(lock(?:d|ctl)[-_:]\d+\.\d+\.\d+[\w.~-]*)`) {
			seen++
			isCurrent := func(name string) bool {
				return got == name || strings.HasPrefix(got, name) && !strings.Contains(name, ":")
			}
			if !slices.ContainsFunc(names, isCurrent) {
				t.Errorf("%s names %s, want one of %q", file, got, names)
			}
		}
	}
	if seen == 0 {
		t.Error("no page names a file of a release")
	}
}

func TestTheChangelogLeadsToTheVersion(t *testing.T) {
	sections := find(t, "CHANGELOG.md", `\n## (\S+)`)
	last := sections[0]
	if next, isDev := strings.CutSuffix(Version, "-dev"); isDev {
		last = sections[1]
		if sections[0] != "Unreleased" || slices.Compare(numbers(t, last), numbers(t, next)) >= 0 {
			t.Errorf("the changelog begins with %q, want Unreleased and a release before %s", sections[:2], next)
		}
	} else if last != Version {
		t.Errorf("the changelog begins with %s, want %s", last, Version)
	}
	expect(t, "README.md", `The current release is (\d+\.\d+\.\d+)`, last)
}

func numbers(t *testing.T, version string) []int {
	t.Helper()
	n := make([]int, 3)
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
		t.Fatalf("%q is no version: %v", version, err)
	}
	return n
}
