package fault

import (
	"crypto/rand"
	"os"
	"os/exec"
	"testing"

	"lockd/test/real"
)

// roleVariable is set for processes that the tests start from their own binary.
const roleVariable = "LOCKD_FAULT_ROLE"

// binaries is built once for all tests.
var binaries real.Binaries

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "clients":
		os.Exit(clientsProcess())
	case "writer":
		os.Exit(writerProcess())
	}
	os.Exit(real.BuildAndRun(m, &binaries, false))
}

// needNamespaces skips the test if it cannot create network namespaces.
func needNamespaces(t *testing.T) {
	t.Helper()
	real.NeedRoot(t, "fault", "ip", "iptables")
	probe := "lkp" + rand.Text()[:8]
	if out, err := exec.Command("ip", "netns", "add", probe).CombinedOutput(); err != nil {
		t.Skipf("this machine makes no network namespaces (a container needs CAP_SYS_ADMIN and CAP_NET_ADMIN): %s", out)
	}
	if out, err := exec.Command("ip", "netns", "del", probe).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
