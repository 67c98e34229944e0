package daemon

import (
	"fmt"
	"strings"

	"lockd/api"
	"lockd/cluster"
)

// spares is the peer.Config.Spares of the node. A restored cluster grants nothing until its thaw, so until then
// the old cluster can do no harm, and the restore may be the mistake.
//
// A backup is older than the data of any member. A recovery has the newest data that the operator could find, so
// it spares members that start only after a running one has called. The old cluster is then not dead, and its
// majority may need them.
func (d *daemon) spares(isRunning bool) bool {
	identity := d.member.Identity
	if isRunning {
		d.oldClusterRan.Store(true)
	}
	if !identity.FromBackup && !d.oldClusterRan.Load() {
		return false
	}
	if node := d.late.started.Load(); node != nil {
		_, _, _, hasLeader := node.Leader()
		if view, _, _, hasCaughtUp := node.Stale(); hasLeader && hasCaughtUp {
			counters := view.Counters()
			return counters.IsFrozen() && !counters.Freeze.Thawing
		}
	}
	// The thaw may be in the log. An only member and a newcomer know in a moment, and the caller calls again.
	return len(d.member.Others()) == 0 || !identity.HasLog
}

// outsiders describes the members of another cluster that call this node. Those without the cluster key count
// only in a cluster of one, which a reinstalled machine may have founded by mistake. Elsewhere they may be members
// that look for this node's predecessor.
func (d *daemon) outsiders() (callers []string) {
	for _, o := range d.peers.Outsiders() {
		if o.ID != "" || len(d.member.Others()) == 0 {
			callers = append(callers, o.String())
		}
	}
	return callers
}

func (d *daemon) outsiderObstacles() []cluster.Obstacle {
	callers := d.outsiders()
	if len(callers) == 0 {
		return nil
	}
	cause := fmt.Errorf("another cluster counts it as a member, and may grant the same locks: it is called by %s",
		strings.Join(callers, ", "))
	return []cluster.Obstacle{newObstacle(api.ObstacleOtherCluster, cause, "if the older cluster has a majority, keep "+
		"it: stop the node that was founded or restored, run `lockd set-aside` there, and `lockctl member replace NAME` "+
		"in the older cluster")}
}
