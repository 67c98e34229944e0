package daemon

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockd/cmd/lockd/internal/enroll"
	"lockd/internal/chans"
	"lockd/internal/memberid"
)

// keyRetry is the pause before a failed reload of the cluster key is repeated.
const keyRetry = time.Second

// reloadKeys reads the key file again, and closes the connections that used a key which is gone.
func (d *daemon) reloadKeys() error {
	d.reloadingKeys.Lock()
	defer d.reloadingKeys.Unlock()
	err := d.member.Keys.ReloadIf(d.checkKeysFit)
	d.outcomes.keyReload.Set(err)
	if err != nil {
		chans.TrySend(d.keysPending, struct{}{})
		return err
	}
	d.peers.CheckKeys()
	return nil
}

// retryKeys repeats a failed reload until it succeeds, and returns when ctx is done. A playbook may begin the next
// round of a rotation a moment before the last member has finished the previous one.
func (d *daemon) retryKeys(ctx context.Context) {
	for chans.Await(ctx, d.keysPending) && chans.Sleep(ctx, keyRetry) {
		if d.outcomes.keyReload.Err() != nil {
			_ = d.reloadKeys() // the task key_reload reports it
		}
	}
}

// checkKeysFit returns an error if the keys with these ids would cut this node off from a member that it reaches now.
// That happens if the operator skips a round of a rotation, or a member.
func (d *daemon) checkKeysFit(ids []string) error {
	for _, m := range d.node.Status(d.late.ctx).Members {
		if !d.peers.IsConnected(m.ID) {
			continue
		}
		if m.KeyIDs == "" { // it answers late. Between two rounds it has the keys of this node
			m.KeyIDs = strings.Join(d.member.Keys.Current().IDs(), ",")
		}
		if !enroll.KeysFit(ids, strings.Split(m.KeyIDs, ",")) {
			return fmt.Errorf("the keys %s in %s would cut it off from %s, which has %s",
				strings.Join(ids, ","), d.member.Keys.Path(), memberid.Name(m.ID), m.KeyIDs)
		}
	}
	return nil
}
