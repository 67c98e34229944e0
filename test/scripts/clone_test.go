package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockd/test/real"
	"lockd/test/testenv"
)

// A clone is a new git repository that contains a copy of the directory scripts.
type clone struct {
	*testing.T
	dir string
}

func newClone(t *testing.T) clone {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	t.Parallel()
	c := clone{t, filepath.Join(t.TempDir(), "a clone")}
	if err := os.Mkdir(c.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	c.succeeds(`git init -q && cp -R "$ROOT/scripts" .`)
	return c
}

// run runs a shell script in the clone. ROOT names lockd's own source tree.
func (c clone) run(script string) (string, error) {
	command := exec.Command("sh", "-c", script)
	command.Dir = c.dir
	command.Env = []string{
		"PATH=" + os.Getenv("PATH"), "ROOT=" + real.Root(), "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "EMAIL=test@example.com",
	}
	out, err := command.CombinedOutput()
	return string(out), err
}

func (c clone) succeeds(script string) string {
	c.Helper()
	out, err := c.run(script)
	if err != nil {
		c.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func (c clone) fails(script, want string) {
	c.Helper()
	if out, err := c.run(script); err == nil || !strings.Contains(out, want) {
		c.Fatalf("%s: want a failure with %q, got %v\n%s", script, want, err, out)
	}
}

func (c clone) write(file, text string) {
	c.Helper()
	path := filepath.Join(c.dir, file)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		c.Fatal(err)
	}
	if err := testenv.WriteProgram(path, text); err != nil {
		c.Fatal(err)
	}
}

func (c clone) commit(file, text string) {
	c.Helper()
	c.write(file, text)
	c.succeeds("git add -A && git commit -q -m change")
}
