package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/chans"
	"lockd/internal/hostname"
	"lockd/internal/memberid"
)

// A node tries new connections every trialEvery, and when it is asked for its status. A result stays
// fresh for trialFresh, or for as long as the trial took.
const trialEvery, trialFresh = time.Minute, time.Second

// trials finds out what would fail a new connection. Open connections outlive such a fault, so it would
// otherwise show at the next restart. Any goroutine may call obstacles.
type trials struct {
	wanted chan struct{}
	// clientURLs has the URL of each member's client port that this node has once reached, by id. A firewall
	// may admit only clients, so a port that never worked is no obstacle.
	clientURLs sync.Map

	mu         sync.Mutex
	found      []cluster.Obstacle
	freshUntil time.Time
}

// obstacles returns the last result. If that is old, it starts a trial and says so.
func (t *trials) obstacles() (found []cluster.Obstacle, isTrying bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if isTrying = time.Now().After(t.freshUntil); isTrying {
		chans.TrySend(t.wanted, struct{}{})
	}
	return t.found, isTrying
}

func (t *trials) count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.found)
}

// obstacles is the cluster.Config.Obstacles of the node.
func (d *daemon) obstacles() (found []cluster.Obstacle, isTrying bool) {
	if d.late.started.Load() == nil {
		return nil, true
	}
	found, isTrying = d.trials.obstacles()
	found = slices.Concat(found, d.taskObstacles(), d.outsiderObstacles(), d.formerObstacles(), d.fleetObstacles())
	for i := range found {
		found[i].Member = memberid.Name(d.member.Identity.ID)
	}
	return found, isTrying
}

// runTrials makes trials until ctx is done.
func (d *daemon) runTrials(ctx context.Context) {
	t := &d.trials
	var learning sync.WaitGroup
	defer learning.Wait()
	for {
		began := time.Now()
		found := d.findObstacles(ctx)
		if ctx.Err() != nil {
			return
		}
		d.checkTaskFiles()
		for _, o := range d.outsiderObstacles() {
			d.logger.Error("there are two clusters", "because", o.Text, "remedy", o.Remedy)
		}
		for _, o := range found {
			d.logger.Warn("new connections would fail", "because", o.Text, "remedy", o.Remedy)
		}
		t.mu.Lock()
		t.found, t.freshUntil = found, time.Now().Add(max(trialFresh, time.Since(began)))
		select {
		case <-t.wanted:
		default:
		}
		t.mu.Unlock()
		learning.Go(func() { d.learnClientPorts(ctx) })
		select {
		case <-t.wanted:
		case <-time.After(trialEvery):
		case <-ctx.Done():
			return
		}
	}
}

func (d *daemon) findObstacles(ctx context.Context) []cluster.Obstacle {
	others := slices.DeleteFunc(d.member.Others(), func(id string) bool { return !d.peers.IsConnected(id) })
	found := make([][]cluster.Obstacle, 2*len(others))
	var trying sync.WaitGroup
	for i, id := range others {
		trying.Go(func() { found[2*i] = d.tryPeerPort(ctx, id) })
		trying.Go(func() { found[2*i+1] = d.tryClientPort(ctx, id) })
	}
	trying.Wait()
	return slices.Concat(slices.Concat(found...), d.checkNextStart(), d.checkOwnAddresses(ctx))
}

// checkOwnAddresses returns why no other machine can connect to the addresses that this node advertises. The
// kind of these obstacles lets 'lockd restart' proceed, which is how the operator applies the remedy.
func (d *daemon) checkOwnAddresses(ctx context.Context) (found []cluster.Obstacle) {
	if err := host.CheckAdvertised(d.config); err != nil {
		cause := errors.New(strings.TrimPrefix(err.Error(), config.ErrUsage.Error()+": "))
		found = append(found, newObstacle(api.ObstacleTask, cause, "correct that, and run `sudo lockd restart` there"))
	}
	for _, err := range host.CheckListeners(ctx, d.config, d.listener.Addr().String(), d.peers.Addr()) {
		found = append(found, newObstacle(api.ObstacleTask, err, host.LoopbackRemedy))
	}
	return found
}

func (d *daemon) tryPeerPort(ctx context.Context, id string) []cluster.Obstacle {
	err := d.peers.Try(ctx, id)
	if err == nil || !d.peers.IsConnected(id) {
		return nil
	}
	return networkObstacle("restart no node; look at its firewall, its address and its name",
		"no new connection reaches %s at %s: %v", memberid.Name(id), d.member.Book.Address(id), err)
}

func (d *daemon) tryClientPort(ctx context.Context, id string) []cluster.Obstacle {
	known, worked := d.trials.clientURLs.Load(id)
	if !worked {
		return nil
	}
	err := dialClientPort(ctx, known.(string))
	isUnmoved := func(m cluster.MemberStatus) bool { return m.ID == id && m.Healthy && m.ClientURL == known }
	if err == nil || !slices.ContainsFunc(d.node.Status(ctx).Members, isUnmoved) {
		return nil
	}
	return networkObstacle("look at its firewall, its address and its name",
		"the client port of %s at %s no longer accepts new connections: %v", memberid.Name(id), known, err)
}

func (d *daemon) learnClientPorts(ctx context.Context) {
	for _, m := range d.node.Status(ctx).Members {
		known, _ := d.trials.clientURLs.Load(m.ID)
		// Loopback would lead to this machine, and not to the member's.
		isNew := m.ID != d.member.Identity.ID && m.Healthy && m.ClientURL != known && !isLoopbackURL(m.ClientURL)
		if isNew && dialClientPort(ctx, m.ClientURL) == nil {
			d.trials.clientURLs.Store(m.ID, m.ClientURL)
		}
	}
}

func isLoopbackURL(address string) bool {
	u, err := url.Parse(address)
	return err != nil || hostname.IsLoopback(u.Hostname())
}

func dialClientPort(ctx context.Context, address string) error {
	u, err := url.Parse(address)
	if err == nil {
		_, err = host.Reach(ctx, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	}
	return err
}

func networkObstacle(remedy, format string, args ...any) []cluster.Obstacle {
	return []cluster.Obstacle{newObstacle(api.ObstacleNetwork, fmt.Errorf(format, args...), remedy)}
}
