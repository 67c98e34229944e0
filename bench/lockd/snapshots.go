package lockd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Snapshots implements system.Snapshotter. It lists the snapshots in the node's data directory. The directory of a
// snapshot ends in .tmp until it is complete, and in .old.tmp while it is removed.
func (c *cluster) Snapshots(node int) (begun int, writing bool, err error) {
	folders, err := os.ReadDir(filepath.Join(c.dir, fmt.Sprintf("n%d", node+1), "snapshots"))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, folder := range folders {
		if strings.HasSuffix(folder.Name(), ".old.tmp") {
			continue
		}
		name, unfinished := strings.CutSuffix(folder.Name(), ".tmp")
		if c.snapshots[node] == nil {
			c.snapshots[node] = make(map[string]bool)
		}
		c.snapshots[node][name] = true
		writing = writing || unfinished
	}
	return len(c.snapshots[node]), writing, err
}

// Installed implements system.Pauser. It counts a line of hashicorp/raft in the node's log.
func (c *cluster) Installed(node int) (int, error) {
	log, err := os.ReadFile(c.command(node).Log)
	return strings.Count(string(log), "Installed remote snapshot"), err
}
