package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"lockd/test/real"
)

func TestANodeLogsTheEndOfItsLogThatItDrops(t *testing.T) {
	c := real.Start(t, binaries, 1)
	n := c.Nodes[0]
	newCaller(t, c).acquireKey("the-last-key", "holder")
	n.Kill()
	files, _ := filepath.Glob(filepath.Join(n.Dir, "wal", "*.wal"))
	if len(files) != 1 {
		t.Fatalf("the log has the files %v", files)
	}
	content, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	content[len(bytes.TrimRight(content, "\x00"))-16] ^= 1 // before the last commit frame
	if err := os.WriteFile(files[0], content, 0o600); err != nil {
		t.Fatal(err)
	}
	c.StartAll()
	for _, words := range []string{"damaged end of the log", "last_kept_index=", "dropped_entries_at_least="} {
		if !n.Said(words) {
			t.Errorf("the log lacks %q", words)
		}
	}
}
