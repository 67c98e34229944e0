package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockd/test/real"
	"lockd/test/testenv"
)

func firstMatch(t *testing.T, file, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(real.Root(), file))
	if err != nil {
		t.Fatal(err)
	}
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		t.Fatalf("%s does not match %s", file, pattern)
	}
	return string(match[1])
}

// inClone runs a script in a new clone without tags, whose origin/main is the current commit.
func inClone(t *testing.T, script string) (string, error) {
	t.Helper()
	testenv.UnsetGitVariables(t)
	oldest := real.Releases[0].Commit
	if exec.Command("git", "-C", real.Root(), "merge-base", "--is-ancestor", oldest, "HEAD").Run() != nil {
		t.Skip("this clone lacks the history (try 'git fetch --unshallow')")
	}
	const clone = `git clone -q --shared --no-tags "$0" . && git update-ref refs/remotes/origin/main HEAD &&
		git config tag.gpgSign false && `
	command := exec.Command("sh", "-c", clone+script, real.Root())
	command.Dir = t.TempDir()
	out, err := command.CombinedOutput()
	return string(out), err
}

func TestTheManualChecksOutTheCurrentRelease(t *testing.T) {
	want := firstMatch(t, "README.md", `The current release is (\d+\.\d+\.\d+)`)
	checkout := firstMatch(t, "docs/OPERATIONS.md", `\n(git checkout .*)`)
	out, err := inClone(t, checkout+" && make -s --no-print-directory version")
	if err != nil || !strings.HasSuffix(out, "\n"+want+"\n") {
		t.Errorf("%s does not give %s: %v\n%s", checkout, want, err, out)
	}
}

func TestAReleaseIsRefusedBeforeAnythingChanges(t *testing.T) {
	// Without the Makefile, a missing refusal cannot start the tests again.
	out, err := inClone(t, `rm Makefile && git update-index --assume-unchanged Makefile scripts/release &&
		cp "$0/scripts/release" scripts &&
		! scripts/release v99.0 && ! scripts/release 0.4.0 &&
		git tag v99.0.0 && ! scripts/release 99.0.0 &&
		git checkout -q --detach && ! scripts/release 99.1.0 &&
		touch draft && ! scripts/release 99.1.0 && git diff --exit-code origin/main -- CHANGELOG.md`)
	refusals := []string{"write the version like", "is not newer", "v99.0.0 exists", "is detached", "your changes"}
	for _, want := range refusals {
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("want a refusal with %q: %v\n%s", want, err, out)
		}
	}
}
