package enroll

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/hashicorp/go-hclog"

	"lockd/cluster/datadir"
	"lockd/internal/chans"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer"
)

// Before a command founds a cluster, or advises to give data up, it finds out which other nodes run.

// forceAdvice follows a refusal that rests on a node which has not shown a log under the cluster key.
const forceAdvice = "If that node has nothing to do with these locks, add --force"

// setAsideFirst precedes rejoinAdvice if the directory contains a restore or a recovery that was a mistake.
const setAsideFirst = "run 'lockd set-aside' here, then "

// A reply is the outcome of a greeting. The Greeting is zero if err is not nil.
type reply struct {
	peer.Greeting
	address string
	err     error
}

// greetAll greets the addresses as the node id without a cluster, which changes nothing there.
func (d *Dir) greetAll(ctx context.Context, id string, keys *clusterkey.Keys, addresses []string) ([]reply, error) {
	config := PeerConfig(d.config, id, func() *clusterkey.Keys { return keys }, hclog.NewNullLogger())
	config.Addr, config.DialTimeout, config.ConnectTimeout = "127.0.0.1:0", askTimeout, askTimeout
	port, err := Listen(config, "")
	if err != nil {
		return nil, err
	}
	defer port.Close()
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	replies := make([]reply, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			greeting, err := port.Greet(ctx, address)
			replies[i] = reply{address: address, err: err}
			if err == nil {
				replies[i].Greeting = *greeting
			}
		})
	}
	asking.Wait()
	if ctx.Err() != nil {
		return nil, errInterrupted
	}
	return replies, nil
}

// checkAlone returns an error if one of the replies may come from a member with a log. advice is the
// next step in that case.
func (d *Dir) checkAlone(replies []reply, advice func(reply) string) error {
	for _, r := range replies {
		switch {
		case errors.Is(r.err, peer.ErrRefused):
			return fmt.Errorf("a member answers, so nothing was changed: %w", r.err)
		case errors.Is(r.err, syscall.EMFILE), errors.Is(r.err, syscall.ENFILE):
			return fmt.Errorf("cannot ask whether a member runs, so nothing was changed: %w", r.err)
		case errors.Is(r.err, clusterkey.ErrUnknownKey) && !d.Force:
			return fmt.Errorf("a node with another cluster key answers at %s, so nothing was changed: "+
				"compare the key files, then %s. %s", r.address, advice(r), forceAdvice)
		case r.ClusterID != "" && r.HasBegun:
			return fmt.Errorf("%s answers at %s, so nothing was changed: %s", r.ID, r.address, advice(r))
		}
	}
	return nil
}

// checkNoCluster returns an error if this machine, which has no data, belongs to a cluster that still runs.
// It asks the members that the configuration lists, and listens for members that miss this one, because a
// playbook repeats init on a reinstalled machine. advice is the next step in that case.
func (d *Dir) checkNoCluster(ctx context.Context, advice string) error {
	c, listen := d.config, d.config.Peer.Listen
	id, idErr := memberid.New(c.Name, rand.Reader)
	keys, err := clusterkey.ReadFile(c.KeyPath())
	if err != nil {
		keys, err = clusterkey.New(rand.Reader) // any key shows whether a node is there
	}
	if err := cmp.Or(idErr, err); err != nil {
		return err
	}
	port, err := d.listenWithoutCluster(id, listen, keys)
	if err != nil {
		return err
	}
	defer port.Close()
	replies, err := d.greetAll(ctx, id, keys, c.Peer.Contacts)
	if err := cmp.Or(err, d.checkAlone(replies, func(reply) string { return advice })); err != nil {
		return err
	}
	if canBeCalled := !strings.HasSuffix(listen, ":0"); canBeCalled && !d.Force {
		if !chans.Sleep(ctx, listenTime) {
			return errInterrupted
		}
		if callers := port.Outsiders(); len(callers) > 0 {
			return fmt.Errorf("%s is contacting this machine as a member of its cluster. "+
				"A second cluster would grant the same locks, so nothing was changed: %s. %s",
				callers[len(callers)-1], advice, forceAdvice)
		}
	}
	for _, r := range replies {
		if r.err != nil && r.address != c.Peer.Advertise {
			fmt.Fprintf(d.stdout, "WARNING: the listed member at %s does not answer. If it has data, this is a second "+
				"cluster: stop this node, and run 'lockd set-aside' here.\n", r.address)
		}
	}
	return nil
}

// rejoinAdvice says how a machine without data gets back into its cluster.
func (d *Dir) rejoinAdvice() string {
	name, last := "NAME", "run the line that it prints here"
	if d.config.NameGiven {
		name = d.config.Name
	}
	if len(d.config.Peer.Founders) > 1 {
		last = "start lockd here"
	}
	return fmt.Sprintf("run 'lockctl member replace %s' on a member, and %s. "+
		"If most members have lost their data, run 'lockd recover' on one that still has its data", name, last)
}

// A census says how much of a member's cluster runs.
type census struct {
	// members includes the member itself.
	members int
	// running has the names of the others that have responded.
	running []string
}

// takeCensus asks the other members. If the files of the member cannot be read, none counts as running.
func (d *Dir) takeCensus(ctx context.Context, identity *datadir.Identity) census {
	m, err := d.readFiles(identity, "")
	if err != nil {
		return census{}
	}
	replies, _ := d.greetAll(ctx, identity.ID, m.Keys.Current(), m.otherAddresses())
	return m.count(replies)
}

func (m *Member) count(replies []reply) census {
	c := census{members: 1 + len(m.Others())}
	for _, r := range replies {
		name := memberid.Name(r.ID)
		if r.ClusterID == m.Identity.Cluster && r.HasBegun && r.ID != m.Identity.ID && !slices.Contains(c.running, name) {
			c.running = append(c.running, name)
		}
	}
	return c
}

// isMajority reports whether the member forms a majority with others that run.
func (c census) isMajority() bool { return len(c.running) > 0 && 2*(1+len(c.running)) > c.members }

// needsMember reports whether there is a majority only with the member.
func (c census) needsMember() bool { return c.isMajority() && 2*len(c.running) <= c.members }

// advice says what to do with the member's data, which are in the way of a command.
func (c census) advice() string {
	if c.isMajority() {
		return fmt.Sprintf("Keep this data: this node and %s are a majority of their cluster. If another machine has "+
			"lost its data or has created a second cluster, bring it back with 'lockctl member replace NAME' here",
			strings.Join(c.running, " and "))
	}
	return "Check with 'lockctl status' and 'lockctl list' whether its cluster is in use. " +
		"If you really want to give up that cluster's locks and users, stop the node and run 'lockd set-aside'"
}
