package testenv

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

func TestABubbleThatHangsSaysWhy(t *testing.T) {
	const variable = "LOCKD_TEST_SCENARIO"
	if scenario := os.Getenv(variable); scenario != "" {
		hang(t, scenario == "a helper fails")
	}
	for scenario, want := range map[string]string{"a helper fails": "the helper's error", "nothing fails": "testenv.hang"} {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.short", "-test.timeout=30s")
		child.Env = append(os.Environ(), variable+"="+scenario)
		out, err := child.CombinedOutput()
		if !strings.Contains(string(out), "panic: "+t.Name()+" hangs") || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v\n%s", scenario, err, out)
		}
	}
}

func hang(t *testing.T, helperFails bool) {
	failedLimit = 10 * time.Millisecond
	if !helperFails {
		shortLimit = failedLimit
	}
	Bubble(t, func(t *testing.T) {
		if helperFails {
			go t.Error("the helper's error")
		}
		for range time.Tick(time.Second) {
		}
	})
}

func TestOnlyTheVariablesOfTheTestsStay(t *testing.T) {
	stays := map[string]bool{
		"http_proxy": false, "HTTPS_PROXY": false, "LOCKD_CREDENTIALS": false, "LOCKD_RUN_ID": false,
		"LOCKD_DATA_DIR": false, "GOPROXY": true, "LOCKD_BINARY": true, "LOCKD_TEST_LENGTH": true,
	}
	for name := range stays {
		t.Setenv(name, "set")
	}
	UnsetProxyVariables()
	UnsetLockdVariables()
	for name, want := range stays {
		if _, got := os.LookupEnv(name); got != want {
			t.Errorf("%s is set: %t, want %t", name, got, want)
		}
	}
}
