package clients

import (
	"fmt"
	"os"
	"testing"

	"lockd/api"
	"lockd/client"
)

var (
	readStep    = step{Do: "lock", Options: options{"shared": true}}
	upgradeStep = step{Do: "upgrade"}
	// startUpgrade leaves the console free for other steps.
	startUpgrade = step{Do: "upgrade", Count: 1}
)

// upgrades waits for another reader. A duplicate of the run waits meanwhile, and does not get in the way.
func upgrades(x *trial) {
	other, d := x.occupy(name, client.Shared()), x.console()
	reader := options{"shared": true, "tree": true, "reason": "report", "run_id": "job"}
	d.do(step{Do: "lock", Names: []any{name, "second"}, Options: reader}).want("held 3")
	d.do(step{Do: "start", Lock: "duplicate", Count: 1, Options: options{"run_id": "job"}}).want("started")
	x.await(2, 1)
	d.do(upgradeStep)
	x.await(2, 2)
	x.must(other.Release(x.Context()))
	d.want("held 5")
	hold := x.await(1, 1).Holders[0]
	if hold.Mode != api.Exclusive || hold.Scope != api.Tree || hold.Reason != "report" {
		x.Errorf("the upgraded hold is %+v", hold)
	}
	d.do(upgradeStep).want("held 5")
	d.do(step{Do: "succeed"}).want("released")
	d.do(step{Do: "join"}).want("held=1")
	x.awaitLocks(name)
}

func survivesRefusedUpgrade(x *trial) {
	d := x.console()
	d.do(readStep).want("held 1")
	d.do(step{Do: "lock", Lock: "rival", Options: readStep.Options}).want("held 2")
	for _, wait := range []float64{0, 0.2} {
		d.do(step{Do: "upgrade", Options: options{"wait": wait}}).want("refused occupied .*")
		x.await(2, 0)
	}
	d.do(step{Do: "upgrade", Lock: "rival", Count: 1}).want("started")
	x.await(2, 1)
	d.do(upgradeStep).want("refused deadlock .*")
	d.do(step{Do: "check"}).want("valid 1")
	d.do(step{Do: "release"}).want("released")
	d.do(step{Do: "join"}).want("held=1")
}

// cancelsUpgrade wants the cancelled request gone, because it would keep new readers out.
func cancelsUpgrade(x *trial) {
	other, d := x.occupy(name, client.Shared()), x.console()
	d.do(readStep).want("held 2")
	d.do(upgradeStep)
	x.await(2, 1)
	d.signal(os.Interrupt)
	d.want("cancelled")
	x.await(2, 0)
	d.do(step{Do: "check"}).want("valid 2")
	x.must(other.Release(x.Context()))
	d.do(upgradeStep).want("held 3")
	d.do(step{Do: "release"}).want("released")
	x.awaitLocks()
}

// survivesUnansweredUpgrade lets the grant cross a cancellation, and then an outage.
func survivesUnansweredUpgrade(x *trial) {
	drops := x.failAfterAcquire()
	d := x.console()
	d.do(step{Do: "lock", Lock: "kept", Names: []any{"kept"}}).want("held .*") // so that a shared session stays
	for _, isCancelled := range []bool{true, false} {
		d.do(readStep).want("held .*")
		drops.Store(true)
		if isCancelled {
			d.do(upgradeStep)
			x.Await(patience, "the upgrade is granted", func() bool {
				return x.await(1, 0).Holders[0].Mode == api.Exclusive
			})
			d.signal(os.Interrupt)
			d.want("cancelled")
		} else {
			d.do(step{Do: "upgrade", Options: options{"wait": 0}}).want("unavailable .*")
		}
		drops.Store(false)
		if x.language != "Go" { // its guard keeps the former token, which is still the newest in use
			x.Await(patience, "the lock has the token of its hold", func() bool {
				return d.do(step{Do: "check"}).next() == fmt.Sprint("valid ", x.await(1, 0).Holders[0].Token)
			})
		}
		d.do(step{Do: "check"}).want("valid .*")
		d.do(step{Do: "release"}).want("released")
		x.awaitLocks("kept")
	}
}

// Go has no such method: it upgrades with a second guard.
func TestTheMethodUpgrade(t *testing.T) {
	needDrivers(t)
	for _, language := range languages[1:] {
		for title, run := range map[string]func(*trial){
			"stops with its lock":         stopsUpgradeWithItsLock,
			"notices an unreported loss":  upgradesNoLostLock,
			"takes a slot, but not a key": upgradesOnlyReferences,
		} {
			t.Run(title+"/"+language.name, func(t *testing.T) {
				t.Parallel()
				run(newTrial(t, language.command, false))
			})
		}
	}
}

func stopsUpgradeWithItsLock(x *trial) {
	x.occupy(name, client.Shared())
	d := x.console()
	d.do(step{Do: "lock", Lock: "kept", Names: []any{"kept"}}).want("held .*") // so that a shared session stays
	for _, ending := range []string{"release", "break", "close"} {
		x.Log(ending)
		d.do(readStep).want("held .*")
		d.do(startUpgrade).want("started")
		state := x.await(2, 1)
		d.do(upgradeStep).want("failed .*in progress")
		if ending == "break" {
			token := max(state.Holders[0].Token, state.Holders[1].Token)
			_, err := x.admin.LockBreak(x.Context(), api.LockBreak{Ref: name, Token: token, Reason: "test"})
			x.must(err)
		} else {
			d.do(step{Do: ending}).want("released|closed")
		}
		d.do(step{Do: "join"}).want("lost=1")
		d.do(step{Do: "release"}).want("released|lost .*")
		x.await(1, 0)
	}
}

// upgradesNoLostLock has no stream. A new token would let the holder overwrite what another run has written since.
func upgradesNoLostLock(x *trial) {
	x.useProxy(withoutStream)
	d := x.console()
	d.do(step{Do: "lock", Lock: "kept", Names: []any{"kept"}}).want("held .*") // so that a shared session stays
	d.do(readStep).want("held .*")
	hold := x.await(1, 0).Holders[0]
	_, err := x.admin.LockRelease(x.Context(), api.LockRelease{Ref: name, RunID: hold.RunID, Token: hold.Token})
	x.must(err)
	d.do(upgradeStep).want("lost .*")
	d.do(step{Do: "release"}).want("lost .*")
	x.awaitLocks("kept")
}

func upgradesOnlyReferences(x *trial) {
	d := x.console()
	d.do(step{Do: "lock", Options: options{"limit": 2}}).want("held 1")
	d.do(upgradeStep).want("held 2")
	d.do(step{Do: "lock", Options: options{"limit": 2, "wait": 0}}).want("refused occupied .*")
	d.do(step{Do: "lock", Key: true, Options: options{"limit": 2}}).want("held 3")
	d.do(upgradeStep).want("(refused invalid_request|invalid) .*must be a reference.*")
}
