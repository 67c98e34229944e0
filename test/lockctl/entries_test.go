package lockctl

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// On a slow disk or a long link, a job waits for little but its log entries.
func TestAJobTakesTwoLogEntriesAndWaitsForOne(t *testing.T) {
	t.Parallel()
	cluster := real.Start(t, binaries, 1)
	lockctl := func(args ...string) []byte {
		cmd := exec.CommandContext(t.Context(), binaries.Lockctl(), args...)
		cmd.Env = []string{"LOCKD_ADDR=" + cluster.URLs(), "HOME=" + t.TempDir(), "PATH=" + os.Getenv("PATH")}
		output, _ := cmd.Output() // one job fails
		return output
	}
	indexIn := func(text []byte) uint64 {
		var status api.Status
		if err := api.Unmarshal(text, &status); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
		return status.CommitIndex
	}
	lockctl("resource", "set", "lab/a", "os=android")
	for _, job := range []string{
		"a", "--key a", "-n a b", "--tree --wait 1m a", "--run-id r a", "--limit 2 a", "--any 1 a b",
		"--where os=android lab", "--keep-on-failure 1h failed",
	} {
		script := binaries.Lockctl() + " status -o json"
		if strings.HasSuffix(job, "failed") {
			script += "; exit 1"
		}
		before := indexIn(lockctl("status", "-o", "json"))
		during := indexIn(lockctl(append(strings.Fields("run "+job), "--", "sh", "-c", script)...))
		if after := indexIn(lockctl("status", "-o", "json")); during != before+1 || after != before+2 {
			t.Errorf("run %s: %d entries before CMD, and %d in all", job, during-before, after-before)
		}
	}
}
