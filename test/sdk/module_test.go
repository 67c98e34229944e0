package sdk

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxModules bounds the modules that the client adds to a user's go.sum.
const maxModules = 5

// codeBlocks returns the blocks in a language that follow a heading of docs/clients/go.md.
func codeBlocks(t *testing.T, heading, language string) (blocks []string) {
	t.Helper()
	_, text, _ := strings.Cut(string(must[[]byte](t)(os.ReadFile("../../docs/clients/go.md"))), heading+"\n")
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, block[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("no %s below %q", language, heading)
	}
	return blocks
}

// shell runs a script in a folder and returns its output.
func shell(t *testing.T, folder, script string, env ...string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = folder
	cmd.Env = append(cmd.Environ(), append(env, "GOWORK=off", "GOSUMDB=off")...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// newUserModule returns the folder of a module with the manual's example, which it runs twice.
func newUserModule(t *testing.T) string {
	t.Helper()
	folder := filepath.Join(t.TempDir(), "user")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	source := codeBlocks(t, "# Go", "go")[0] + "\nfunc init() { main() }\n"
	if err := os.WriteFile(filepath.Join(folder, "main.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	shell(t, folder, "go mod init user")
	return folder
}

func checkUserModule(t *testing.T, folder string, env ...string) {
	t.Helper()
	var modules []string
	for line := range strings.Lines(shell(t, folder, "cat go.sum")) {
		modules = append(modules, strings.Fields(line)[0])
	}
	if modules = slices.Compact(modules); len(modules) > maxModules {
		t.Errorf("go.sum has %d modules; see what the client and its tests import: %q", len(modules), modules)
	}
	if out := shell(t, folder, "go run .", env...); strings.Count(out, "writing with token") != 2 {
		t.Errorf("the example printed %q", out)
	}
}

func TestAModuleBesideACloneGetsFewDependencies(t *testing.T) {
	folder := newUserModule(t)
	if err := os.Symlink(must[string](t)(filepath.Abs("../..")), filepath.Join(folder, "../lockd")); err != nil {
		t.Fatal(err)
	}
	shell(t, folder, codeBlocks(t, "# Go", "sh")[0])
	checkUserModule(t, folder)
}

// publish commits the files of this tree to a new repository. It returns the commit, and the
// environment in which git finds the repository at https://HOST/team/lockd, and may use no network.
func publish(t *testing.T, host string) (commit string, env []string) {
	t.Helper()
	if exec.Command("git", "rev-parse", "--git-dir").Run() != nil {
		t.Skip("needs git, and a clone of lockd")
	}
	server := t.TempDir()
	commit = shell(t, "../..", `
		files=$(git ls-files --cached --others --exclude-standard)
		git init -q --bare "$REPOSITORY"
		export GIT_DIR="$REPOSITORY" GIT_WORK_TREE=.
		echo "$files" | git update-index --add --remove --stdin
		commit=$(git -c user.name=test -c user.email=test@example.com commit-tree -m all "$(git write-tree)")
		git update-ref HEAD "$commit"
		git rev-parse HEAD`, "REPOSITORY="+filepath.Join(server, "lockd.git"))
	return commit, []string{
		"GIT_CONFIG_COUNT=3",
		"GIT_CONFIG_KEY_0=url.file://" + server + "/.insteadOf", "GIT_CONFIG_VALUE_0=https://" + host + "/team/",
		"GIT_CONFIG_KEY_1=protocol.allow", "GIT_CONFIG_VALUE_1=never",
		"GIT_CONFIG_KEY_2=protocol.file.allow", "GIT_CONFIG_VALUE_2=always",
	}
}

func TestTheClientAndBothProgramsInstallFromAGitURL(t *testing.T) {
	// The test uses the usual module cache, so that it need not compile all dependencies again.
	host := strings.ToLower(rand.Text()) + ".invalid"
	t.Cleanup(func() {
		shell(t, ".", `cd "$(go env GOMODCACHE)"
			if [ -d "$HOST" ]; then chmod -R u+w "$HOST"; fi
			rm -rf "$HOST" "cache/download/$HOST"
			for info in $(grep -sl "$HOST" cache/vcs/*.info); do
				rm -rf "${info%.info}" "${info%.info}.lock" "$info"
			done`, "HOST="+host)
	})
	commit, env := publish(t, host)
	blocks := codeBlocks(t, "## From a git URL", "sh")
	setup := strings.NewReplacer("git.example.com", host, "COMMIT", commit).Replace(blocks[0])

	folder := newUserModule(t)
	shell(t, folder, setup+blocks[1], env...)
	checkUserModule(t, folder, append(env, "GOPRIVATE="+host)...)

	bin := t.TempDir()
	shell(t, t.TempDir(), setup+blocks[2], append(env, "GOBIN="+bin)...)
	if out := shell(t, bin, "./lockd --version"); !strings.Contains(out, "lockd") {
		t.Errorf("lockd --version printed %q", out)
	}
	if out := shell(t, bin, "./lockctl run installed -- echo locked"); !strings.Contains(out, "locked") {
		t.Errorf("lockctl run printed %q", out)
	}
}
