package daemon

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/internal/chans"
)

const (
	// formerPeersPause is the time between two questions to the members that a recovery has left behind.
	formerPeersPause = time.Second

	keepOneCluster = "keep one cluster: the one that already serves, or else the one with the newest data. " +
		"On the machines of the others, stop lockd and run `lockd set-aside`. " +
		"Then let them join with `lockctl member invite NAME`. " +
		"Force the thaw only if that cluster has nothing to do with these locks"
)

// watchFormerPeers keeps formerObstacles current, because the thaw may be sent to a member that has joined since.
func (d *daemon) watchFormerPeers(ctx context.Context) {
	for d.member.Identity.FormerPeers != "" && !d.hasAppliedThaw() {
		d.askFormerPeers(ctx)
		if !chans.Sleep(ctx, formerPeersPause) {
			return
		}
	}
}

// askFormerPeers is the httpapi.Config.BeforeThaw of the node.
func (d *daemon) askFormerPeers(ctx context.Context) {
	if d.hasAppliedThaw() {
		return
	}
	others, err := d.member.OtherClusters(ctx, d.config)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		d.formerTrouble.Store(new(fmt.Errorf("cannot ask the former members whether they run a cluster: %w", err)))
	case len(others) > 0:
		d.formerTrouble.Store(new(fmt.Errorf(
			"another cluster runs on a former member, and may grant the same locks: %s", strings.Join(others, ", "))))
	default:
		d.formerTrouble.Store(nil)
	}
}

func (d *daemon) formerObstacles() []cluster.Obstacle {
	trouble := d.formerTrouble.Load()
	if trouble == nil || d.hasAppliedThaw() {
		return nil
	}
	return []cluster.Obstacle{newObstacle(api.ObstacleOtherCluster, *trouble, keepOneCluster)}
}
