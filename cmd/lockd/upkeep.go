package main

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/sdnotify"
)

// upkeep is what the process does while the node serves: it reads files anew, and keeps the
// service manager informed.
type upkeep struct {
	logger  hclog.Logger
	manager *sdnotify.Notifier
	// hangups has a SIGHUP for each time that the files must be read anew.
	hangups <-chan os.Signal
	// reload reads other files than the certificate anew. A function that returns an error goes on with what it had.
	reload []func() error
	// certificate is nil if the client port has none.
	certificate *certificateFiles
	// alive returns an error unless the node works.
	alive func(context.Context) error
	// sample keeps the history for the web page until its context ends. It may be nil.
	sample func(context.Context)
}

// start says that the node serves, and begins the upkeep. The caller must call stop once, when
// the node begins to stop.
func (u *upkeep) start() (stop func()) {
	end := u.begin()
	return func() {
		end()
		u.tell(u.manager.Send(sdnotify.Stopping))
	}
}

// begin is start for a phase after which the process goes on.
func (u *upkeep) begin() (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	if interval := u.manager.WatchdogInterval(); interval > 0 {
		loops.Go(func() { u.feedWatchdog(ctx, interval/2) })
	}
	if u.sample != nil {
		loops.Go(func() { u.sample(ctx) })
	}
	if u.certificate != nil {
		u.reload = append(u.reload, u.certificate.reload)
		loops.Go(func() { u.watchExpiry(ctx) })
	}
	loops.Go(func() { u.reloadOnHangup(ctx) })
	u.tell(u.manager.Send(sdnotify.Ready))
	return func() {
		cancel()
		loops.Wait()
	}
}

// tell logs that the service manager could not be told something.
func (u *upkeep) tell(err error) {
	if err != nil {
		u.logger.Warn("the service manager does not listen", "error", err)
	}
}

func (u *upkeep) reloadOnHangup(ctx context.Context) {
	for {
		select {
		case <-u.hangups:
		case <-ctx.Done():
			return
		}
		u.tell(u.manager.Reloading())
		u.logger.Info("SIGHUP: reading certificates and keys anew")
		for _, reload := range u.reload {
			if err := reload(); err != nil {
				u.logger.Error("a file is broken; its old content stays in use", "error", err)
			}
		}
		u.tell(u.manager.Send(sdnotify.Ready))
	}
}

// feedWatchdog reports once in each interval that the node works, as long as it does.
func (u *upkeep) feedWatchdog(ctx context.Context, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		answer, cancel := context.WithTimeout(ctx, interval)
		err := u.alive(answer)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			u.logger.Error("the node hangs, and the service manager will end it", "error", err)
		default:
			u.tell(u.manager.Send(sdnotify.Watchdog))
		}
	}
}

func (u *upkeep) watchExpiry(ctx context.Context) {
	ticker := time.NewTicker(expiryCheck)
	defer ticker.Stop()
	for {
		u.certificate.warnIfExpired()
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}
