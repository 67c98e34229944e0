package sdk

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestTheExamplesOfThePackagePrintWhatTheySay(t *testing.T) {
	source, err := os.ReadFile("../../client/example_test.go")
	if err != nil {
		t.Fatal(err)
	}
	test := exec.Command("go", "test", "-count=1", "-vet=off", "-v", "-run=^Example", "../../client", "-examples")
	out, err := test.CombinedOutput()
	passed, want := strings.Count(string(out), "--- PASS: Example"), strings.Count(string(source), "// Output:")
	if err != nil || passed != want {
		t.Errorf("%d of %d examples passed: %v\n%s", passed, want, err, out)
	}
}
