package raftstore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"lockd/cluster/datadir"
	"lockd/internal/setaside"
)

// filesInUse remembers the files that the stores have open. Writes and fsyncs still succeed after
// such a file was deleted or moved, but the next start would not find them. PostgreSQL checks
// postmaster.pid for the same reason. The zero value is ready to use.
type filesInUse struct {
	mu    sync.Mutex
	files map[string]fs.FileInfo
	// timer runs the next check. It is nil unless the files are watched.
	timer *time.Timer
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

// watch calls fail when a file is gone. It leaves errors of the disk to the next write.
func (u *filesInUse) watch(fail func(error)) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.timer = time.AfterFunc(filesCheck, func() {
		if err := u.check(); err != nil {
			fail(err)
		}
	})
}

func (u *filesInUse) stopWatching() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.timer != nil {
		u.timer.Stop()
		u.timer = nil
	}
}

// check sets the timer again if all files are there.
func (u *filesInUse) check() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.timer == nil {
		return nil
	}
	for path, opened := range u.files {
		if now, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(opened, now) {
			return fmt.Errorf("%w: %s was deleted, moved or replaced while the node ran. If it was moved, put it back and start the node. Otherwise %s",
				datadir.ErrIncomplete, path, setaside.Remedy)
		}
	}
	u.timer.Reset(filesCheck)
	return nil
}
