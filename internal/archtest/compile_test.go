package archtest

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// A package that can see the types of the lock table's trees compiles 10 MB of their code again, which
// takes seconds. gate.View and fsm.FSM hide these types. Package archive, a part of gate, has two trees of its own.
func TestOnlyGateAndFSMCompileTheTrees(t *testing.T) {
	list := exec.Command("go", "list", "-deps", "-f", "{{if and .Module .Module.Main}}{{.ImportPath}}{{end}}", "./cmd/...")
	list.Dir = moduleRoot
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	packages := strings.Fields(string(out))
	open := exportedTypes(t, packages...)
	var found []string
	for _, name := range packages {
		file, err := open(name)
		if err != nil {
			t.Fatal(err)
		}
		archive, err := io.ReadAll(file)
		if err := errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(archive, []byte("cowtree.(*Tree[go.shape")) {
			found = append(found, path.Base(name))
		}
	}
	if want := []string{"archive", "gate", "fsm"}; !slices.Equal(found, want) {
		t.Errorf("%q compile the trees, want %q: look for an inlined method of gate.View", found, want)
	}
}
