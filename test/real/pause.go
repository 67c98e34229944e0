package real

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// awaitPause waits up to a second for SIGSTOP to take effect. All threads work on until the one that got the
// signal is scheduled, which then stops the others. Without /proc, awaitPause returns at once.
func awaitPause(pid int) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for began := time.Now(); len(threads) > 0 && time.Since(began) < time.Second; time.Sleep(time.Millisecond) {
		for _, path := range threads {
			if stat, _ := os.ReadFile(path); bytes.Contains(bytes.ToUpper(stat), []byte(") T ")) {
				return
			}
		}
	}
}
