package generated

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"lockd/test/real"
)

var binaries real.Binaries

func TestMain(m *testing.M) {
	real.KeepDataInMemory()
	os.Exit(real.BuildAndRun(m, &binaries, false))
}

// transcript is what each program in testdata prints.
const transcript = `acquired prod/db with token 1
refused: occupied by first
queued at position 1
lost 0, valid true
prod/db has 1 holder and 1 waiter
released prod/db
the waiter has token 2
acquired the key jobs in slot 0
closing released 1
two conditions match lab/b
the leader is n1
`

func TestAClientFromOapiCodegenTakesALock(t *testing.T) {
	dir := copyOf(t, "testdata/go")
	// Without -generate, the output also has a server, whose names must not collide either.
	client, program := filepath.Join(dir, "client.go"), filepath.Join(dir, "program")
	run(t, ".", "go", "tool", "oapi-codegen", "-package", "main", "-o", client, description())
	run(t, ".", "go", "build", "-o", program, client, filepath.Join(dir, "main.go"))
	checkProgram(t, dir, program)
}

func TestAClientFromOpenAPITypeScriptTakesALock(t *testing.T) {
	dir := copyOf(t, "testdata/typescript")
	run(t, dir, "npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
	run(t, dir, "node_modules/.bin/openapi-typescript", description(), "-o", "lockd.ts")
	run(t, dir, "node_modules/.bin/tsc", "--strict", "--target", "esnext", "--module", "nodenext", "main.ts")
	checkProgram(t, dir, "node", "main.js")
}

func description() string { return filepath.Join(real.Root(), "api", "openapi.yaml") }

func copyOf(t *testing.T, source string) (dir string) {
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		t.Fatal(err)
	}
	return dir
}

// checkProgram runs a command with the URL of a new node as its last argument.
func checkProgram(t *testing.T, dir string, command ...string) {
	url := real.Start(t, binaries, 1).Leader().URL
	if got := run(t, dir, append(command, url)...); got != transcript {
		t.Errorf("the program prints\n%s\nwant\n%s", got, transcript)
	}
}

// run returns the standard output of a command, which must succeed.
func run(t *testing.T, dir string, command ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	stdout, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, stdout, &stderr)
	}
	return string(stdout)
}
