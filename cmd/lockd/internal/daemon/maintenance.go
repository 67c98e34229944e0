package daemon

import (
	"context"
	"os"
	"sync"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"github.com/hashicorp/go-hclog"

	"lockd/internal/chans"
	"lockd/internal/lasterror"
)

const notifyTimeout = time.Second

// maintenance is what the process does while the node serves: it reads files anew, and keeps the
// service manager informed.
type maintenance struct {
	*Process
	logger hclog.Logger
	// reload reads other files than the certificate anew. A function that returns an error
	// goes on with what it had.
	reload []func() error
	// alive returns an error unless the node works.
	alive func(context.Context) error
	// loops run until their context is cancelled.
	loops []func(context.Context)
	// processGoesOn reports whether the process starts another node when this one has stopped. It may be nil.
	processGoesOn func() bool
	// told gets the outcome of each message to the service manager. It may be nil.
	told *lasterror.Value
}

// start reports that the node serves, and starts the loops. The caller must call stop once, when
// the node begins to stop.
func (m *maintenance) start() (stop func()) {
	stopLoops := m.startLoops()
	return func() {
		stopLoops()
		if m.processGoesOn == nil || !m.processGoesOn() { // systemd kills a process that stops for too long
			m.tell(systemd.SdNotifyStopping)
		}
	}
}

// startLoops is start for a phase after which the process goes on.
func (m *maintenance) startLoops() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	interval, err := systemd.SdWatchdogEnabled(false)
	if err != nil {
		m.logger.Warn("the service manager's watchdog is ignored", "error", err)
	}
	if interval > 0 {
		loops.Go(func() { m.feedWatchdog(ctx, interval/2) })
	}
	for _, loop := range m.loops {
		loops.Go(func() { loop(ctx) })
	}
	if m.Certificate != nil {
		m.reload = append(m.reload, m.Certificate.reload)
		loops.Go(func() { m.watchExpiry(ctx) })
	}
	loops.Go(func() { m.reloadOnHangup(ctx) })
	m.tell(systemd.SdNotifyReady)
	return func() {
		cancel()
		loops.Wait()
	}
}

// tell sends state to the service manager, if there is one, and logs a failure.
func (m *maintenance) tell(state string) {
	err := notify(state)
	if m.told != nil {
		m.told.Set(err)
	}
	if err != nil {
		m.logger.Warn("the service manager is not listening", "error", err)
	}
}

// notify gives up after notifyTimeout. SdNotify has no deadline, and a full socket must not keep the node from stopping.
func notify(state string) error {
	sent := make(chan error, 1)
	go func() {
		_, err := systemd.SdNotify(false, state)
		sent <- err
	}()
	select {
	case err := <-sent:
		return err
	case <-time.After(notifyTimeout):
		return os.ErrDeadlineExceeded
	}
}

func (m *maintenance) reloadOnHangup(ctx context.Context) {
	for chans.Await(ctx, m.Hangups) {
		m.tell(systemd.SdNotifyReloading + "\n" + systemd.SdNotifyMonotonicUsec())
		m.logger.Info("SIGHUP: reading certificates and keys again")
		for _, reload := range m.reload {
			if err := reload(); err != nil {
				m.logger.Error("a file is broken; its old content stays in use", "error", err)
			}
		}
		m.tell(systemd.SdNotifyReady)
	}
}

// feedWatchdog reports once in each interval that the node works, as long as it does.
func (m *maintenance) feedWatchdog(ctx context.Context, interval time.Duration) {
	for tick := time.Tick(interval); chans.Await(ctx, tick); {
		answer, cancel := context.WithTimeout(ctx, interval)
		err := m.alive(answer)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			m.logger.Error("the node is hung, and the service manager will kill it", "error", err)
		default:
			m.tell(systemd.SdNotifyWatchdog)
		}
	}
}

func (m *maintenance) watchExpiry(ctx context.Context) {
	m.Certificate.warnIfInvalid()
	for chans.Sleep(ctx, expiryCheck) {
		m.Certificate.warnIfInvalid()
	}
}
