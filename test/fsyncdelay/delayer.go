package fsyncdelay

import (
	"sync/atomic"
	"time"
)

// A Delayer delays the fsyncs of the processes that start after [Delayer.Attach]. The zero value
// has no delay yet. A Delayer is safe for concurrent use.
type Delayer struct {
	delay, delayed atomic.Int64
}

// Delay sets the delay of the calls that begin from now on.
func (d *Delayer) Delay(delay time.Duration) { d.delay.Store(int64(delay)) }

// Delayed returns how many calls were delayed so far.
func (d *Delayer) Delayed() int64 { return d.delayed.Load() }

// Probe returns an error if this machine cannot delay fsyncs.
func Probe() error {
	probed := make(chan error)
	go func() {
		detach, err := new(Delayer).Attach()
		if err == nil {
			detach()
		}
		probed <- err
	}()
	return <-probed
}
