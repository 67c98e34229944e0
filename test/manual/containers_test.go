package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockd/test/real"
)

// fakeEngines replaces the programs of CONTAINERS.md. They record each command in the file "ran", and fail
// if it contains $FAILING. A loop without a limit records "endless", and is then allowed to finish.
const fakeEngines = `
fake() {
	echo "$*" >>ran
	if [ $(wc -l <ran) -gt 200 ]; then echo endless >>ran; echo leader; return; fi
	case "$*" in *"$FAILING"*) return 1; esac
	echo leader
}
docker() { fake docker "$@"; }
kubectl() { fake kubectl "$@"; }
jq() { fake jq "$@"; }
sleep() { :; }
cd() { :; }
`

// runContainerSteps runs the block of CONTAINERS.md that contains text, and returns the commands that ran.
func runContainerSteps(t *testing.T, dir, text, failing string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(real.Root(), "docs/CONTAINERS.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range real.Blocks(string(page)) {
		if !strings.Contains(block.Text, text) {
			continue
		}
		shell := exec.Command("sh", "-c", fakeEngines+block.Text)
		shell.Dir, shell.Env = dir, append(os.Environ(), "FAILING="+failing)
		out, _ := shell.CombinedOutput() // the callers judge by what ran
		ran, err := os.ReadFile(filepath.Join(dir, "ran"))
		if err != nil {
			t.Fatalf("nothing ran: %s", out)
		}
		return string(ran)
	}
	t.Fatalf("no block contains %q", text)
	return ""
}

func dirWith(t *testing.T, file, text string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestContainerStepsStopBeforeTheyDoHarm(t *testing.T) {
	for _, c := range []struct{ block, failing, harmful string }{
		{"check --voters 3", "check --voters 3", "kubectl apply"},
		{"down --volumes", "snapshot inspect", "down --volumes"},
		{"down --volumes", "down --volumes", "compose up"},
		{"down --volumes", "exec restore", "compose up"},
		{"delete pvc", "snapshot inspect", "--replicas=0"},
		{"delete pvc", "kubectl get", "--replicas=0"},
		{"delete pvc", "jq ", "--replicas=0"},
		{"delete pvc", "delete pod", "delete pvc"},
		{"delete pvc", "kubectl create", "--replicas=3"},
		{"delete pvc", "condition=Ready", "--replicas=3"},
	} {
		t.Run(c.block+"/"+c.failing, func(t *testing.T) {
			ran := runContainerSteps(t, dirWith(t, "lockd.backup", ""), c.block, "no command")
			if !strings.Contains(ran, c.harmful) {
				t.Fatalf("without a failure, %q does not run:\n%s", c.harmful, ran)
			}
			ran = runContainerSteps(t, dirWith(t, "lockd.backup", ""), c.block, c.failing)
			if strings.Contains(ran, "endless") {
				t.Fatal("a loop has no limit")
			}
			if strings.Contains(ran, c.harmful) {
				t.Errorf("%q runs although %q must succeed first:\n%s", c.harmful, c.failing, ran)
			}
		})
	}
}

func TestARepeatedContainerSetUpKeepsTheSecrets(t *testing.T) {
	for _, c := range []struct{ block, file, text string }{
		{"compose up --wait", ".env", "CLUSTER_KEY=first\n"},
		{"compose up --wait", "ci.lockd", "first\n"},
		{"create secret", "cluster.key", "first\n"},
		{"create secret", "ci.lockd", "first\n"},
	} {
		dir := dirWith(t, c.file, c.text)
		runContainerSteps(t, dir, c.block, "user add") // the user exists
		if got, _ := os.ReadFile(filepath.Join(dir, c.file)); string(got) != c.text {
			t.Errorf("the block with %q replaces %s with %q", c.block, c.file, got)
		}
	}
}
