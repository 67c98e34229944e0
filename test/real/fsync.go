package real

import (
	"sync/atomic"
	"time"
)

// Fsync makes the disk of one node slow: it delays each fsync and fdatasync of the node's
// processes. Create it with NewFsync, and set Node.Fsync before the node starts.
//
// A seccomp filter hands these two calls to the process of the test, which lets them continue
// after the delay. Unlike under strace, all other calls run at full speed, the delay can change at
// any time, and SIGSTOP works as usual.
type Fsync struct {
	delay, delayed atomic.Int64
}

// Delay sets the delay of the calls that begin from now on.
func (f *Fsync) Delay(d time.Duration) { f.delay.Store(int64(d)) }

// Delayed returns how many calls were delayed so far.
func (f *Fsync) Delayed() int64 { return f.delayed.Load() }
