package enroll

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"time"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/backup"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
)

// Init makes this node the first member of a new cluster that requires authentication, and prints the
// join lines of two others. If the node is a member already, Init says so, and returns ErrRunning if it runs.
func (d *Dir) Init(ctx context.Context) error {
	if found, err := datadir.ReadIdentity(d.config.DataDir); err == nil && found != nil && found.HasBegun() {
		return d.repeatInit(ctx, found)
	}
	if len(d.config.Peer.Founders) > 1 && !d.Force {
		return fmt.Errorf("initial-cluster lists other members, and a cluster of this node alone could grant their "+
			"locks again, so nothing was changed. For a new cluster, start lockd on all of them, without init. "+
			"To return to theirs, %s", d.rejoinAdvice())
	}
	identity, err := d.prepareFounder(ctx, datadir.Identity{Cluster: clusterid.New(), Closed: true}, nil)
	if err != nil {
		return err
	}
	if err := d.printJoinLines(identity, usualNames(identity.ID)); err != nil {
		return err
	}
	fmt.Fprint(d.stdout, "Clients need a token. When the others have joined, make one:\n\n"+
		"  sudo lockctl user add NAME --allow 'lock PREFIX' --file NAME.lockd\n\n")
	return nil
}

// prepareFounder gives an empty directory an identity like want, with a new id. If a restore was cut
// short, the identity stays. Init sets Closed, and Restore sets Unfinished. from is nil for Init.
func (d *Dir) prepareFounder(ctx context.Context, want datadir.Identity, from *backup.Info) (*datadir.Identity, error) {
	c := d.config
	found, err := datadir.ReadIdentity(c.DataDir)
	isRepeat := err == nil && found != nil && !found.HasLog && found.Unfinished && want.Unfinished
	if isRepeat {
		err = d.lockIfExists()
	} else {
		err = d.lockUnused(ctx)
	}
	if err != nil {
		return nil, err
	}
	if !d.isAddressGiven {
		c.Peer.AdvertiseIP(guessIP())
		want.GuessedAddress = c.Peer.Advertise
	}
	if c.ClusterKey != "" {
		if _, err := readKeyFile(c.ClusterKey, ""); err != nil {
			return nil, fmt.Errorf("%w: --cluster-key: %w", config.ErrUsage, err)
		}
	}
	if err := d.checkSettings(""); err != nil {
		return nil, err
	}
	advice := d.rejoinAdvice()
	if isRepeat {
		advice = setAsideFirst + advice
	}
	if err := d.checkNoCluster(ctx, advice); err != nil {
		return nil, err
	}
	if from != nil {
		if err := d.checkSavedKey(from); err != nil {
			return nil, err
		}
	}
	if !isRepeat {
		return d.foundAlone(want)
	}
	// The first attempt may have had another backup and another address.
	found.Cluster, found.GuessedAddress = want.Cluster, want.GuessedAddress
	_, err = d.openBook(found.ID, c.Peer.Advertise)
	return found, err
}

// foundAlone makes this node the first member of a new cluster. It returns the completed identity.
func (d *Dir) foundAlone(identity datadir.Identity) (*datadir.Identity, error) {
	id, err := memberid.New(d.config.Name, rand.Reader)
	if err != nil {
		return nil, err
	}
	var keys *clusterkey.Keys
	hasSavedKey := identity.FromBackup && datadir.Exists(d.config.KeyPath())
	if d.config.ClusterKey == "" && !hasSavedKey {
		if keys, err = clusterkey.New(rand.Reader); err != nil {
			return nil, err
		}
	}
	identity.ID, identity.Founder = id, true
	return &identity, d.create(identity, keys, nil)
}

// guessIP returns the address at which other machines most likely reach this one, or that of loopback.
func guessIP() string {
	if all := host.Candidates(); len(all) > 0 {
		return all[0].IP.String()
	}
	return "127.0.0.1"
}

// usualNames returns the names of the two members that join the founder with that id.
func usualNames(founder string) []string {
	isFounder := func(name string) bool { return name == memberid.Name(founder) }
	return slices.DeleteFunc([]string{"n2", "n3", "n1"}, isFounder)[:2]
}

func (d *Dir) printJoinLines(founder *datadir.Identity, names []string) error {
	keys, err := clusterkey.ReadFile(d.config.KeyPath())
	if err != nil {
		return err
	}
	keys = keys.WithJoinScope(clusterid.JoinScope(founder.Cluster))
	fmt.Fprintf(d.stdout, "This machine is %s, the first member of cluster %s.\n",
		memberid.Name(founder.ID), founder.Cluster)
	if founder.GuessedAddress != "" {
		fmt.Fprint(d.stdout, explainGuess(founder.GuessedAddress, host.Candidates()))
	}
	return d.printInvitations(d.config.Peer.Advertise, keys, names)
}

// explainGuess tells the operator of the alternatives to a guessed address, the first of the candidates.
func explainGuess(address string, candidates []host.Candidate) string {
	switch len(candidates) {
	case 0:
		return fmt.Sprintf("Warning: it has no address on a network, so only nodes on this machine reach it, at %s.\n"+
			"When it has one, set peer-advertise and restart it.\n", address)
	case 1:
		return ""
	}
	return fmt.Sprintf("Its address %s is a guess: it also has %s.\n"+
		"If the other machines reach it only at one of those, put that into their lines, as in %s,\n"+
		"and this node switches to it. To choose the address yourself, set peer-advertise.\n",
		candidates[0], host.List(candidates[1:]), net.JoinHostPort(candidates[1].IP.String(), config.DefaultPeerPort))
}

// printInvitations prints a join line for each of the names, through the member at address.
func (d *Dir) printInvitations(address string, keys *clusterkey.Keys, names []string) error {
	if len(names) == 0 {
		return nil
	}
	fmt.Fprint(d.stdout, "Within an hour, run one of these on each other machine:\n\n")
	for _, name := range slices.Sorted(slices.Values(names)) {
		id, err := memberid.New(name, rand.Reader)
		if err != nil {
			return err
		}
		line, _ := joinLine(address, keys, id)
		fmt.Fprintf(d.stdout, "  %s\n", line)
	}
	fmt.Fprintln(d.stdout)
	return nil
}

// joinLine returns the command with which a new machine joins as the member id, at the member with
// that address and those keys. It can be run until the time returned.
func joinLine(address string, keys *clusterkey.Keys, id string) (line string, until time.Time) {
	until = time.Now().Add(invitationLifetime)
	return fmt.Sprintf("sudo lockd join %s %s", address, keys.Invite(id, until)), until
}
