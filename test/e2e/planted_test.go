package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"lockd/test/real"
)

// plantedBugs are index errors at the start of functions. PLANTED_BUG names the one that a process has, so
// one build serves all tests.
var plantedBugs = []struct{ name, folder, function, when string }{
	{"acquire", "gate", "(t *Table) acquire", `op.Run == "poison"`},
	{"expire", "gate", "(t *Table) expire", "true"},
	{"left-over work", "gate", "(t *Table) doTasks", "t.Counters().Token > 1"},
	{"new term", "gate", "(t *Table) startTerm", "t.Counters().Token > 0"},
	{"users", "fsm/access", "(r *Registry) Apply", `add, ok := cmd.Op.(*AddUser); ok && add.Name == "poison"`},
}

const plantedSource = `package %s
import "os"
func plantedBug(name string) {
	if os.Getenv("PLANTED_BUG") == name {
		_ = []int{}[len(name)]
	}
}`

// buggyBuild is the path of a lockd with plantedBugs.
type buggyBuild string

func buildWithBugs(t *testing.T) buggyBuild {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replaced := make(map[string]string)
	for path, text := range plantBugs(t) {
		replaced[path] = write(fmt.Sprint(len(replaced), ".go"), text)
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replaced})
	build := exec.Command("go", "build", "-overlay", write("overlay.json", string(overlay)), "-o", dir, "lockd/cmd/lockd")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	syscall.Sync() // as real.Build does
	return buggyBuild(filepath.Join(dir, "lockd"))
}

// plantBugs returns the text of each changed or added source file, by path.
func plantBugs(t *testing.T) map[string]string {
	sources := make(map[string]string)
	for _, bug := range plantedBugs {
		folder := filepath.Join(real.Root(), bug.folder)
		sources[filepath.Join(folder, "planted.go")] = fmt.Sprintf(plantedSource, filepath.Base(folder))
		head := regexp.MustCompile(`func ` + regexp.QuoteMeta(bug.function) + `\(.*\{\n`)
		path, text := findSource(t, folder, head)
		if changed, ok := sources[path]; ok {
			text = changed
		}
		sources[path] = head.ReplaceAllString(text, fmt.Sprintf("${0}if %s { plantedBug(%q) }\n", bug.when, bug.name))
	}
	return sources
}

func findSource(t *testing.T, folder string, pattern *regexp.Regexp) (path, text string) {
	paths, _ := filepath.Glob(filepath.Join(folder, "*.go"))
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err == nil && !strings.HasSuffix(path, "_test.go") && pattern.Match(content) {
			return path, string(content)
		}
	}
	t.Fatalf("no file in %s matches %s: correct plantedBugs", folder, pattern)
	return "", ""
}

// install gives the nodes the named bug from their next start on. Setting Prefix to nil takes it away.
func (b buggyBuild) install(bug string, nodes ...*real.Node) {
	for _, n := range nodes {
		n.Prefix = []string{"env", "PLANTED_BUG=" + bug, "sh", "-c", `shift; exec "$0" "$@"`, string(b)}
	}
}
