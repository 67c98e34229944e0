package clients

import (
	"strings"
	"testing"

	"lockd/test/real"
)

func TestPythonClientsOfAModuleUseTheTestNode(t *testing.T) {
	x := userOfHelpers(t)
	x.env = append(x.env, "LOCKD_CREDENTIALS=", "LOCKD_ADDR="+real.Start(t, binaries, 1).URLs())
	const pytest = `timeout 240 "$1" -B -m pytest -p no:cacheprovider test_module_client.py`
	if out := x.shell("testdata/python", pytest, python); !strings.Contains(out, " 5 passed in ") {
		t.Error(out)
	}
}
