package daemon

import (
	"context"
	"time"

	"lockd/cmd/lockd/internal/host"
	"lockd/internal/chans"
)

// addressCheck is how often a node looks whether its machine still has the address that it advertises.
const addressCheck = 3 * time.Second

// adoptAddress is the peer.Config.AdoptAddress of the node.
func (d *daemon) adoptAddress(address string) bool {
	adopted, err := d.member.AdoptAddress(address)
	if err != nil {
		d.giveUp(err)
		return false
	}
	if adopted {
		d.logger.Info("a joining node cannot reach the guessed address; restarting with the one that works",
			"guessed", d.config.Peer.Advertise, "works", address)
		d.reexec()
	}
	return adopted
}

func (d *daemon) reexec() {
	d.isReexecuting.Store(true)
	d.process.Reexec()
}

// followAddress restarts the node with the machine's new address if the advertised one is gone, or says why it does
// not. It returns when ctx is done.
func (d *daemon) followAddress(ctx context.Context) {
	old, said := d.config.Peer.Advertise, ""
	for {
		if !host.IsGone(old) {
			d.outcomes.address.Set(nil)
		} else {
			next, err := d.member.NextAddress(ctx)
			if d.member.HasChosenAddress() { // a router may forward the address that an operator has chosen
				d.outcomes.address.Set(err)
			}
			switch {
			case ctx.Err() != nil:
			case err == nil && d.process.Reexec != nil:
				d.logger.Warn("this machine has a new address: restarting with it", "old", old, "new", next)
				if err := d.member.Book.Announce(next); err != nil {
					d.giveUp(err)
				} else {
					d.reexec()
				}
				return
			case err != nil && err.Error() != said:
				said = err.Error()
				d.logger.Warn("this machine does not have the address that it advertises", "address", old, "and", said)
			}
		}
		if !chans.Sleep(ctx, addressCheck) {
			return
		}
	}
}
