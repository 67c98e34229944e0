package raftstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
)

// filesInUse remembers the files that the stores have open. Writes and fsyncs still succeed after
// such a file was deleted or moved, but the next start would not find them. PostgreSQL checks
// postmaster.pid for the same reason. The zero value is ready to use.
type filesInUse struct {
	mu    sync.Mutex
	files map[string]fs.FileInfo
}

func (u *filesInUse) add(path string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.files == nil {
		u.files = make(map[string]fs.FileInfo)
	}
	if info, err := os.Stat(path); err == nil {
		u.files[path] = info
	}
}

func (u *filesInUse) remove(path string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.files, path)
}

// check implements Stores.Check. It leaves errors of the disk to the next write.
func (u *filesInUse) check() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	for path, opened := range u.files {
		if now, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(opened, now) {
			return fmt.Errorf("%w: %s was deleted, moved or replaced while the node ran. If it was moved, put it back and start the node. Otherwise %s",
				ErrIncompleteDirectory, path, replaceRemedy)
		}
	}
	return nil
}
