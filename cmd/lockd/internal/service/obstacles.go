package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
)

// trialPoll is the time between two looks whether the members have tried new connections.
const trialPoll = 30 * time.Millisecond

// Obstacles returns what would fail a new connection of the node at socket, except for its certificate. It
// returns nothing if no node answers.
func Obstacles(ctx context.Context, socket string) []error {
	node, err := connect(socket)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	defer func() { _ = node.Close(ctx) }() // it has no session
	status, err := statusAfterTrials(ctx, node)
	if err != nil {
		return nil
	}
	return findObstacles(status, false)
}

// isStopping reports whether the member looks well, but only serves until its clients have moved. The text is all
// that tells this from a failed task.
func isStopping(o api.Obstacle) bool { return o.Kind == api.ObstacleTask && o.Text == "it is stopping" }

// statusAfterTrials does not wait for the trials if a member is stopping, because that member makes no more.
func statusAfterTrials(ctx context.Context, node *client.Client) (*api.Status, error) {
	for {
		status, err := node.Status(ctx)
		if err != nil || !status.Trying || slices.ContainsFunc(status.Obstacles, isStopping) {
			return status, err
		}
		time.Sleep(trialPoll)
	}
}

// findObstacles returns those that a restart of the node asked could turn into an outage. The files of other
// members do not count, because mending them may need restarts. withConfig is false if the caller has read
// the configuration and the certificate itself, perhaps as a newer version than the node.
func findObstacles(s *api.Status, withConfig bool) (found []error) {
	for _, o := range s.Obstacles {
		counts := o.Member == s.Node
		switch o.Kind {
		case api.ObstacleNetwork:
			counts = true
		case api.ObstacleCertificate, api.ObstacleConfig:
			counts = counts && withConfig
		case api.ObstacleTask, api.ObstacleOtherCluster: // a restart makes them no worse, unless a member is stopping
			counts = isStopping(o)
		}
		if counts {
			found = append(found, fmt.Errorf("%s reports: %s; %s", o.Member, o.Text, o.Remedy))
		}
	}
	return found
}
