package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"lockd/api"
	"lockd/cluster"
)

const (
	// A fleet has at least fleetSessions, and fleetMemory, which is that of about 500 connections.
	fleetSessions = 100
	fleetMemory   = 8 << 20
	// moveFleetTime covers two keepalives at the default TTL. The response to the first names a new leader.
	moveFleetTime = 12 * time.Second
	moveFleetPoll = 100 * time.Millisecond
)

// moveFleet lets a fleet of clients leave gradually, because thousands of handshakes at once would keep the other
// nodes from answering keepalives. A leader first hands over, so that the clients that have moved to it follow
// while their old connections still work.
//
// It returns the timeout for the rest of the stop. Both together stay within the 20 s of the systemd unit.
func (d *daemon) moveFleet() time.Duration {
	if d.api.ConnectionMemory() < fleetMemory || d.tableSize().Sessions < fleetSessions {
		return shutdownTimeout
	}
	d.isMovingFleet.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout/2)
	defer cancel()
	until := time.Now().Add(moveFleetTime)
	if d.node.IsLeader() && d.node.TransferLeadership(ctx, "") != nil { // Shutdown tries again
		return shutdownTimeout
	}
	d.logger.Info("waiting for clients to move to other nodes", "for", moveFleetTime)
	d.api.SendAway(moveFleetTime)
	for time.Now().Before(until) && slices.ContainsFunc(d.member.Others(), d.peers.IsConnected) {
		time.Sleep(moveFleetPoll)
	}
	return shutdownTimeout / 2
}

// fleetObstacles keeps 'lockctl check' and 'lockd restart' from taking a node in moveFleet for one that has
// restarted. 'lockd restart' recognises the text, so it must not change.
func (d *daemon) fleetObstacles() []cluster.Obstacle {
	if !d.isMovingFleet.Load() {
		return nil
	}
	return []cluster.Obstacle{
		newObstacle(api.ObstacleTask, errors.New("it is stopping"), "stop no other node until it is back"),
	}
}
